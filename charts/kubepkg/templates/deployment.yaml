{{- $host := .Values.hostNetwork | default false }}
{{- $replicas := int (ternary .Values.replicas (ternary 1 2 $host) (hasKey .Values "replicas")) }}
{{- $metricsPort := int (.Values.metricsPort | default (ternary 9652 8080 $host)) }}
{{- $healthPort := int (.Values.healthPort | default (ternary 9653 8081 $host)) }}
{{- if eq $metricsPort $healthPort }}
{{- fail "metricsPort and healthPort must differ" }}
{{- end -}}
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "kubepkg.metadata" (list . "operator" dict) | nindent 2 }}
spec:
  replicas: {{ $replicas }}
  {{- if $host }}
  # A new pod needs the ports of the old one.
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxSurge: 0, maxUnavailable: 1}
  {{- end }}
  selector:
    matchLabels: {{- include "kubepkg.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "kubepkg.labels" . | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      serviceAccountName: {{ .Release.Name }}-operator
      {{- if $host }}
      hostNetwork: true
      {{- end }}
      {{- with .Values.dnsPolicy | default (ternary "Default" "" $host) }}
      dnsPolicy: {{ . }}
      {{- end }}
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: operator
          image: {{ include "kubepkg.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - --leader-elect
            - --leader-elect-namespace={{ .Release.Namespace }}
            - --api-group={{ .Values.apiGroup }}
            {{- with .Values.backend }}
            - --backend={{ . }}
            {{- end }}
            - --package-workers={{ .Values.packageWorkers }}
            {{- if ne $metricsPort 8080 }}
            - --metrics-bind-address=:{{ $metricsPort }}
            {{- end }}
            {{- if ne $healthPort 8081 }}
            - --health-probe-bind-address=:{{ $healthPort }}
            {{- end }}
            {{- if eq .Values.backend "argo" }}
            - --argo-namespace={{ .Values.argo.namespace }}
            - --argo-project={{ .Values.argo.project }}
            {{- end }}
            {{- with .Values.flux.sourceSecret }}
            - {{ print "--flux-source-secret=" . | quote }}
            {{- end }}
            {{- range .Values.repositories }}
            - {{ printf "--repository=%s=%s" .name (omit . "name" | toJson) | replace "$" "$$" | quote }}
            {{- end }}
            {{- range .Values.allowedRegistries }}
            - {{ print "--allowed-registry=" . | quote }}
            {{- end }}
            {{- with .Values.mirror }}
            - {{ print "--mirror=" . | quote }}
            {{- end }}
            {{- if .Values.pinImages }}
            - --pin-images
            {{- end }}
            {{- if .Values.mirrorImages }}
            {{- $_ := required "mirrorImages needs mirror" .Values.mirror }}
            - --mirror-images
            {{- end }}
            {{- if has .Values.imagePolicy (list "warn" "enforce") }}
            - --image-policy={{ .Values.imagePolicy }}
            {{- end }}
            {{- range .Values.registrySecrets }}
            - --registry-secret={{ include "kubepkg.secret" (list $ .) }}
            {{- end }}
            {{- if .Values.caConfigMap }}
            - --ca-file=/etc/kubepkg/ca.crt
            {{- end }}
            {{- if .Values.plainHTTP }}
            - --plain-http
            {{- end }}
            {{- with .Values.valuesSecret }}
            - --values-secret={{ include "kubepkg.secret" (list $ .) }}
            {{- end }}
            {{- range $key, $value := .Values.namespaceLabels }}
            - {{ printf "--namespace-label=%s=%s" $key $value | quote }}
            {{- end }}
            {{- if .Values.drafts }}
            - --drafts
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            - name: HOME
              value: /tmp
            {{- with .Values.apiServer }}
            - name: KUBERNETES_SERVICE_HOST
              value: {{ regexReplaceAll ":[0-9]+$" . "" | trimAll "[]" | quote }}
            - name: KUBERNETES_SERVICE_PORT
              value: {{ regexFind "[0-9]+$" . | quote }}
            {{- end }}
            {{- range .Values.env }}
            - {{ toJson . }}
            {{- end }}
          ports:
            - name: metrics
              containerPort: {{ $metricsPort }}
            - name: health
              containerPort: {{ $healthPort }}
          livenessProbe:
            httpGet:
              path: /healthz
              port: health
            timeoutSeconds: 5
          readinessProbe:
            httpGet:
              path: /readyz
              port: health
            timeoutSeconds: 5
          resources: {{ toJson .Values.resources }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: tmp
              mountPath: /tmp
            {{- if .Values.caConfigMap }}
            - name: ca
              mountPath: /etc/kubepkg
              readOnly: true
            {{- end }}
      volumes:
        - name: tmp
          emptyDir: {}
        {{- with .Values.caConfigMap }}
        - name: ca
          configMap:
            name: {{ quote . }}
        {{- end }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "kubepkg.selector" . | nindent 14 }}
      {{- if or $host .Values.tolerations }}
      tolerations:
        {{- if $host }}
        - {key: node.kubernetes.io/not-ready, operator: Exists}
        - {key: node.kubernetes.io/network-unavailable, operator: Exists}
        - {key: node-role.kubernetes.io/control-plane, operator: Exists}
        - {key: node.cloudprovider.kubernetes.io/uninitialized, operator: Exists}
        - {key: node.cilium.io/agent-not-ready, operator: Exists}
        {{- end }}
        {{- range .Values.tolerations }}
        - {{ toJson . }}
        {{- end }}
      {{- end }}
      {{- range $field := list "imagePullSecrets" "priorityClassName" "nodeSelector" "affinity" }}
      {{- with index $.Values $field }}
      {{ $field }}: {{ toJson . }}
      {{- end }}
      {{- end }}
{{- if gt $replicas 1 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "kubepkg.metadata" (list . "operator" dict) | nindent 2 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- include "kubepkg.selector" . | nindent 6 }}
{{- end }}
