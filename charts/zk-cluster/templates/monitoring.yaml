{{- if .Values.metrics.podMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "zk-cluster.name" . }}
  namespace: {{ default .Release.Namespace .Values.metrics.podMonitor.namespace }}
  labels:
    {{- include "zk-cluster.labelsWith" (list $ .Values.metrics.podMonitor.additionalLabels) | nindent 4 }}
spec:
  namespaceSelector:
    matchNames: [{{ .Release.Namespace }}]
  selector:
    matchLabels:
      zkcluster.dev/cluster: {{ include "zk-cluster.name" . }}
  podMetricsEndpoints:
    - port: metrics
      interval: {{ .Values.metrics.podMonitor.interval }}
      relabelings:
        {{- include "zk-cluster.relabelings" . | nindent 8 }}
---
{{- end }}
{{- if .Values.metrics.serviceMonitor.enabled }}
{{- if .Values.metrics.podMonitor.enabled }}
{{- fail "metrics.serviceMonitor and metrics.podMonitor are both enabled: every member would be counted twice; expected one of them" }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "zk-cluster.name" . }}
  namespace: {{ default .Release.Namespace .Values.metrics.serviceMonitor.namespace }}
  labels:
    {{- include "zk-cluster.labelsWith" (list $ .Values.metrics.serviceMonitor.additionalLabels) | nindent 4 }}
spec:
  namespaceSelector:
    matchNames: [{{ .Release.Namespace }}]
  # Only the headless Service of a cluster has a port with this name.
  selector:
    matchLabels:
      zkcluster.dev/cluster: {{ include "zk-cluster.name" . }}
  endpoints:
    - port: metrics
      interval: {{ .Values.metrics.serviceMonitor.interval }}
      relabelings:
        {{- include "zk-cluster.relabelings" . | nindent 8 }}
---
{{- end }}
{{- with .Values.metrics.prometheusRule }}
{{- if .enabled }}
{{- $own := printf "namespace=\"%s\",zk_cluster=\"%s\"" $.Release.Namespace (include "zk-cluster.name" $) }}
{{- $rules := $.Files.Get "files/rules.yaml" | replace "%own%" $own | replace "%runbookUrl%" (default "docs/troubleshooting/alerts.md" .runbookUrl) }}
{{- range $name, $value := .thresholds }}
{{- $text := ternary (printf "%.0f" (float64 $value)) (toString $value) (eq (float64 $value) (floor $value)) }}
{{- $rules = $rules | replace (printf "%%%s%%" $name) $text }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "zk-cluster.name" $ }}
  namespace: {{ default $.Release.Namespace .namespace }}
  labels:
    {{- include "zk-cluster.labelsWith" (list $ .additionalLabels) | nindent 4 }}
spec:
  groups:
    - {{- $rules | nindent 6 }}
{{- end }}
{{- end }}
