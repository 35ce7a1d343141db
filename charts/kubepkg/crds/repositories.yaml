apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: repositories.kubepkg.dev
spec:
  conversion:
    strategy: None
  group: kubepkg.dev
  names:
    categories:
    - kubepkg
    kind: Repository
    listKind: RepositoryList
    plural: repositories
    shortNames:
    - pkgrepo
    singular: repository
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .spec.url
      name: URL
      type: string
    - jsonPath: .spec.priority
      name: Priority
      type: integer
    - jsonPath: .status.packages
      name: Packages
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
            description: Location of the index and the keys that are trusted to sign
              it.
            properties:
              allowUnsigned:
                description: Accept an unsigned index.
                type: boolean
              interval:
                default: 10m
                description: How often the index is fetched, as a duration such as
                  90s; 10m by default.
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
                description: Of the repositories that carry a package the one with
                  the highest priority shadows the others.
                format: int32
                type: integer
              publicKeys:
                description: Public keys in PEM, any one of which signs the index.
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
          status:
            default:
              observedGeneration: -1
            description: The most recently accepted index and root.
            properties:
              conditions:
                description: The Ready condition and related conditions.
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
              indexDigest:
                description: Digest of the accepted index.
                pattern: ^sha256:[a-f0-9]{64}$
                type: string
              indexExpires:
                description: When the accepted index expires.
                format: date-time
                type: string
              indexGenerated:
                description: When the accepted index was generated; an older one is
                  refused.
                format: date-time
                type: string
              lastFetched:
                description: When the index was last fetched.
                format: date-time
                type: string
              observedGeneration:
                description: Generation of the Repository most recently observed by
                  the operator.
                format: int64
                type: integer
              packages:
                description: Packages in the accepted index.
                format: int32
                type: integer
              root:
                description: The accepted root document; newer roots are verified
                  starting from it.
                type: string
              rootDigest:
                description: Digest of the accepted root; another one of the same
                  version is refused.
                pattern: ^sha256:[a-f0-9]{64}$
                type: string
              rootExpires:
                description: When the accepted root expires.
                format: date-time
                type: string
              rootVersion:
                description: Version of the accepted root; an older one is refused.
                format: int32
                type: integer
              trustDigest:
                description: Digest of the pinned root keys and threshold that the
                  accepted root was verified from.
                pattern: ^sha256:[a-f0-9]{64}$
                type: string
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
  - additionalPrinterColumns:
    - jsonPath: .spec.url
      name: URL
      type: string
    - jsonPath: .spec.priority
      name: Priority
      type: integer
    - jsonPath: .status.packages
      name: Packages
      type: integer
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Status
      type: string
    deprecated: true
    deprecationWarning: kubepkg.dev/v1beta1 Repository is deprecated; use kubepkg.dev/v1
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
            description: Location of the index and the keys that are trusted to sign
              it.
            properties:
              allowUnsigned:
                description: Accept an unsigned index.
                type: boolean
              interval:
                default: 10m
                description: How often the index is fetched, as a duration such as
                  90s; 10m by default.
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
                description: Of the repositories that carry a package the one with
                  the highest priority shadows the others.
                format: int32
                type: integer
              publicKeys:
                description: Public keys in PEM, any one of which signs the index.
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
          status:
            default:
              observedGeneration: -1
            description: The most recently accepted index and root.
            properties:
              conditions:
                description: The Ready condition and related conditions.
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
              indexDigest:
                description: Digest of the accepted index.
                pattern: ^sha256:[a-f0-9]{64}$
                type: string
              indexExpires:
                description: When the accepted index expires.
                format: date-time
                type: string
              indexGenerated:
                description: When the accepted index was generated; an older one is
                  refused.
                format: date-time
                type: string
              lastFetched:
                description: When the index was last fetched.
                format: date-time
                type: string
              observedGeneration:
                description: Generation of the Repository most recently observed by
                  the operator.
                format: int64
                type: integer
              packages:
                description: Packages in the accepted index.
                format: int32
                type: integer
              root:
                description: The accepted root document; newer roots are verified
                  starting from it.
                type: string
              rootDigest:
                description: Digest of the accepted root; another one of the same
                  version is refused.
                pattern: ^sha256:[a-f0-9]{64}$
                type: string
              rootExpires:
                description: When the accepted root expires.
                format: date-time
                type: string
              rootVersion:
                description: Version of the accepted root; an older one is refused.
                format: int32
                type: integer
              trustDigest:
                description: Digest of the pinned root keys and threshold that the
                  accepted root was verified from.
                pattern: ^sha256:[a-f0-9]{64}$
                type: string
            type: object
        required:
        - spec
        type: object
    served: true
    storage: false
    subresources:
      status: {}
  - additionalPrinterColumns:
    - jsonPath: .spec.url
      name: URL
      type: string
    - jsonPath: .spec.priority
      name: Priority
      type: integer
    - jsonPath: .status.packages
      name: Packages
      type: integer
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Status
      type: string
    deprecated: true
    deprecationWarning: kubepkg.dev/v1alpha1 Repository is deprecated; use kubepkg.dev/v1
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
            description: Location of the index and the keys that are trusted to sign
              it.
            properties:
              allowUnsigned:
                description: Accept an unsigned index.
                type: boolean
              interval:
                default: 10m
                description: How often the index is fetched, as a duration such as
                  90s; 10m by default.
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
                description: Of the repositories that carry a package the one with
                  the highest priority shadows the others.
                format: int32
                type: integer
              publicKeys:
                description: Public keys in PEM, any one of which signs the index.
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
          status:
            default:
              observedGeneration: -1
            description: The most recently accepted index and root.
            properties:
              conditions:
                description: The Ready condition and related conditions.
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
              indexDigest:
                description: Digest of the accepted index.
                pattern: ^sha256:[a-f0-9]{64}$
                type: string
              indexExpires:
                description: When the accepted index expires.
                format: date-time
                type: string
              indexGenerated:
                description: When the accepted index was generated; an older one is
                  refused.
                format: date-time
                type: string
              lastFetched:
                description: When the index was last fetched.
                format: date-time
                type: string
              observedGeneration:
                description: Generation of the Repository most recently observed by
                  the operator.
                format: int64
                type: integer
              packages:
                description: Packages in the accepted index.
                format: int32
                type: integer
              root:
                description: The accepted root document; newer roots are verified
                  starting from it.
                type: string
              rootDigest:
                description: Digest of the accepted root; another one of the same
                  version is refused.
                pattern: ^sha256:[a-f0-9]{64}$
                type: string
              rootExpires:
                description: When the accepted root expires.
                format: date-time
                type: string
              rootVersion:
                description: Version of the accepted root; an older one is refused.
                format: int32
                type: integer
              trustDigest:
                description: Digest of the pinned root keys and threshold that the
                  accepted root was verified from.
                pattern: ^sha256:[a-f0-9]{64}$
                type: string
            type: object
        required:
        - spec
        type: object
    served: true
    storage: false
    subresources:
      status: {}
