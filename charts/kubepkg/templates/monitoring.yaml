{{- $metrics := .Values.metrics }}
{{- $prefix := printf "%s_" ($metrics.prefix | default "kubepkg") }}
{{- if $metrics.service }}
---
apiVersion: v1
kind: Service
metadata: {{- include "kubepkg.metadata" (list . "metrics" dict) | nindent 2 }}
spec:
  selector: {{- include "kubepkg.selector" . | nindent 4 }}
  ports:
    - name: metrics
      port: 8080
      targetPort: metrics
{{- else if $metrics.serviceMonitor.enabled }}
{{- fail "metrics.serviceMonitor.enabled requires metrics.service=true" }}
{{- end }}
{{- if $metrics.serviceMonitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata: {{- include "kubepkg.metadata" (list . "operator" $metrics.serviceMonitor.labels) | nindent 2 }}
spec:
  selector:
    matchLabels: {{- include "kubepkg.selector" . | nindent 6 }}
  endpoints:
    - port: metrics
      interval: {{ quote $metrics.serviceMonitor.interval }}
{{- end }}
{{- if $metrics.prometheusRule.enabled }}
{{- $age := $metrics.prometheusRule.indexMaxAge }}
{{- $seconds := mul (regexFind "^[0-9]+" $age | atoi) (get (dict "s" 1 "m" 60 "h" 3600 "d" 86400) (trunc -1 $age)) }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{- include "kubepkg.metadata" (list . "operator" $metrics.prometheusRule.labels) | nindent 2 }}
spec: {{- .Files.Get "files/alerts.yaml" | replace "kubepkg_" $prefix | replace "> 604800" (printf "> %d" $seconds) | trim | nindent 2 }}
{{- end }}
{{- if $metrics.dashboard.enabled }}
---
apiVersion: v1
kind: ConfigMap
metadata: {{- include "kubepkg.metadata" (list . "dashboard" $metrics.dashboard.labels) | nindent 2 }}
data:
  kubepkg.json: | {{- .Files.Get "files/dashboard.json" | replace "kubepkg_" $prefix | trim | nindent 4 }}
{{- end }}
