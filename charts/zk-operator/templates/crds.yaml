{{- if .Values.crds.install }}
{{- range $path, $_ := .Files.Glob "files/crds/*.yaml" }}
{{- $crd := $.Files.Get $path | fromYaml }}
{{- if $.Values.crds.keep }}
{{- $_ := set $crd.metadata "annotations" (dict "helm.sh/resource-policy" "keep") }}
{{- end }}
{{- with $.Values.commonLabels }}
{{- $_ := set $crd.metadata "labels" (merge (default dict $crd.metadata.labels) .) }}
{{- end }}
---
{{ toYaml $crd }}
{{- end }}
{{- end }}
