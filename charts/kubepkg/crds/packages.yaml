apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: packages.kubepkg.dev
spec:
  conversion:
    strategy: None
  group: kubepkg.dev
  names:
    categories:
    - kubepkg
    kind: Package
    listKind: PackageList
    plural: packages
    shortNames:
    - pkg
    - pkgs
    singular: package
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.variant
      name: Variant
      type: string
    - jsonPath: .status.version
      name: Version
      type: string
    - jsonPath: .status.currentRevision
      name: Revision
      type: integer
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Status
      type: string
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
            description: Desired state of a package.
            properties:
              components:
                additionalProperties:
                  description: Overrides for one component.
                  properties:
                    enabled:
                      description: Whether the component is installed; true by default.
                      type: boolean
                    namespace:
                      description: Overrides the namespace, for example to adopt an
                        existing release.
                      maxLength: 63
                      type: string
                    patches:
                      description: Patches of the rendered objects, applied in order.
                      items:
                        description: A change to rendered objects.
                        properties:
                          patch:
                            description: 'YAML or JSON text: a map is a strategic
                              merge patch, a list is a JSON patch (RFC 6902).'
                            maxLength: 65536
                            minLength: 1
                            type: string
                          target:
                            description: The objects to patch.
                            properties:
                              group:
                                description: Their API group; any by default.
                                type: string
                              kind:
                                description: Kind of the objects.
                                maxLength: 63
                                pattern: ^[A-Za-z][A-Za-z0-9-]*$
                                type: string
                              name:
                                description: Their exact name; any by default.
                                type: string
                            required:
                            - kind
                            type: object
                        required:
                        - target
                        - patch
                        type: object
                      maxItems: 64
                      type: array
                    releaseName:
                      description: Overrides the release name, for example to adopt
                        an existing release.
                      maxLength: 53
                      type: string
                    values:
                      description: Values of the component's chart, over all other
                        layers.
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    valuesFrom:
                      description: Values from Secrets and ConfigMaps, merged in order
                        below the inline values.
                      items:
                        description: One key of a Secret or ConfigMap.
                        properties:
                          kind:
                            description: |-
                              Kind of the object.

                              Secret: Its values are masked in messages and diffs.
                              ConfigMap: Its values may be shown.
                            enum:
                            - Secret
                            - ConfigMap
                            type: string
                          name:
                            description: Name of the object.
                            maxLength: 253
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                            type: string
                          namespace:
                            description: Namespace of the object; that of the component's
                              release by default.
                            maxLength: 63
                            pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*)?$
                            type: string
                          optional:
                            description: Skip the reference if the object or key is
                              missing.
                            type: boolean
                          targetPath:
                            description: Sets this value, such as auth.password, to
                              the key's text. Without it, the key holds a YAML map
                              of values.
                            maxLength: 250
                            type: string
                          valuesKey:
                            description: Key to read; values.yaml by default.
                            maxLength: 253
                            type: string
                        required:
                        - kind
                        - name
                        type: object
                      maxItems: 32
                      type: array
                  type: object
                description: Overrides by component name.
                type: object
              crdPolicy:
                default: Retain
                description: |-
                  What happens to the package's CRDs when it is removed; Retain by default.

                  Retain: They and their objects are kept.
                  Delete: They are deleted, and every object of their kinds with them.
                enum:
                - Retain
                - Delete
                type: string
              digest:
                description: Pins the index entry with this spec digest, sha256:...,
                  so that newer builds are not selected.
                pattern: ^(sha256:[0-9a-f]{64})?$
                type: string
              driftPolicy:
                description: |-
                  What happens when a field that the package set is changed; Warn by default, if the backend detects drift.

                  Ignore: Objects are not checked.
                  Warn: The Drifted condition names the object and field.
                  Correct: The field is restored.
                enum:
                - Ignore
                - Warn
                - Correct
                type: string
              ignoreDependencies:
                description: Required packages or capabilities to ignore.
                items:
                  maxLength: 253
                  pattern: ^(api:[a-z0-9]([-a-z0-9.]*[a-z0-9])?/[a-z][-0-9a-z]*|a|ap|api|([A-Zb-z0-9]|a[^\x00-\x20@p]|ap[^\x00-\x20@i]|api[^\x00-\x20@:])[^\x00-\x20@]*)$
                  type: string
                type: array
              repository:
                description: Take the package from this Repository only; ignored when
                  the PackageSource is hand-written.
                maxLength: 253
                pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*)?$
                type: string
              revisionHistoryLimit:
                default: 10
                description: Number of revisions to keep; 10 by default.
                format: int32
                minimum: 1
                type: integer
              suspend:
                description: Stops installs, upgrades, retries and drift checks. Rollback
                  and removal still work.
                type: boolean
              upgrade:
                description: How a new revision is applied.
                properties:
                  atomic:
                    default: true
                    description: Roll back the whole package on failure, if the version
                      is rollback-safe; true by default.
                    type: boolean
                  timeout:
                    default: 10m
                    description: How long each component may take to become healthy,
                      as a duration such as 90s; 10m by default.
                    pattern: ^[-+]?(0|([0-9]+(\.[0-9]*)?|\.[0-9]+)(ns|us|µs|μs|ms|s|m|h)(([0-9]+(\.[0-9]*)?|\.[0-9]+)(ns|us|µs|μs|ms|s|m|h))*)$
                    type: string
                    x-kubernetes-validations:
                    - message: must be a duration above zero, such as 10m
                      rule: duration(self) > duration('0s')
                type: object
              variant:
                description: Variant to install; when empty, the one that requiring
                  packages ask for, else default.
                maxLength: 63
                type: string
              version:
                description: Constraint that the installed version satisfies, such
                  as ~1.16; empty is any version.
                type: string
              volumePolicy:
                description: |-
                  What happens to the package's volume claims. By default they are deleted only when the package is removed directly.

                  Retain: They are kept, even when the package is removed.
                  Delete: Upgrades and hubs may delete them too.
                enum:
                - Retain
                - Delete
                type: string
            type: object
          status:
            default:
              observedGeneration: -1
            description: Observed state of a package.
            properties:
              available:
                description: A newer version that is offered and not installed.
                properties:
                  heldBy:
                    description: What keeps the package from moving to it.
                    type: string
                  version:
                    description: The version.
                    type: string
                type: object
              conditions:
                description: Ready, with Reconciling or Stalled while it is not.
                items:
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: lastTransitionTime is the last time the condition
                        transitioned from one status to another. This should be when
                        the underlying condition changed.  If that is not known, then
                        using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: message is a human readable message indicating
                        details about the transition. This may be an empty string.
                      type: string
                    observedGeneration:
                      description: observedGeneration represents the .metadata.generation
                        that the condition was set based upon. For instance, if .metadata.generation
                        is currently 12, but the .status.conditions[x].observedGeneration
                        is 9, the condition is out of date with respect to the current
                        state of the instance.
                      format: int64
                      type: integer
                    reason:
                      description: reason contains a programmatic identifier indicating
                        the reason for the condition's last transition. Producers
                        of specific condition types may define expected values and
                        meanings for this field, and whether the values are considered
                        a guaranteed API. The value should be a CamelCase string.
                        This field may not be empty.
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              currentRevision:
                description: Number of the revision that is applied or being applied.
                format: int64
                type: integer
              dependencies:
                additionalProperties:
                  description: Whether a required package is ready.
                  properties:
                    ready:
                      description: The required package is ready and satisfies the
                        requirement.
                      type: boolean
                  required:
                  - ready
                  type: object
                description: Required packages and whether each is ready.
                type: object
              digest:
                description: The digest of the source that is applied, if that came
                  from a repository.
                type: string
              history:
                description: The last revisions, newest first, at most ten.
                items:
                  description: Summary of one revision.
                  properties:
                    phase:
                      description: |-
                        Phase of the revision.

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
                    revision:
                      description: Number of the revision.
                      format: int64
                      type: integer
                    version:
                      description: Version of the package.
                      type: string
                  required:
                  - revision
                  type: object
                type: array
              observedGeneration:
                description: Generation of the Package most recently observed by the
                  operator.
                format: int64
                type: integer
              retainedVolumes:
                description: Volume claims that the package no longer renders and
                  has kept.
                items:
                  type: string
                type: array
              retry:
                description: The next attempt after a failure; absent when no retry
                  is scheduled.
                properties:
                  attempts:
                    description: Number of consecutive failures.
                    format: int32
                    type: integer
                  nextAttempt:
                    description: When the next attempt is due.
                    format: date-time
                    type: string
                required:
                - attempts
                type: object
              variant:
                description: The variant that is applied.
                type: string
              version:
                description: The version that is applied.
                type: string
            type: object
        type: object
        x-kubernetes-validations:
        - message: a package name has at most 63 characters
          rule: self.metadata.name.size() <= 63
    served: true
    storage: true
    subresources:
      status: {}
  - additionalPrinterColumns:
    - jsonPath: .spec.variant
      name: Variant
      type: string
    - jsonPath: .status.version
      name: Version
      type: string
    - jsonPath: .status.currentRevision
      name: Revision
      type: integer
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Status
      type: string
    deprecated: true
    deprecationWarning: kubepkg.dev/v1beta1 Package is deprecated; use kubepkg.dev/v1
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
            description: Desired state of a package.
            properties:
              components:
                additionalProperties:
                  description: Overrides for one component.
                  properties:
                    enabled:
                      description: Whether the component is installed; true by default.
                      type: boolean
                    namespace:
                      description: Overrides the namespace, for example to adopt an
                        existing release.
                      maxLength: 63
                      type: string
                    patches:
                      description: Patches of the rendered objects, applied in order.
                      items:
                        description: A change to rendered objects.
                        properties:
                          patch:
                            description: 'YAML or JSON text: a map is a strategic
                              merge patch, a list is a JSON patch (RFC 6902).'
                            maxLength: 65536
                            minLength: 1
                            type: string
                          target:
                            description: The objects to patch.
                            properties:
                              group:
                                description: Their API group; any by default.
                                type: string
                              kind:
                                description: Kind of the objects.
                                maxLength: 63
                                pattern: ^[A-Za-z][A-Za-z0-9-]*$
                                type: string
                              name:
                                description: Their exact name; any by default.
                                type: string
                            required:
                            - kind
                            type: object
                        required:
                        - target
                        - patch
                        type: object
                      maxItems: 64
                      type: array
                    releaseName:
                      description: Overrides the release name, for example to adopt
                        an existing release.
                      maxLength: 53
                      type: string
                    values:
                      description: Values of the component's chart, over all other
                        layers.
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    valuesFrom:
                      description: Values from Secrets and ConfigMaps, merged in order
                        below the inline values.
                      items:
                        description: One key of a Secret or ConfigMap.
                        properties:
                          kind:
                            description: |-
                              Kind of the object.

                              Secret: Its values are masked in messages and diffs.
                              ConfigMap: Its values may be shown.
                            enum:
                            - Secret
                            - ConfigMap
                            type: string
                          name:
                            description: Name of the object.
                            maxLength: 253
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                            type: string
                          namespace:
                            description: Namespace of the object; that of the component's
                              release by default.
                            maxLength: 63
                            pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*)?$
                            type: string
                          optional:
                            description: Skip the reference if the object or key is
                              missing.
                            type: boolean
                          targetPath:
                            description: Sets this value, such as auth.password, to
                              the key's text. Without it, the key holds a YAML map
                              of values.
                            maxLength: 250
                            type: string
                          valuesKey:
                            description: Key to read; values.yaml by default.
                            maxLength: 253
                            type: string
                        required:
                        - kind
                        - name
                        type: object
                      maxItems: 32
                      type: array
                  type: object
                description: Overrides by component name.
                type: object
              crdPolicy:
                default: Retain
                description: |-
                  What happens to the package's CRDs when it is removed; Retain by default.

                  Retain: They and their objects are kept.
                  Delete: They are deleted, and every object of their kinds with them.
                enum:
                - Retain
                - Delete
                type: string
              digest:
                description: Pins the index entry with this spec digest, sha256:...,
                  so that newer builds are not selected.
                pattern: ^(sha256:[0-9a-f]{64})?$
                type: string
              driftPolicy:
                description: |-
                  What happens when a field that the package set is changed; Warn by default, if the backend detects drift.

                  Ignore: Objects are not checked.
                  Warn: The Drifted condition names the object and field.
                  Correct: The field is restored.
                enum:
                - Ignore
                - Warn
                - Correct
                type: string
              ignoreDependencies:
                description: Required packages or capabilities to ignore.
                items:
                  maxLength: 253
                  pattern: ^(api:[a-z0-9]([-a-z0-9.]*[a-z0-9])?/[a-z][-0-9a-z]*|a|ap|api|([A-Zb-z0-9]|a[^\x00-\x20@p]|ap[^\x00-\x20@i]|api[^\x00-\x20@:])[^\x00-\x20@]*)$
                  type: string
                type: array
              repository:
                description: Take the package from this Repository only; ignored when
                  the PackageSource is hand-written.
                maxLength: 253
                pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*)?$
                type: string
              revisionHistoryLimit:
                default: 10
                description: Number of revisions to keep; 10 by default.
                format: int32
                minimum: 1
                type: integer
              suspend:
                description: Stops installs, upgrades, retries and drift checks. Rollback
                  and removal still work.
                type: boolean
              upgrade:
                description: How a new revision is applied.
                properties:
                  atomic:
                    default: true
                    description: Roll back the whole package on failure, if the version
                      is rollback-safe; true by default.
                    type: boolean
                  timeout:
                    default: 10m
                    description: How long each component may take to become healthy,
                      as a duration such as 90s; 10m by default.
                    pattern: ^[-+]?(0|([0-9]+(\.[0-9]*)?|\.[0-9]+)(ns|us|µs|μs|ms|s|m|h)(([0-9]+(\.[0-9]*)?|\.[0-9]+)(ns|us|µs|μs|ms|s|m|h))*)$
                    type: string
                    x-kubernetes-validations:
                    - message: must be a duration above zero, such as 10m
                      rule: duration(self) > duration('0s')
                type: object
              variant:
                description: Variant to install; when empty, the one that requiring
                  packages ask for, else default.
                maxLength: 63
                type: string
              version:
                description: Constraint that the installed version satisfies, such
                  as ~1.16; empty is any version.
                type: string
              volumePolicy:
                description: |-
                  What happens to the package's volume claims. By default they are deleted only when the package is removed directly.

                  Retain: They are kept, even when the package is removed.
                  Delete: Upgrades and hubs may delete them too.
                enum:
                - Retain
                - Delete
                type: string
            type: object
          status:
            default:
              observedGeneration: -1
            description: Observed state of a package.
            properties:
              available:
                description: A newer version that is offered and not installed.
                properties:
                  heldBy:
                    description: What keeps the package from moving to it.
                    type: string
                  version:
                    description: The version.
                    type: string
                type: object
              conditions:
                description: Ready, with Reconciling or Stalled while it is not.
                items:
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: lastTransitionTime is the last time the condition
                        transitioned from one status to another. This should be when
                        the underlying condition changed.  If that is not known, then
                        using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: message is a human readable message indicating
                        details about the transition. This may be an empty string.
                      type: string
                    observedGeneration:
                      description: observedGeneration represents the .metadata.generation
                        that the condition was set based upon. For instance, if .metadata.generation
                        is currently 12, but the .status.conditions[x].observedGeneration
                        is 9, the condition is out of date with respect to the current
                        state of the instance.
                      format: int64
                      type: integer
                    reason:
                      description: reason contains a programmatic identifier indicating
                        the reason for the condition's last transition. Producers
                        of specific condition types may define expected values and
                        meanings for this field, and whether the values are considered
                        a guaranteed API. The value should be a CamelCase string.
                        This field may not be empty.
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              currentRevision:
                description: Number of the revision that is applied or being applied.
                format: int64
                type: integer
              dependencies:
                additionalProperties:
                  description: Whether a required package is ready.
                  properties:
                    ready:
                      description: The required package is ready and satisfies the
                        requirement.
                      type: boolean
                  required:
                  - ready
                  type: object
                description: Required packages and whether each is ready.
                type: object
              digest:
                description: The digest of the source that is applied, if that came
                  from a repository.
                type: string
              history:
                description: The last revisions, newest first, at most ten.
                items:
                  description: Summary of one revision.
                  properties:
                    phase:
                      description: |-
                        Phase of the revision.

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
                    revision:
                      description: Number of the revision.
                      format: int64
                      type: integer
                    version:
                      description: Version of the package.
                      type: string
                  required:
                  - revision
                  type: object
                type: array
              observedGeneration:
                description: Generation of the Package most recently observed by the
                  operator.
                format: int64
                type: integer
              retainedVolumes:
                description: Volume claims that the package no longer renders and
                  has kept.
                items:
                  type: string
                type: array
              retry:
                description: The next attempt after a failure; absent when no retry
                  is scheduled.
                properties:
                  attempts:
                    description: Number of consecutive failures.
                    format: int32
                    type: integer
                  nextAttempt:
                    description: When the next attempt is due.
                    format: date-time
                    type: string
                required:
                - attempts
                type: object
              variant:
                description: The variant that is applied.
                type: string
              version:
                description: The version that is applied.
                type: string
            type: object
        type: object
        x-kubernetes-validations:
        - message: a package name has at most 63 characters
          rule: self.metadata.name.size() <= 63
    served: true
    storage: false
    subresources:
      status: {}
  - additionalPrinterColumns:
    - jsonPath: .spec.variant
      name: Variant
      type: string
    - jsonPath: .status.version
      name: Version
      type: string
    - jsonPath: .status.currentRevision
      name: Revision
      type: integer
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Status
      type: string
    deprecated: true
    deprecationWarning: kubepkg.dev/v1alpha1 Package is deprecated; use kubepkg.dev/v1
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
            description: Desired state of a package.
            properties:
              components:
                additionalProperties:
                  description: Overrides for one component.
                  properties:
                    enabled:
                      description: Whether the component is installed; true by default.
                      type: boolean
                    namespace:
                      description: Overrides the namespace, for example to adopt an
                        existing release.
                      maxLength: 63
                      type: string
                    patches:
                      description: Patches of the rendered objects, applied in order.
                      items:
                        description: A change to rendered objects.
                        properties:
                          patch:
                            description: 'YAML or JSON text: a map is a strategic
                              merge patch, a list is a JSON patch (RFC 6902).'
                            maxLength: 65536
                            minLength: 1
                            type: string
                          target:
                            description: The objects to patch.
                            properties:
                              group:
                                description: Their API group; any by default.
                                type: string
                              kind:
                                description: Kind of the objects.
                                maxLength: 63
                                pattern: ^[A-Za-z][A-Za-z0-9-]*$
                                type: string
                              name:
                                description: Their exact name; any by default.
                                type: string
                            required:
                            - kind
                            type: object
                        required:
                        - target
                        - patch
                        type: object
                      maxItems: 64
                      type: array
                    releaseName:
                      description: Overrides the release name, for example to adopt
                        an existing release.
                      maxLength: 53
                      type: string
                    values:
                      description: Values of the component's chart, over all other
                        layers.
                      type: object
                      x-kubernetes-preserve-unknown-fields: true
                    valuesFrom:
                      description: Values from Secrets and ConfigMaps, merged in order
                        below the inline values.
                      items:
                        description: One key of a Secret or ConfigMap.
                        properties:
                          kind:
                            description: |-
                              Kind of the object.

                              Secret: Its values are masked in messages and diffs.
                              ConfigMap: Its values may be shown.
                            enum:
                            - Secret
                            - ConfigMap
                            type: string
                          name:
                            description: Name of the object.
                            maxLength: 253
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                            type: string
                          namespace:
                            description: Namespace of the object; that of the component's
                              release by default.
                            maxLength: 63
                            pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*)?$
                            type: string
                          optional:
                            description: Skip the reference if the object or key is
                              missing.
                            type: boolean
                          targetPath:
                            description: Sets this value, such as auth.password, to
                              the key's text. Without it, the key holds a YAML map
                              of values.
                            maxLength: 250
                            type: string
                          valuesKey:
                            description: Key to read; values.yaml by default.
                            maxLength: 253
                            type: string
                        required:
                        - kind
                        - name
                        type: object
                      maxItems: 32
                      type: array
                  type: object
                description: Overrides by component name.
                type: object
              crdPolicy:
                default: Retain
                description: |-
                  What happens to the package's CRDs when it is removed; Retain by default.

                  Retain: They and their objects are kept.
                  Delete: They are deleted, and every object of their kinds with them.
                enum:
                - Retain
                - Delete
                type: string
              digest:
                description: Pins the index entry with this spec digest, sha256:...,
                  so that newer builds are not selected.
                pattern: ^(sha256:[0-9a-f]{64})?$
                type: string
              driftPolicy:
                description: |-
                  What happens when a field that the package set is changed; Warn by default, if the backend detects drift.

                  Ignore: Objects are not checked.
                  Warn: The Drifted condition names the object and field.
                  Correct: The field is restored.
                enum:
                - Ignore
                - Warn
                - Correct
                type: string
              ignoreDependencies:
                description: Required packages or capabilities to ignore.
                items:
                  maxLength: 253
                  pattern: ^(api:[a-z0-9]([-a-z0-9.]*[a-z0-9])?/[a-z][-0-9a-z]*|a|ap|api|([A-Zb-z0-9]|a[^\x00-\x20@p]|ap[^\x00-\x20@i]|api[^\x00-\x20@:])[^\x00-\x20@]*)$
                  type: string
                type: array
              repository:
                description: Take the package from this Repository only; ignored when
                  the PackageSource is hand-written.
                maxLength: 253
                pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*)?$
                type: string
              revisionHistoryLimit:
                default: 10
                description: Number of revisions to keep; 10 by default.
                format: int32
                minimum: 1
                type: integer
              suspend:
                description: Stops installs, upgrades, retries and drift checks. Rollback
                  and removal still work.
                type: boolean
              upgrade:
                description: How a new revision is applied.
                properties:
                  atomic:
                    default: true
                    description: Roll back the whole package on failure, if the version
                      is rollback-safe; true by default.
                    type: boolean
                  timeout:
                    default: 10m
                    description: How long each component may take to become healthy,
                      as a duration such as 90s; 10m by default.
                    pattern: ^[-+]?(0|([0-9]+(\.[0-9]*)?|\.[0-9]+)(ns|us|µs|μs|ms|s|m|h)(([0-9]+(\.[0-9]*)?|\.[0-9]+)(ns|us|µs|μs|ms|s|m|h))*)$
                    type: string
                    x-kubernetes-validations:
                    - message: must be a duration above zero, such as 10m
                      rule: duration(self) > duration('0s')
                type: object
              variant:
                description: Variant to install; when empty, the one that requiring
                  packages ask for, else default.
                maxLength: 63
                type: string
              version:
                description: Constraint that the installed version satisfies, such
                  as ~1.16; empty is any version.
                type: string
              volumePolicy:
                description: |-
                  What happens to the package's volume claims. By default they are deleted only when the package is removed directly.

                  Retain: They are kept, even when the package is removed.
                  Delete: Upgrades and hubs may delete them too.
                enum:
                - Retain
                - Delete
                type: string
            type: object
          status:
            default:
              observedGeneration: -1
            description: Observed state of a package.
            properties:
              available:
                description: A newer version that is offered and not installed.
                properties:
                  heldBy:
                    description: What keeps the package from moving to it.
                    type: string
                  version:
                    description: The version.
                    type: string
                type: object
              conditions:
                description: Ready, with Reconciling or Stalled while it is not.
                items:
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: lastTransitionTime is the last time the condition
                        transitioned from one status to another. This should be when
                        the underlying condition changed.  If that is not known, then
                        using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: message is a human readable message indicating
                        details about the transition. This may be an empty string.
                      type: string
                    observedGeneration:
                      description: observedGeneration represents the .metadata.generation
                        that the condition was set based upon. For instance, if .metadata.generation
                        is currently 12, but the .status.conditions[x].observedGeneration
                        is 9, the condition is out of date with respect to the current
                        state of the instance.
                      format: int64
                      type: integer
                    reason:
                      description: reason contains a programmatic identifier indicating
                        the reason for the condition's last transition. Producers
                        of specific condition types may define expected values and
                        meanings for this field, and whether the values are considered
                        a guaranteed API. The value should be a CamelCase string.
                        This field may not be empty.
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              currentRevision:
                description: Number of the revision that is applied or being applied.
                format: int64
                type: integer
              dependencies:
                additionalProperties:
                  description: Whether a required package is ready.
                  properties:
                    ready:
                      description: The required package is ready and satisfies the
                        requirement.
                      type: boolean
                  required:
                  - ready
                  type: object
                description: Required packages and whether each is ready.
                type: object
              digest:
                description: The digest of the source that is applied, if that came
                  from a repository.
                type: string
              history:
                description: The last revisions, newest first, at most ten.
                items:
                  description: Summary of one revision.
                  properties:
                    phase:
                      description: |-
                        Phase of the revision.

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
                    revision:
                      description: Number of the revision.
                      format: int64
                      type: integer
                    version:
                      description: Version of the package.
                      type: string
                  required:
                  - revision
                  type: object
                type: array
              observedGeneration:
                description: Generation of the Package most recently observed by the
                  operator.
                format: int64
                type: integer
              retainedVolumes:
                description: Volume claims that the package no longer renders and
                  has kept.
                items:
                  type: string
                type: array
              retry:
                description: The next attempt after a failure; absent when no retry
                  is scheduled.
                properties:
                  attempts:
                    description: Number of consecutive failures.
                    format: int32
                    type: integer
                  nextAttempt:
                    description: When the next attempt is due.
                    format: date-time
                    type: string
                required:
                - attempts
                type: object
              variant:
                description: The variant that is applied.
                type: string
              version:
                description: The version that is applied.
                type: string
            type: object
        type: object
        x-kubernetes-validations:
        - message: a package name has at most 63 characters
          rule: self.metadata.name.size() <= 63
    served: true
    storage: false
    subresources:
      status: {}
