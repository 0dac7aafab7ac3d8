{{/* The users of auth.client, as a JSON list. */}}
{{- define "zk-cluster.users" -}}
{{- regexSplit "[,; ]+" .Values.auth.client.serverUsers -1 | compact | toJson -}}
{{- end -}}

{{/*
The data of the Secret `<name>-client-auth` or `<name>-quorum-auth`, as JSON. Without passwords in the
values, an existing Secret keeps its data. Empty: there is no such Secret.
*/}}
{{- define "zk-cluster.passwords" -}}
{{- $values := get .root.Values.auth .side -}}
{{- $data := dict -}}
{{- if and $values.enabled (not $values.existingSecret) -}}
{{- $name := printf "%s-%s-auth" (include "zk-cluster.name" .root) .side -}}
{{- $keys := dict
  "client" (dict "server-password" "serverPasswords" "client-password" "clientPassword")
  "quorum" (dict "quorum-learner-password" "learnerPassword") -}}
{{- range $key, $value := get $keys .side -}}
{{- with get $values $value }}{{ $_ := set $data $key (b64enc .) }}{{ end -}}
{{- end -}}
{{- if not $data -}}
{{- $data = dig "data" dict (lookup "v1" "Secret" .root.Release.Namespace $name) -}}
{{- end -}}
{{- end -}}
{{- with $data }}{{ toJson . }}{{ end -}}
{{- end -}}

{{/* The Secret with the passwords of a side. Empty: the operator generates them. */}}
{{- define "zk-cluster.passwordSecret" -}}
{{- with (get .root.Values.auth .side).existingSecret -}}
{{- tpl . $.root -}}
{{- else -}}
{{- if include "zk-cluster.passwords" . }}{{ include "zk-cluster.name" .root }}-{{ .side }}-auth{{ end -}}
{{- end -}}
{{- end -}}

{{/* The name of the ZkUser for a user. A name that Kubernetes refuses is replaced. */}}
{{- define "zk-cluster.userObject" -}}
{{- include "zk-cluster.name" .root }}-user-
{{- if regexMatch "^[a-z0-9]([-a-z0-9]{0,15}[a-z0-9])?$" .user -}}
{{- .user -}}
{{- else -}}
{{- regexReplaceAll "[^a-z0-9]" (lower .user) "" | trunc 10 }}-{{ sha256sum .user | trunc 6 -}}
{{- end -}}
{{- end -}}

{{/* The fields auth and tenants of the ZkCluster. */}}
{{- define "zk-cluster.auth" -}}
{{- $client := .Values.auth.client -}}
{{- $quorum := .Values.auth.quorum -}}
{{- if and $client.required (not $client.enabled) -}}
{{- fail "auth.client.required: expected only with auth.client.enabled" -}}
{{- end -}}
{{- if or $client.enabled $quorum.enabled }}
auth:
  required: {{ $client.required }}
  closeRoot: {{ and $client.enabled (not (empty $client.closeRoot)) }}
  {{- if and $client.enabled $client.closeRoot }}
  rootUsers: {{ include "zk-cluster.users" . }}
  {{- /* Not closeRoot: false, which would open a root that an earlier version has closed. */}}
  {{- if and .Values.adoptFrom (kindIs "string" $client.closeRoot) }}
  keepExistingAcls: true
  {{- end }}
  {{- end }}
  {{- if $quorum.enabled }}
  members:
    username: {{ default "member" $quorum.learnerUser | quote }}
    {{- with include "zk-cluster.passwordSecret" (dict "root" . "side" "quorum") }}
    password:
      secretName: {{ quote . }}
      key: quorum-learner-password
    {{- end }}
  {{- end }}
{{- end }}
{{- with .Values.tenants }}
tenants:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}
