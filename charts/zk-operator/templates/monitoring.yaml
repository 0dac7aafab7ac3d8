{{- if .Values.metrics.podMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "zk-operator.name" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "zk-operator.labelsWith" (list $ .Values.metrics.podMonitor.labels) | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "zk-operator.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
      interval: {{ .Values.metrics.podMonitor.interval }}
      # The namespace of a cluster, not that of the operator.
      honorLabels: true
---
{{- end }}
{{- if .Values.metrics.serviceMonitor.enabled }}
{{- if .Values.metrics.podMonitor.enabled }}
{{- fail "metrics.serviceMonitor and metrics.podMonitor are both enabled: the operator would be counted twice; expected one of them" }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "zk-operator.name" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "zk-operator.labelsWith" (list $ .Values.metrics.serviceMonitor.labels) | nindent 4 }}
spec:
  selector:
    matchLabels:
      {{- include "zk-operator.selector" . | nindent 6 }}
  endpoints:
    - port: metrics
      interval: {{ .Values.metrics.serviceMonitor.interval }}
      # The namespace of a cluster, not that of the operator.
      honorLabels: true
---
{{- end }}
{{- if .Values.metrics.prometheusRule.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "zk-operator.name" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "zk-operator.labelsWith" (list $ .Values.metrics.prometheusRule.labels) | nindent 4 }}
spec:
  # A release for other namespaces must not hide that this one has failed.
  {{- $operator := printf "namespace=\"%s\",pod=~\"%s\"" .Release.Namespace (include "zk-operator.pods" .) }}
  {{- $minutes := toString .Values.metrics.prometheusRule.notReadyMinutes }}
  {{- $runbook := default "docs/troubleshooting/alerts.md" .Values.metrics.prometheusRule.runbookUrl }}
  groups:
    - {{- .Files.Get "files/rules.yaml" | replace "%operator%" $operator | replace "%notReadyMinutes%" $minutes | replace "%runbookUrl%" $runbook | nindent 6 }}
---
{{- end }}
{{- if .Values.metrics.dashboard.enabled }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "zk-operator.name" . }}-dashboard
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "zk-operator.labelsWith" (list $ .Values.metrics.dashboard.labels) | nindent 4 }}
data:
  zkcluster.json: |
    {{- .Files.Get "files/dashboard.json" | nindent 4 }}
{{- end }}
