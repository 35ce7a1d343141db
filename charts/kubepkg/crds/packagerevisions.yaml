apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: packagerevisions.kubepkg.dev
spec:
  conversion:
    strategy: None
  group: kubepkg.dev
  names:
    categories:
    - kubepkg
    kind: PackageRevision
    listKind: PackageRevisionList
    plural: packagerevisions
    shortNames:
    - pkgrev
    singular: packagerevision
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.package
      name: Package
      type: string
    - jsonPath: .spec.revision
      name: Revision
      type: integer
    - jsonPath: .spec.version
      name: Version
      type: string
    - jsonPath: .status.phase
      name: Phase
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1
    schema:
      openAPIV3Schema:
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
          spec:
            description: What was applied.
            properties:
              components:
                description: The components, in the order in which they are applied.
                items:
                  description: One component of a revision.
                  properties:
                    chartDigest:
                      description: Digest of the chart that was rendered.
                      type: string
                    dependsOn:
                      description: Components that are applied before it.
                      items:
                        type: string
                      type: array
                    name:
                      description: Name of the component.
                      type: string
                    namespace:
                      description: Namespace of its release.
                      type: string
                    releaseName:
                      description: Name of its release.
                      type: string
                    valuesDigest:
                      description: Digest of the effective values.
                      type: string
                  required:
                  - name
                  - releaseName
                  - namespace
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              package:
                description: Name of the package.
                maxLength: 63
                minLength: 1
                type: string
              restoredFrom:
                description: Number of the revision whose state this one applied again.
                format: int64
                type: integer
              revision:
                description: Number of the revision, starting at 1.
                format: int64
                minimum: 1
                type: integer
              rollbackSafe:
                description: Rolling back from this revision to the previous one loses
                  no data.
                type: boolean
              variant:
                description: Variant of the package.
                type: string
              version:
                description: Version of the package.
                type: string
            required:
            - package
            - revision
            type: object
          status:
            description: Progress of a revision.
            properties:
              components:
                description: Components that were applied in this revision.
                items:
                  description: Status of one component of a revision.
                  properties:
                    backendRevision:
                      description: The backend's own revision that this revision made
                        or found; absent while there is none.
                      format: int64
                      type: integer
                    name:
                      description: Name of the component.
                      type: string
                    ready:
                      description: The component became ready in this revision.
                      type: boolean
                    startedAt:
                      description: Not set by the operator. A timeout counts from
                        the start that the release records.
                      format: date-time
                      type: string
                  required:
                  - name
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              finishedAt:
                description: When the phase became Applied or Failed; the wait before
                  the next attempt counts from here.
                format: date-time
                type: string
              message:
                description: Why it failed, or what it waits for.
                type: string
              permanent:
                description: The same charts and values will always fail, so the revision
                  is not retried automatically.
                type: boolean
              phase:
                description: |-
                  Phase of the revision; absent right after its creation, which counts as Applying.

                  Pending: Never set by the operator, which treats it as Applying.
                  Applying: Being applied.
                  Applied: Applied; every component was ready.
                  Failed: Failed to apply.
                  RolledBack: Never set by the operator, which treats it as Failed. A rollback is a revision of its own.
                  Superseded: Was applied; a later revision took its place.
                enum:
                - Pending
                - Applying
                - Applied
                - Failed
                - RolledBack
                - Superseded
                type: string
            type: object
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: spec is immutable
          rule: self.spec == oldSelf.spec
    served: true
    storage: true
    subresources:
      status: {}
  - additionalPrinterColumns:
    - jsonPath: .spec.package
      name: Package
      type: string
    - jsonPath: .spec.revision
      name: Revision
      type: integer
    - jsonPath: .spec.version
      name: Version
      type: string
    - jsonPath: .status.phase
      name: Phase
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    deprecated: true
    deprecationWarning: kubepkg.dev/v1beta1 PackageRevision is deprecated; use kubepkg.dev/v1
    name: v1beta1
    schema:
      openAPIV3Schema:
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
          spec:
            description: What was applied.
            properties:
              components:
                description: The components, in the order in which they are applied.
                items:
                  description: One component of a revision.
                  properties:
                    chartDigest:
                      description: Digest of the chart that was rendered.
                      type: string
                    dependsOn:
                      description: Components that are applied before it.
                      items:
                        type: string
                      type: array
                    name:
                      description: Name of the component.
                      type: string
                    namespace:
                      description: Namespace of its release.
                      type: string
                    releaseName:
                      description: Name of its release.
                      type: string
                    valuesDigest:
                      description: Digest of the effective values.
                      type: string
                  required:
                  - name
                  - releaseName
                  - namespace
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              package:
                description: Name of the package.
                maxLength: 63
                minLength: 1
                type: string
              restoredFrom:
                description: Number of the revision whose state this one applied again.
                format: int64
                type: integer
              revision:
                description: Number of the revision, starting at 1.
                format: int64
                minimum: 1
                type: integer
              rollbackSafe:
                description: Rolling back from this revision to the previous one loses
                  no data.
                type: boolean
              variant:
                description: Variant of the package.
                type: string
              version:
                description: Version of the package.
                type: string
            required:
            - package
            - revision
            type: object
          status:
            description: Progress of a revision.
            properties:
              components:
                description: Components that were applied in this revision.
                items:
                  description: Status of one component of a revision.
                  properties:
                    backendRevision:
                      description: The backend's own revision that this revision made
                        or found; absent while there is none.
                      format: int64
                      type: integer
                    name:
                      description: Name of the component.
                      type: string
                    ready:
                      description: The component became ready in this revision.
                      type: boolean
                    startedAt:
                      description: Not set by the operator. A timeout counts from
                        the start that the release records.
                      format: date-time
                      type: string
                  required:
                  - name
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              finishedAt:
                description: When the phase became Applied or Failed; the wait before
                  the next attempt counts from here.
                format: date-time
                type: string
              message:
                description: Why it failed, or what it waits for.
                type: string
              permanent:
                description: The same charts and values will always fail, so the revision
                  is not retried automatically.
                type: boolean
              phase:
                description: |-
                  Phase of the revision; absent right after its creation, which counts as Applying.

                  Pending: Never set by the operator, which treats it as Applying.
                  Applying: Being applied.
                  Applied: Applied; every component was ready.
                  Failed: Failed to apply.
                  RolledBack: Never set by the operator, which treats it as Failed. A rollback is a revision of its own.
                  Superseded: Was applied; a later revision took its place.
                enum:
                - Pending
                - Applying
                - Applied
                - Failed
                - RolledBack
                - Superseded
                type: string
            type: object
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: spec is immutable
          rule: self.spec == oldSelf.spec
    served: true
    storage: false
    subresources:
      status: {}
  - additionalPrinterColumns:
    - jsonPath: .spec.package
      name: Package
      type: string
    - jsonPath: .spec.revision
      name: Revision
      type: integer
    - jsonPath: .spec.version
      name: Version
      type: string
    - jsonPath: .status.phase
      name: Phase
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    deprecated: true
    deprecationWarning: kubepkg.dev/v1alpha1 PackageRevision is deprecated; use kubepkg.dev/v1
    name: v1alpha1
    schema:
      openAPIV3Schema:
        properties:
          apiVersion:
            type: string
          kind:
            type: string
          metadata:
            type: object
          spec:
            description: What was applied.
            properties:
              components:
                description: The components, in the order in which they are applied.
                items:
                  description: One component of a revision.
                  properties:
                    chartDigest:
                      description: Digest of the chart that was rendered.
                      type: string
                    dependsOn:
                      description: Components that are applied before it.
                      items:
                        type: string
                      type: array
                    name:
                      description: Name of the component.
                      type: string
                    namespace:
                      description: Namespace of its release.
                      type: string
                    releaseName:
                      description: Name of its release.
                      type: string
                    valuesDigest:
                      description: Digest of the effective values.
                      type: string
                  required:
                  - name
                  - releaseName
                  - namespace
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              package:
                description: Name of the package.
                maxLength: 63
                minLength: 1
                type: string
              restoredFrom:
                description: Number of the revision whose state this one applied again.
                format: int64
                type: integer
              revision:
                description: Number of the revision, starting at 1.
                format: int64
                minimum: 1
                type: integer
              rollbackSafe:
                description: Rolling back from this revision to the previous one loses
                  no data.
                type: boolean
              variant:
                description: Variant of the package.
                type: string
              version:
                description: Version of the package.
                type: string
            required:
            - package
            - revision
            type: object
          status:
            description: Progress of a revision.
            properties:
              components:
                description: Components that were applied in this revision.
                items:
                  description: Status of one component of a revision.
                  properties:
                    backendRevision:
                      description: The backend's own revision that this revision made
                        or found; absent while there is none.
                      format: int64
                      type: integer
                    name:
                      description: Name of the component.
                      type: string
                    ready:
                      description: The component became ready in this revision.
                      type: boolean
                    startedAt:
                      description: Not set by the operator. A timeout counts from
                        the start that the release records.
                      format: date-time
                      type: string
                  required:
                  - name
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              finishedAt:
                description: When the phase became Applied or Failed; the wait before
                  the next attempt counts from here.
                format: date-time
                type: string
              message:
                description: Why it failed, or what it waits for.
                type: string
              permanent:
                description: The same charts and values will always fail, so the revision
                  is not retried automatically.
                type: boolean
              phase:
                description: |-
                  Phase of the revision; absent right after its creation, which counts as Applying.

                  Pending: Never set by the operator, which treats it as Applying.
                  Applying: Being applied.
                  Applied: Applied; every component was ready.
                  Failed: Failed to apply.
                  RolledBack: Never set by the operator, which treats it as Failed. A rollback is a revision of its own.
                  Superseded: Was applied; a later revision took its place.
                enum:
                - Pending
                - Applying
                - Applied
                - Failed
                - RolledBack
                - Superseded
                type: string
            type: object
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: spec is immutable
          rule: self.spec == oldSelf.spec
    served: true
    storage: false
    subresources:
      status: {}
