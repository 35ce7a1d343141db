{{- if and (not .Values.clusterAdmin) (has .Values.backend (list "" "helm" "werf")) }}
{{- fail (printf "the %s backend creates whatever charts contain: set clusterAdmin=true, or use the flux or argo backend" (.Values.backend | default "helm")) }}
{{- end }}
{{- $name := printf "%s:%s" .Release.Namespace .Release.Name -}}
apiVersion: v1
kind: ServiceAccount
metadata: {{- include "kubepkg.metadata" (list . "operator" dict) | nindent 2 }}
  {{- with .Values.serviceAccountAnnotations }}
  annotations: {{ toJson . }}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  # roleRef is immutable, so each role has its own binding.
  name: "{{ $name }}:{{ ternary "cluster-admin" "operator" .Values.clusterAdmin }}"
  labels: {{- include "kubepkg.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ ternary "cluster-admin" $name .Values.clusterAdmin | quote }}
subjects:
  - kind: ServiceAccount
    name: {{ .Release.Name }}-operator
    namespace: {{ quote .Release.Namespace }}
{{- if not .Values.clusterAdmin }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ quote $name }}
  labels: {{- include "kubepkg.labels" . | nindent 4 }}
rules:
  - apiGroups: [{{ quote .Values.apiGroup }}{{ if .Values.drafts }}, drafts.{{ .Values.apiGroup }}{{ end }}]
    resources: ["*"]
    verbs: ["*"]
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions, customresourcedefinitions/status]
    verbs: [get, list, watch, update, patch, delete{{ if .Values.drafts }}, create{{ end }}]
  - apiGroups: [apiregistration.k8s.io]
    resources: [apiservices]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [get, list, watch, create, update, patch]
  - apiGroups: [""]
    resources: [secrets, configmaps]
    verbs: [get, list, watch]
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create, patch]
  # The tool is told to keep these, and the operator deletes them on request.
  - apiGroups: [""]
    resources: [persistentvolumeclaims, persistentvolumes, namespaces]
    verbs: [get, list, patch, delete]
  {{- if eq .Values.backend "flux" }}
  - apiGroups: [helm.toolkit.fluxcd.io, source.toolkit.fluxcd.io]
    resources: [helmreleases, ocirepositories, helmrepositories, helmcharts]
    verbs: [get, list, watch, create, update, patch, delete]
  # For values that must not be in a HelmRelease.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create, update, delete]
  - apiGroups: [apps]
    resources: [deployments, statefulsets, daemonsets]
    verbs: [list, watch]
  {{- end }}
  {{- if eq .Values.backend "argo" }}
  # To refuse a chart whose objects exist already, which Argo CD would take over.
  - apiGroups: ["*"]
    resources: ["*"]
    verbs: [list]
  {{- end }}
  {{- range .Values.extraRules }}
  - {{ toJson . }}
  {{- end }}
{{- $roles := list (dict "namespace" .Release.Namespace "group" "coordination.k8s.io" "resource" "leases") }}
{{- if eq .Values.backend "argo" }}
{{- $roles = append $roles (dict "namespace" .Values.argo.namespace "group" "argoproj.io" "resource" "applications") }}
{{- end }}
{{- range $roles }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: "{{ $name }}:{{ .resource }}"
  namespace: {{ quote .namespace }}
  labels: {{- include "kubepkg.labels" $ | nindent 4 }}
rules:
  - apiGroups: [{{ .group }}]
    resources: [{{ .resource }}]
    verbs: [get, list, watch, create, update, patch, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: "{{ $name }}:{{ .resource }}"
  namespace: {{ quote .namespace }}
  labels: {{- include "kubepkg.labels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: "{{ $name }}:{{ .resource }}"
subjects:
  - kind: ServiceAccount
    name: {{ $.Release.Name }}-operator
    namespace: {{ quote $.Release.Namespace }}
{{- end }}
{{- end }}
