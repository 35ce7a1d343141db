apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: packagesets.kubepkg.dev
spec:
  conversion:
    strategy: None
  group: kubepkg.dev
  names:
    categories:
    - kubepkg
    kind: PackageSet
    listKind: PackageSetList
    plural: packagesets
    shortNames:
    - pkgset
    singular: packageset
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.readyClusters
      name: Ready Clusters
      type: integer
    - jsonPath: .status.updatedClusters
      name: Updated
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
            description: The repositories and packages to install, and the clusters
              to install them in.
            properties:
              clusterSelector:
                description: Selects clusters by label; an empty selector selects
                  all.
                properties:
                  matchExpressions:
                    description: matchExpressions is a list of label selector requirements.
                      The requirements are ANDed.
                    items:
                      description: A label selector requirement is a selector that
                        contains values, a key, and an operator that relates the key
                        and values.
                      properties:
                        key:
                          description: key is the label key that the selector applies
                            to.
                          type: string
                        operator:
                          description: operator represents a key's relationship to
                            a set of values. Valid operators are In, NotIn, Exists
                            and DoesNotExist.
                          type: string
                        values:
                          description: values is an array of string values. If the
                            operator is In or NotIn, the values array must be non-empty.
                            If the operator is Exists or DoesNotExist, the values
                            array must be empty. This array is replaced during a strategic
                            merge patch.
                          items:
                            type: string
                          type: array
                      required:
                      - key
                      - operator
                      type: object
                    type: array
                  matchLabels:
                    additionalProperties:
                      type: string
                    description: matchLabels is a map of {key,value} pairs. A single
                      {key,value} in the matchLabels map is equivalent to an element
                      of matchExpressions, whose key field is "key", the operator
                      is "In", and the values array contains only "value". The requirements
                      are ANDed.
                    type: object
                type: object
              packages:
                description: Packages to create in each cluster.
                items:
                  description: A package of a set.
                  properties:
                    name:
                      description: Name of the Package in the member clusters.
                      maxLength: 63
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                      type: string
                    spec:
                      description: Spec of the Package.
                      properties:
                        components:
                          additionalProperties:
                            description: Overrides for one component.
                            properties:
                              enabled:
                                description: Whether the component is installed; true
                                  by default.
                                type: boolean
                              namespace:
                                description: Overrides the namespace, for example
                                  to adopt an existing release.
                                maxLength: 63
                                type: string
                              patches:
                                description: Patches of the rendered objects, applied
                                  in order.
                                items:
                                  description: A change to rendered objects.
                                  properties:
                                    patch:
                                      description: 'YAML or JSON text: a map is a
                                        strategic merge patch, a list is a JSON patch
                                        (RFC 6902).'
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
                                description: Overrides the release name, for example
                                  to adopt an existing release.
                                maxLength: 53
                                type: string
                              values:
                                description: Values of the component's chart, over
                                  all other layers.
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              valuesFrom:
                                description: Values from Secrets and ConfigMaps, merged
                                  in order below the inline values.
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
                                      description: Namespace of the object; that of
                                        the component's release by default.
                                      maxLength: 63
                                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*)?$
                                      type: string
                                    optional:
                                      description: Skip the reference if the object
                                        or key is missing.
                                      type: boolean
                                    targetPath:
                                      description: Sets this value, such as auth.password,
                                        to the key's text. Without it, the key holds
                                        a YAML map of values.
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
                          description: Pins the index entry with this spec digest,
                            sha256:..., so that newer builds are not selected.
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
                          description: Take the package from this Repository only;
                            ignored when the PackageSource is hand-written.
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
                          description: Stops installs, upgrades, retries and drift
                            checks. Rollback and removal still work.
                          type: boolean
                        upgrade:
                          description: How a new revision is applied.
                          properties:
                            atomic:
                              default: true
                              description: Roll back the whole package on failure,
                                if the version is rollback-safe; true by default.
                              type: boolean
                            timeout:
                              default: 10m
                              description: How long each component may take to become
                                healthy, as a duration such as 90s; 10m by default.
                              pattern: ^[-+]?(0|([0-9]+(\.[0-9]*)?|\.[0-9]+)(ns|us|µs|μs|ms|s|m|h)(([0-9]+(\.[0-9]*)?|\.[0-9]+)(ns|us|µs|μs|ms|s|m|h))*)$
                              type: string
                              x-kubernetes-validations:
                              - message: must be a duration above zero, such as 10m
                                rule: duration(self) > duration('0s')
                          type: object
                        variant:
                          description: Variant to install; when empty, the one that
                            requiring packages ask for, else default.
                          maxLength: 63
                          type: string
                        version:
                          description: Constraint that the installed version satisfies,
                            such as ~1.16; empty is any version.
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
                  required:
                  - name
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              repositories:
                description: Repositories to create in each cluster.
                items:
                  description: A repository of a set.
                  properties:
                    name:
                      description: Name of the Repository in the member clusters.
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                      type: string
                    spec:
                      description: Spec of the Repository.
                      properties:
                        allowUnsigned:
                          description: Accept an unsigned index.
                          type: boolean
                        interval:
                          default: 10m
                          description: How often the index is fetched, as a duration
                            such as 90s; 10m by default.
                          pattern: ^[-+]?(0|([0-9]+(\.[0-9]*)?|\.[0-9]+)(ns|us|µs|μs|ms|s|m|h)(([0-9]+(\.[0-9]*)?|\.[0-9]+)(ns|us|µs|μs|ms|s|m|h))*)$
                          type: string
                          x-kubernetes-validations:
                          - message: must be a duration above zero, such as 10m
                            rule: duration(self) > duration('0s')
                        plainHTTPRegistries:
                          description: Registries (host or host:port) that this repository's
                            charts are pulled from without TLS.
                          items:
                            type: string
                          type: array
                        priority:
                          description: Of the repositories that carry a package the
                            one with the highest priority shadows the others.
                          format: int32
                          type: integer
                        publicKeys:
                          description: Public keys in PEM, any one of which signs
                            the index.
                          items:
                            type: string
                          type: array
                        trust:
                          description: A pinned root of trust.
                          properties:
                            rootKeys:
                              description: Public keys in PEM.
                              items:
                                type: string
                              minItems: 1
                              type: array
                            rootThreshold:
                              default: 1
                              description: How many of them must sign; 1 by default.
                              format: int32
                              minimum: 1
                              type: integer
                          required:
                          - rootKeys
                          type: object
                          x-kubernetes-validations:
                          - message: rootThreshold must not exceed the number of rootKeys
                            rule: self.rootThreshold <= self.rootKeys.size()
                        url:
                          description: URL of the index.
                          minLength: 1
                          type: string
                      required:
                      - url
                      type: object
                  required:
                  - name
                  - spec
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              rollout:
                description: How a change is rolled out across the clusters.
                properties:
                  canary:
                    description: Labels of the clusters that take the change before
                      the others.
                    properties:
                      matchExpressions:
                        description: matchExpressions is a list of label selector
                          requirements. The requirements are ANDed.
                        items:
                          description: A label selector requirement is a selector
                            that contains values, a key, and an operator that relates
                            the key and values.
                          properties:
                            key:
                              description: key is the label key that the selector
                                applies to.
                              type: string
                            operator:
                              description: operator represents a key's relationship
                                to a set of values. Valid operators are In, NotIn,
                                Exists and DoesNotExist.
                              type: string
                            values:
                              description: values is an array of string values. If
                                the operator is In or NotIn, the values array must
                                be non-empty. If the operator is Exists or DoesNotExist,
                                the values array must be empty. This array is replaced
                                during a strategic merge patch.
                              items:
                                type: string
                              type: array
                          required:
                          - key
                          - operator
                          type: object
                        type: array
                      matchLabels:
                        additionalProperties:
                          type: string
                        description: matchLabels is a map of {key,value} pairs. A
                          single {key,value} in the matchLabels map is equivalent
                          to an element of matchExpressions, whose key field is "key",
                          the operator is "In", and the values array contains only
                          "value". The requirements are ANDed.
                        type: object
                    type: object
                  maxInProgress:
                    description: Maximum number of clusters that are updated at once;
                      0 means no limit.
                    format: int32
                    minimum: 0
                    type: integer
                  pauseOnFailure:
                    default: true
                    description: Stop once a cluster that took the change reports
                      a failure; true by default.
                    type: boolean
                  soak:
                    description: How long the canaries must have been healthy with
                      a change before other clusters take it.
                    pattern: ^[-+]?(0|([0-9]+(\.[0-9]*)?|\.[0-9]+)(ns|us|µs|μs|ms|s|m|h)(([0-9]+(\.[0-9]*)?|\.[0-9]+)(ns|us|µs|μs|ms|s|m|h))*)$
                    type: string
                type: object
            type: object
          status:
            default:
              observedGeneration: -1
            description: Progress of the set.
            properties:
              approved:
                additionalProperties:
                  type: string
                description: The digest of each package's source that the canaries
                  have passed. The other clusters are pinned to it.
                type: object
              change:
                description: The current change, 16 hexadecimal digits.
                type: string
              clusters:
                description: The selected clusters.
                items:
                  description: Progress of one cluster.
                  properties:
                    message:
                      description: Why the cluster is not ready.
                      type: string
                    name:
                      description: Name of the cluster.
                      type: string
                    ready:
                      description: Packages that are ready.
                      format: int32
                      type: integer
                    total:
                      description: Packages of the set.
                      format: int32
                      type: integer
                    updated:
                      description: The cluster has the current change.
                      type: boolean
                    versions:
                      additionalProperties:
                        type: string
                      description: Applied version of each package.
                      type: object
                  required:
                  - name
                  - ready
                  - total
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              conditions:
                description: Ready and RolloutPaused, with Stalled while the rollout
                  is paused.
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
              inProgress:
                description: Clusters admitted to the current change that are not
                  ready with it yet.
                items:
                  type: string
                type: array
              observedGeneration:
                description: Generation of the set most recently observed by the hub.
                format: int64
                type: integer
              pendingCleanup:
                description: Clusters that are no longer selected and may still hold
                  objects of this set.
                items:
                  type: string
                type: array
              readyClusters:
                description: Clusters whose packages are all ready.
                format: int32
                type: integer
              removing:
                description: Clusters in pendingCleanup whose cleanup has started.
                items:
                  type: string
                type: array
              sequence:
                description: Counts the changes. Members record it, so that a hub
                  which was restored from an older backup notices.
                format: int64
                type: integer
              soaking:
                additionalProperties:
                  type: string
                description: The digest of each package's source that the canaries
                  are healthy with.
                type: object
              soakingSince:
                description: Since when they are. Only kept with spec.rollout.soak.
                format: date-time
                type: string
              takeOver:
                description: The last value of the annotation kubepkg.dev/take-over
                  that the hub has acted on.
                type: string
              takenOverAt:
                description: The sequence that this take-over started. Objects with
                  a lower one may be overwritten, whoever wrote them.
                format: int64
                type: integer
              updatedClusters:
                description: Clusters that have the current change.
                format: int32
                type: integer
            type: object
        type: object
    served: true
    storage: true
    subresources:
      status: {}
  - additionalPrinterColumns:
    - jsonPath: .status.readyClusters
      name: Ready Clusters
      type: integer
    - jsonPath: .status.updatedClusters
      name: Updated
      type: integer
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Status
      type: string
    deprecated: true
    deprecationWarning: kubepkg.dev/v1beta1 PackageSet is deprecated; use kubepkg.dev/v1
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
            description: The repositories and packages to install, and the clusters
              to install them in.
            properties:
              clusterSelector:
                description: Selects clusters by label; an empty selector selects
                  all.
                properties:
                  matchExpressions:
                    description: matchExpressions is a list of label selector requirements.
                      The requirements are ANDed.
                    items:
                      description: A label selector requirement is a selector that
                        contains values, a key, and an operator that relates the key
                        and values.
                      properties:
                        key:
                          description: key is the label key that the selector applies
                            to.
                          type: string
                        operator:
                          description: operator represents a key's relationship to
                            a set of values. Valid operators are In, NotIn, Exists
                            and DoesNotExist.
                          type: string
                        values:
                          description: values is an array of string values. If the
                            operator is In or NotIn, the values array must be non-empty.
                            If the operator is Exists or DoesNotExist, the values
                            array must be empty. This array is replaced during a strategic
                            merge patch.
                          items:
                            type: string
                          type: array
                      required:
                      - key
                      - operator
                      type: object
                    type: array
                  matchLabels:
                    additionalProperties:
                      type: string
                    description: matchLabels is a map of {key,value} pairs. A single
                      {key,value} in the matchLabels map is equivalent to an element
                      of matchExpressions, whose key field is "key", the operator
                      is "In", and the values array contains only "value". The requirements
                      are ANDed.
                    type: object
                type: object
              packages:
                description: Packages to create in each cluster.
                items:
                  description: A package of a set.
                  properties:
                    name:
                      description: Name of the Package in the member clusters.
                      maxLength: 63
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                      type: string
                    spec:
                      description: Spec of the Package.
                      properties:
                        components:
                          additionalProperties:
                            description: Overrides for one component.
                            properties:
                              enabled:
                                description: Whether the component is installed; true
                                  by default.
                                type: boolean
                              namespace:
                                description: Overrides the namespace, for example
                                  to adopt an existing release.
                                maxLength: 63
                                type: string
                              patches:
                                description: Patches of the rendered objects, applied
                                  in order.
                                items:
                                  description: A change to rendered objects.
                                  properties:
                                    patch:
                                      description: 'YAML or JSON text: a map is a
                                        strategic merge patch, a list is a JSON patch
                                        (RFC 6902).'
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
                                description: Overrides the release name, for example
                                  to adopt an existing release.
                                maxLength: 53
                                type: string
                              values:
                                description: Values of the component's chart, over
                                  all other layers.
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              valuesFrom:
                                description: Values from Secrets and ConfigMaps, merged
                                  in order below the inline values.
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
                                      description: Namespace of the object; that of
                                        the component's release by default.
                                      maxLength: 63
                                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*)?$
                                      type: string
                                    optional:
                                      description: Skip the reference if the object
                                        or key is missing.
                                      type: boolean
                                    targetPath:
                                      description: Sets this value, such as auth.password,
                                        to the key's text. Without it, the key holds
                                        a YAML map of values.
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
                          description: Pins the index entry with this spec digest,
                            sha256:..., so that newer builds are not selected.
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
                          description: Take the package from this Repository only;
                            ignored when the PackageSource is hand-written.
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
                          description: Stops installs, upgrades, retries and drift
                            checks. Rollback and removal still work.
                          type: boolean
                        upgrade:
                          description: How a new revision is applied.
                          properties:
                            atomic:
                              default: true
                              description: Roll back the whole package on failure,
                                if the version is rollback-safe; true by default.
                              type: boolean
                            timeout:
                              default: 10m
                              description: How long each component may take to become
                                healthy, as a duration such as 90s; 10m by default.
                              pattern: ^[-+]?(0|([0-9]+(\.[0-9]*)?|\.[0-9]+)(ns|us|µs|μs|ms|s|m|h)(([0-9]+(\.[0-9]*)?|\.[0-9]+)(ns|us|µs|μs|ms|s|m|h))*)$
                              type: string
                              x-kubernetes-validations:
                              - message: must be a duration above zero, such as 10m
                                rule: duration(self) > duration('0s')
                          type: object
                        variant:
                          description: Variant to install; when empty, the one that
                            requiring packages ask for, else default.
                          maxLength: 63
                          type: string
                        version:
                          description: Constraint that the installed version satisfies,
                            such as ~1.16; empty is any version.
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
                  required:
                  - name
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              repositories:
                description: Repositories to create in each cluster.
                items:
                  description: A repository of a set.
                  properties:
                    name:
                      description: Name of the Repository in the member clusters.
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                      type: string
                    spec:
                      description: Spec of the Repository.
                      properties:
                        allowUnsigned:
                          description: Accept an unsigned index.
                          type: boolean
                        interval:
                          default: 10m
                          description: How often the index is fetched, as a duration
                            such as 90s; 10m by default.
                          pattern: ^[-+]?(0|([0-9]+(\.[0-9]*)?|\.[0-9]+)(ns|us|µs|μs|ms|s|m|h)(([0-9]+(\.[0-9]*)?|\.[0-9]+)(ns|us|µs|μs|ms|s|m|h))*)$
                          type: string
                          x-kubernetes-validations:
                          - message: must be a duration above zero, such as 10m
                            rule: duration(self) > duration('0s')
                        plainHTTPRegistries:
                          description: Registries (host or host:port) that this repository's
                            charts are pulled from without TLS.
                          items:
                            type: string
                          type: array
                        priority:
                          description: Of the repositories that carry a package the
                            one with the highest priority shadows the others.
                          format: int32
                          type: integer
                        publicKeys:
                          description: Public keys in PEM, any one of which signs
                            the index.
                          items:
                            type: string
                          type: array
                        trust:
                          description: A pinned root of trust.
                          properties:
                            rootKeys:
                              description: Public keys in PEM.
                              items:
                                type: string
                              minItems: 1
                              type: array
                            rootThreshold:
                              default: 1
                              description: How many of them must sign; 1 by default.
                              format: int32
                              minimum: 1
                              type: integer
                          required:
                          - rootKeys
                          type: object
                          x-kubernetes-validations:
                          - message: rootThreshold must not exceed the number of rootKeys
                            rule: self.rootThreshold <= self.rootKeys.size()
                        url:
                          description: URL of the index.
                          minLength: 1
                          type: string
                      required:
                      - url
                      type: object
                  required:
                  - name
                  - spec
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              rollout:
                description: How a change is rolled out across the clusters.
                properties:
                  canary:
                    description: Labels of the clusters that take the change before
                      the others.
                    properties:
                      matchExpressions:
                        description: matchExpressions is a list of label selector
                          requirements. The requirements are ANDed.
                        items:
                          description: A label selector requirement is a selector
                            that contains values, a key, and an operator that relates
                            the key and values.
                          properties:
                            key:
                              description: key is the label key that the selector
                                applies to.
                              type: string
                            operator:
                              description: operator represents a key's relationship
                                to a set of values. Valid operators are In, NotIn,
                                Exists and DoesNotExist.
                              type: string
                            values:
                              description: values is an array of string values. If
                                the operator is In or NotIn, the values array must
                                be non-empty. If the operator is Exists or DoesNotExist,
                                the values array must be empty. This array is replaced
                                during a strategic merge patch.
                              items:
                                type: string
                              type: array
                          required:
                          - key
                          - operator
                          type: object
                        type: array
                      matchLabels:
                        additionalProperties:
                          type: string
                        description: matchLabels is a map of {key,value} pairs. A
                          single {key,value} in the matchLabels map is equivalent
                          to an element of matchExpressions, whose key field is "key",
                          the operator is "In", and the values array contains only
                          "value". The requirements are ANDed.
                        type: object
                    type: object
                  maxInProgress:
                    description: Maximum number of clusters that are updated at once;
                      0 means no limit.
                    format: int32
                    minimum: 0
                    type: integer
                  pauseOnFailure:
                    default: true
                    description: Stop once a cluster that took the change reports
                      a failure; true by default.
                    type: boolean
                  soak:
                    description: How long the canaries must have been healthy with
                      a change before other clusters take it.
                    pattern: ^[-+]?(0|([0-9]+(\.[0-9]*)?|\.[0-9]+)(ns|us|µs|μs|ms|s|m|h)(([0-9]+(\.[0-9]*)?|\.[0-9]+)(ns|us|µs|μs|ms|s|m|h))*)$
                    type: string
                type: object
            type: object
          status:
            default:
              observedGeneration: -1
            description: Progress of the set.
            properties:
              approved:
                additionalProperties:
                  type: string
                description: The digest of each package's source that the canaries
                  have passed. The other clusters are pinned to it.
                type: object
              change:
                description: The current change, 16 hexadecimal digits.
                type: string
              clusters:
                description: The selected clusters.
                items:
                  description: Progress of one cluster.
                  properties:
                    message:
                      description: Why the cluster is not ready.
                      type: string
                    name:
                      description: Name of the cluster.
                      type: string
                    ready:
                      description: Packages that are ready.
                      format: int32
                      type: integer
                    total:
                      description: Packages of the set.
                      format: int32
                      type: integer
                    updated:
                      description: The cluster has the current change.
                      type: boolean
                    versions:
                      additionalProperties:
                        type: string
                      description: Applied version of each package.
                      type: object
                  required:
                  - name
                  - ready
                  - total
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              conditions:
                description: Ready and RolloutPaused, with Stalled while the rollout
                  is paused.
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
              inProgress:
                description: Clusters admitted to the current change that are not
                  ready with it yet.
                items:
                  type: string
                type: array
              observedGeneration:
                description: Generation of the set most recently observed by the hub.
                format: int64
                type: integer
              pendingCleanup:
                description: Clusters that are no longer selected and may still hold
                  objects of this set.
                items:
                  type: string
                type: array
              readyClusters:
                description: Clusters whose packages are all ready.
                format: int32
                type: integer
              removing:
                description: Clusters in pendingCleanup whose cleanup has started.
                items:
                  type: string
                type: array
              sequence:
                description: Counts the changes. Members record it, so that a hub
                  which was restored from an older backup notices.
                format: int64
                type: integer
              soaking:
                additionalProperties:
                  type: string
                description: The digest of each package's source that the canaries
                  are healthy with.
                type: object
              soakingSince:
                description: Since when they are. Only kept with spec.rollout.soak.
                format: date-time
                type: string
              takeOver:
                description: The last value of the annotation kubepkg.dev/take-over
                  that the hub has acted on.
                type: string
              takenOverAt:
                description: The sequence that this take-over started. Objects with
                  a lower one may be overwritten, whoever wrote them.
                format: int64
                type: integer
              updatedClusters:
                description: Clusters that have the current change.
                format: int32
                type: integer
            type: object
        type: object
    served: true
    storage: false
    subresources:
      status: {}
  - additionalPrinterColumns:
    - jsonPath: .status.readyClusters
      name: Ready Clusters
      type: integer
    - jsonPath: .status.updatedClusters
      name: Updated
      type: integer
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Status
      type: string
    deprecated: true
    deprecationWarning: kubepkg.dev/v1alpha1 PackageSet is deprecated; use kubepkg.dev/v1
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
            description: The repositories and packages to install, and the clusters
              to install them in.
            properties:
              clusterSelector:
                description: Selects clusters by label; an empty selector selects
                  all.
                properties:
                  matchExpressions:
                    description: matchExpressions is a list of label selector requirements.
                      The requirements are ANDed.
                    items:
                      description: A label selector requirement is a selector that
                        contains values, a key, and an operator that relates the key
                        and values.
                      properties:
                        key:
                          description: key is the label key that the selector applies
                            to.
                          type: string
                        operator:
                          description: operator represents a key's relationship to
                            a set of values. Valid operators are In, NotIn, Exists
                            and DoesNotExist.
                          type: string
                        values:
                          description: values is an array of string values. If the
                            operator is In or NotIn, the values array must be non-empty.
                            If the operator is Exists or DoesNotExist, the values
                            array must be empty. This array is replaced during a strategic
                            merge patch.
                          items:
                            type: string
                          type: array
                      required:
                      - key
                      - operator
                      type: object
                    type: array
                  matchLabels:
                    additionalProperties:
                      type: string
                    description: matchLabels is a map of {key,value} pairs. A single
                      {key,value} in the matchLabels map is equivalent to an element
                      of matchExpressions, whose key field is "key", the operator
                      is "In", and the values array contains only "value". The requirements
                      are ANDed.
                    type: object
                type: object
              packages:
                description: Packages to create in each cluster.
                items:
                  description: A package of a set.
                  properties:
                    name:
                      description: Name of the Package in the member clusters.
                      maxLength: 63
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                      type: string
                    spec:
                      description: Spec of the Package.
                      properties:
                        components:
                          additionalProperties:
                            description: Overrides for one component.
                            properties:
                              enabled:
                                description: Whether the component is installed; true
                                  by default.
                                type: boolean
                              namespace:
                                description: Overrides the namespace, for example
                                  to adopt an existing release.
                                maxLength: 63
                                type: string
                              patches:
                                description: Patches of the rendered objects, applied
                                  in order.
                                items:
                                  description: A change to rendered objects.
                                  properties:
                                    patch:
                                      description: 'YAML or JSON text: a map is a
                                        strategic merge patch, a list is a JSON patch
                                        (RFC 6902).'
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
                                description: Overrides the release name, for example
                                  to adopt an existing release.
                                maxLength: 53
                                type: string
                              values:
                                description: Values of the component's chart, over
                                  all other layers.
                                type: object
                                x-kubernetes-preserve-unknown-fields: true
                              valuesFrom:
                                description: Values from Secrets and ConfigMaps, merged
                                  in order below the inline values.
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
                                      description: Namespace of the object; that of
                                        the component's release by default.
                                      maxLength: 63
                                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*)?$
                                      type: string
                                    optional:
                                      description: Skip the reference if the object
                                        or key is missing.
                                      type: boolean
                                    targetPath:
                                      description: Sets this value, such as auth.password,
                                        to the key's text. Without it, the key holds
                                        a YAML map of values.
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
                          description: Pins the index entry with this spec digest,
                            sha256:..., so that newer builds are not selected.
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
                          description: Take the package from this Repository only;
                            ignored when the PackageSource is hand-written.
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
                          description: Stops installs, upgrades, retries and drift
                            checks. Rollback and removal still work.
                          type: boolean
                        upgrade:
                          description: How a new revision is applied.
                          properties:
                            atomic:
                              default: true
                              description: Roll back the whole package on failure,
                                if the version is rollback-safe; true by default.
                              type: boolean
                            timeout:
                              default: 10m
                              description: How long each component may take to become
                                healthy, as a duration such as 90s; 10m by default.
                              pattern: ^[-+]?(0|([0-9]+(\.[0-9]*)?|\.[0-9]+)(ns|us|µs|μs|ms|s|m|h)(([0-9]+(\.[0-9]*)?|\.[0-9]+)(ns|us|µs|μs|ms|s|m|h))*)$
                              type: string
                              x-kubernetes-validations:
                              - message: must be a duration above zero, such as 10m
                                rule: duration(self) > duration('0s')
                          type: object
                        variant:
                          description: Variant to install; when empty, the one that
                            requiring packages ask for, else default.
                          maxLength: 63
                          type: string
                        version:
                          description: Constraint that the installed version satisfies,
                            such as ~1.16; empty is any version.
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
                  required:
                  - name
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              repositories:
                description: Repositories to create in each cluster.
                items:
                  description: A repository of a set.
                  properties:
                    name:
                      description: Name of the Repository in the member clusters.
                      maxLength: 253
                      pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                      type: string
                    spec:
                      description: Spec of the Repository.
                      properties:
                        allowUnsigned:
                          description: Accept an unsigned index.
                          type: boolean
                        interval:
                          default: 10m
                          description: How often the index is fetched, as a duration
                            such as 90s; 10m by default.
                          pattern: ^[-+]?(0|([0-9]+(\.[0-9]*)?|\.[0-9]+)(ns|us|µs|μs|ms|s|m|h)(([0-9]+(\.[0-9]*)?|\.[0-9]+)(ns|us|µs|μs|ms|s|m|h))*)$
                          type: string
                          x-kubernetes-validations:
                          - message: must be a duration above zero, such as 10m
                            rule: duration(self) > duration('0s')
                        plainHTTPRegistries:
                          description: Registries (host or host:port) that this repository's
                            charts are pulled from without TLS.
                          items:
                            type: string
                          type: array
                        priority:
                          description: Of the repositories that carry a package the
                            one with the highest priority shadows the others.
                          format: int32
                          type: integer
                        publicKeys:
                          description: Public keys in PEM, any one of which signs
                            the index.
                          items:
                            type: string
                          type: array
                        trust:
                          description: A pinned root of trust.
                          properties:
                            rootKeys:
                              description: Public keys in PEM.
                              items:
                                type: string
                              minItems: 1
                              type: array
                            rootThreshold:
                              default: 1
                              description: How many of them must sign; 1 by default.
                              format: int32
                              minimum: 1
                              type: integer
                          required:
                          - rootKeys
                          type: object
                          x-kubernetes-validations:
                          - message: rootThreshold must not exceed the number of rootKeys
                            rule: self.rootThreshold <= self.rootKeys.size()
                        url:
                          description: URL of the index.
                          minLength: 1
                          type: string
                      required:
                      - url
                      type: object
                  required:
                  - name
                  - spec
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              rollout:
                description: How a change is rolled out across the clusters.
                properties:
                  canary:
                    description: Labels of the clusters that take the change before
                      the others.
                    properties:
                      matchExpressions:
                        description: matchExpressions is a list of label selector
                          requirements. The requirements are ANDed.
                        items:
                          description: A label selector requirement is a selector
                            that contains values, a key, and an operator that relates
                            the key and values.
                          properties:
                            key:
                              description: key is the label key that the selector
                                applies to.
                              type: string
                            operator:
                              description: operator represents a key's relationship
                                to a set of values. Valid operators are In, NotIn,
                                Exists and DoesNotExist.
                              type: string
                            values:
                              description: values is an array of string values. If
                                the operator is In or NotIn, the values array must
                                be non-empty. If the operator is Exists or DoesNotExist,
                                the values array must be empty. This array is replaced
                                during a strategic merge patch.
                              items:
                                type: string
                              type: array
                          required:
                          - key
                          - operator
                          type: object
                        type: array
                      matchLabels:
                        additionalProperties:
                          type: string
                        description: matchLabels is a map of {key,value} pairs. A
                          single {key,value} in the matchLabels map is equivalent
                          to an element of matchExpressions, whose key field is "key",
                          the operator is "In", and the values array contains only
                          "value". The requirements are ANDed.
                        type: object
                    type: object
                  maxInProgress:
                    description: Maximum number of clusters that are updated at once;
                      0 means no limit.
                    format: int32
                    minimum: 0
                    type: integer
                  pauseOnFailure:
                    default: true
                    description: Stop once a cluster that took the change reports
                      a failure; true by default.
                    type: boolean
                  soak:
                    description: How long the canaries must have been healthy with
                      a change before other clusters take it.
                    pattern: ^[-+]?(0|([0-9]+(\.[0-9]*)?|\.[0-9]+)(ns|us|µs|μs|ms|s|m|h)(([0-9]+(\.[0-9]*)?|\.[0-9]+)(ns|us|µs|μs|ms|s|m|h))*)$
                    type: string
                type: object
            type: object
          status:
            default:
              observedGeneration: -1
            description: Progress of the set.
            properties:
              approved:
                additionalProperties:
                  type: string
                description: The digest of each package's source that the canaries
                  have passed. The other clusters are pinned to it.
                type: object
              change:
                description: The current change, 16 hexadecimal digits.
                type: string
              clusters:
                description: The selected clusters.
                items:
                  description: Progress of one cluster.
                  properties:
                    message:
                      description: Why the cluster is not ready.
                      type: string
                    name:
                      description: Name of the cluster.
                      type: string
                    ready:
                      description: Packages that are ready.
                      format: int32
                      type: integer
                    total:
                      description: Packages of the set.
                      format: int32
                      type: integer
                    updated:
                      description: The cluster has the current change.
                      type: boolean
                    versions:
                      additionalProperties:
                        type: string
                      description: Applied version of each package.
                      type: object
                  required:
                  - name
                  - ready
                  - total
                  type: object
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              conditions:
                description: Ready and RolloutPaused, with Stalled while the rollout
                  is paused.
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
              inProgress:
                description: Clusters admitted to the current change that are not
                  ready with it yet.
                items:
                  type: string
                type: array
              observedGeneration:
                description: Generation of the set most recently observed by the hub.
                format: int64
                type: integer
              pendingCleanup:
                description: Clusters that are no longer selected and may still hold
                  objects of this set.
                items:
                  type: string
                type: array
              readyClusters:
                description: Clusters whose packages are all ready.
                format: int32
                type: integer
              removing:
                description: Clusters in pendingCleanup whose cleanup has started.
                items:
                  type: string
                type: array
              sequence:
                description: Counts the changes. Members record it, so that a hub
                  which was restored from an older backup notices.
                format: int64
                type: integer
              soaking:
                additionalProperties:
                  type: string
                description: The digest of each package's source that the canaries
                  are healthy with.
                type: object
              soakingSince:
                description: Since when they are. Only kept with spec.rollout.soak.
                format: date-time
                type: string
              takeOver:
                description: The last value of the annotation kubepkg.dev/take-over
                  that the hub has acted on.
                type: string
              takenOverAt:
                description: The sequence that this take-over started. Objects with
                  a lower one may be overwritten, whoever wrote them.
                format: int64
                type: integer
              updatedClusters:
                description: Clusters that have the current change.
                format: int32
                type: integer
            type: object
        type: object
    served: true
    storage: false
    subresources:
      status: {}
