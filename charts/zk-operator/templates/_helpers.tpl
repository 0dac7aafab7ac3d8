{{- define "zk-operator.name" -}}
{{- default .Release.Name .Values.fullnameOverride | trunc 50 | trimSuffix "-" -}}
{{- end -}}

{{/* Name for objects without a namespace: several namespaces can have a release with the same name. */}}
{{- define "zk-operator.clusterWide" -}}
{{- printf "%s-%s" .Release.Namespace (include "zk-operator.name" .) -}}
{{- end -}}

{{- define "zk-operator.serviceAccount" -}}
{{- default (include "zk-operator.name" .) .Values.serviceAccount.name -}}
{{- end -}}

{{/*
Names of the operator's pods, as a regular expression: the Deployment's, a hash, five letters. Kubernetes
cuts what stands before the letters at 58 characters: behind a long name their dash may be gone.
*/}}
{{- define "zk-operator.pods" -}}
{{- $name := include "zk-operator.name" . -}}
{{- $name }}-[^-]+{{ ternary "(-[^-]+)?" "-[^-]+" (gt (len $name) 46) -}}
{{- end -}}

{{/* The Lease of this release. Each release in a namespace has its own. */}}
{{- define "zk-operator.lease" -}}
{{- $name := include "zk-operator.name" . -}}
{{- if eq $name "zk-operator" -}}
zkcluster-operator
{{- else -}}
zkcluster-operator-{{ $name }}
{{- end -}}
{{- end -}}

{{- define "zk-operator.selector" -}}
app.kubernetes.io/name: zkcluster-operator
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end -}}

{{- define "zk-operator.labels" -}}
{{- include "zk-operator.labelsWith" (list . dict) -}}
{{- end -}}

{{/* Takes the root context and more labels. Merging them avoids duplicate keys, which Flux rejects. */}}
{{- define "zk-operator.labelsWith" -}}
{{- $root := first . -}}
{{- $labels := dict "app.kubernetes.io/version" $root.Chart.AppVersion "app.kubernetes.io/managed-by" $root.Release.Service -}}
{{- $_ := set $labels "helm.sh/chart" (printf "%s-%s" $root.Chart.Name $root.Chart.Version) -}}
{{- $selector := include "zk-operator.selector" $root | fromYaml -}}
{{- toYaml (mergeOverwrite $labels (default dict $root.Values.commonLabels) $selector (default dict (last .))) -}}
{{- end -}}

{{/* OpenShift assigns the users of pods, and refuses pods that set another. */}}
{{- define "zk-operator.podSecurityContext" -}}
{{- $isOpenShift := or .Values.detectOpenShift (.Capabilities.APIVersions.Has "security.openshift.io/v1") -}}
{{- $context := .Values.podSecurityContext -}}
{{- toYaml (ternary (omit $context "runAsUser" "runAsGroup") $context $isOpenShift) -}}
{{- end -}}

{{/* An image from repository, tag and digest. */}}
{{- define "zk-operator.image" -}}
{{- if .image.digest -}}
{{ .image.repository }}@{{ .image.digest }}
{{- else -}}
{{ .image.repository }}:{{ default .version .image.tag }}
{{- end -}}
{{- end -}}

{{/* Image pull secrets, as names or as Kubernetes objects. */}}
{{- define "zk-operator.pullSecrets" -}}
{{- with .Values.image.pullSecrets -}}
imagePullSecrets:
{{- range . }}
  - name: {{ if kindIs "map" . }}{{ .name | quote }}{{ else }}{{ . | quote }}{{ end }}
{{- end }}
{{- end -}}
{{- end -}}
