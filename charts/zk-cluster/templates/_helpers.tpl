{{/* Names as in other charts: <release>-zookeeper, or the release name if it contains `zookeeper`. */}}
{{- define "zk-cluster.name" -}}
{{- if .Values.fullnameOverride -}}
{{- .Values.fullnameOverride -}}
{{- else -}}
{{- $name := default "zookeeper" .Values.nameOverride -}}
{{- if contains $name .Release.Name -}}
{{- .Release.Name | trunc 40 | trimSuffix "-" -}}
{{- else -}}
{{- printf "%s-%s" .Release.Name $name | trunc 40 | trimSuffix "-" -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- define "zk-cluster.labels" -}}
{{- include "zk-cluster.labelsWith" (list . dict) -}}
{{- end -}}

{{/* Takes the root context and more labels. Merging them avoids duplicate keys, which Flux rejects. */}}
{{- define "zk-cluster.labelsWith" -}}
{{- $root := first . -}}
{{- $labels := dict "app.kubernetes.io/name" "zookeeper" "app.kubernetes.io/instance" $root.Release.Name -}}
{{- $_ := set $labels "app.kubernetes.io/managed-by" $root.Release.Service -}}
{{- $_ := set $labels "helm.sh/chart" (printf "%s-%s" $root.Chart.Name $root.Chart.Version) -}}
{{- toYaml (mergeOverwrite $labels (default dict $root.Values.commonLabels) (default dict (last .))) -}}
{{- end -}}

{{/*
One line for each value that has no counterpart here. Values that would be dangerous to ignore end the
rendering with an error.
*/}}
{{- define "zk-cluster.foreign" -}}
{{- range $entry := .Files.Get "files/foreign-values.yaml" | fromYamlArray -}}
{{- range $name := .names -}}
{{- $value := $.Values -}}
{{- range splitList "." $name -}}
{{- if kindIs "map" $value -}}{{- $value = get $value . -}}{{- else -}}{{- $value = "" -}}{{- end -}}
{{- end -}}
{{- $given := toJson $value -}}
{{- $isSame := and (hasKey $entry "here") (eq $given (toJson $entry.here)) -}}
{{- $isUsed := and $entry.adopted (eq $.Values.adoptFrom "Bitnami") -}}
{{- if not (or $isSame $isUsed (has $given (list "null" "\"\"" "{}" "[]"))) -}}
{{- if $entry.refused -}}
{{- $valid := ternary (printf "; expected %s" (toJson $entry.here)) "" (hasKey $entry "here") -}}
{{- fail (printf "%s: %s%s" $name $entry.why $valid) -}}
{{- end }}
* {{ $name }}: {{ $entry.why }}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/*
A StatefulSet finds its claims by their names. With adoptFrom, the operator also refuses to start without them.
Otherwise it would begin a new ensemble, so the chart checks that they exist, if Helm has a connection.
*/}}
{{- define "zk-cluster.existingClaims" -}}
{{- $log := default "log" (get (dict "Bitnami" "data-log" "Pinot" "datalog") .Values.adoptFrom) -}}
{{- range $volume, $values := dict "data" .Values.persistence $log .Values.persistence.dataLogDir -}}
{{- with get (default dict $values) "existingClaim" -}}
{{- $key := ternary "persistence.existingClaim" "persistence.dataLogDir.existingClaim" (eq $volume "data") -}}
{{- $name := printf "%s-%s-0" $volume (include "zk-cluster.name" $) -}}
{{- $namespace := $.Release.Namespace -}}
{{- if ne (tpl . $) $name -}}
{{- fail (printf "%s: expected %s, because voters find their claims by name. Rename the claim: docs/migrate/volumes.md#claims-with-other-names" $key $name) -}}
{{- else if and $.Release.IsInstall (not $.Values.adoptFrom) -}}
{{- $claim := lookup "v1" "PersistentVolumeClaim" $namespace $name -}}
{{- if $claim -}}
{{- if not (dig "metadata" "labels" "zkcluster.dev/cluster" "" $claim) -}}
{{- fail (printf "%s: only claims with the cluster's label are used: kubectl -n %s label pvc %s zkcluster.dev/cluster=%s" $key $namespace $name (include "zk-cluster.name" $)) -}}
{{- end -}}
{{- else if lookup "v1" "PersistentVolumeClaim" $namespace "" -}}
{{- /* Even an empty list shows that there is a connection. */ -}}
{{- fail (printf "%s: there is no claim %s in the namespace %s" $key $name $namespace) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Empty: the operator creates the ServiceAccount, with the name of the cluster. */}}
{{- define "zk-cluster.serviceAccount" -}}
{{- with .Values.serviceAccount -}}
{{- $name := default "" .name -}}
{{- if not (and .create (eq $name (include "zk-cluster.name" $))) }}{{ $name }}{{ end -}}
{{- end -}}
{{- end -}}

{{/* Empty: the image of the operator's chart. */}}
{{- define "zk-cluster.image" -}}
{{- with .Values.image -}}
{{- $registry := default .registry $.Values.global.imageRegistry -}}
{{- if contains "bitnami" .repository -}}
{{- fail "image.repository: members need an image of zkcluster; leave `image` out for the image of the operator's chart" -}}
{{- end -}}
{{- if or $registry .repository .tag .digest -}}
{{- if $registry }}{{ $registry }}/{{ end }}{{ default "zkcluster-node" .repository }}
{{- if .digest }}@{{ .digest }}{{ else }}:{{ default $.Chart.AppVersion .tag }}{{ end -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{/* Image pull secrets, as names or as Kubernetes objects. */}}
{{- define "zk-cluster.pullSecrets" -}}
{{- with concat .Values.global.imagePullSecrets .Values.image.pullSecrets -}}
imagePullSecrets:
{{- range . }}
  - name: {{ if kindIs "map" . }}{{ .name | quote }}{{ else }}{{ . | quote }}{{ end }}
{{- end }}
{{- end -}}
{{- end -}}

{{/* Keys of zoo.cfg with their own values, then those of config. */}}
{{- define "zk-cluster.config" -}}
{{- $known := dict
  "tickTime" .Values.tickTime
  "initLimit" .Values.initLimit
  "syncLimit" .Values.syncLimit
  "maxClientCnxns" .Values.maxClientCnxns
  "maxSessionTimeout" .Values.maxSessionTimeout
  "snapCount" .Values.snapCount
  "preAllocSize" .Values.preAllocSize
  "autopurge.snapRetainCount" .Values.autopurge.snapRetainCount
  "autopurge.purgeInterval" .Values.autopurge.purgeInterval -}}
{{- if .Values.fourlwCommandsWhitelist -}}
{{- $_ := set $known "4lw.commands.whitelist" (.Values.fourlwCommandsWhitelist | replace " " "") -}}
{{- end -}}
{{- /* Not by merge: it takes 0 and false for nothing. */ -}}
{{- range $key, $value := .Values.config }}{{- $_ := set $known $key $value }}{{- end -}}
{{- range $key, $value := $known }}
{{- /* Numbers are floats here, and large ones would get an exponent. */ -}}
{{- $isWhole := and (kindIs "float64" $value) (eq (toString $value) (toString (floor $value))) }}
{{ $key }}: {{ ternary (printf "%.0f" (float64 $value)) (toString $value) $isWhole | quote }}
{{- end -}}
{{- end -}}

{{/* Not empty: OpenShift assigns the users of pods, and refuses pods that set another. */}}
{{- define "zk-cluster.isOpenShift" -}}
{{- $adapt := dig "compatibility" "openshift" "adaptSecurityContext" "auto" .Values.global -}}
{{- $isThere := .Capabilities.APIVersions.Has "security.openshift.io/v1" -}}
{{- if or (eq $adapt "force") (and (eq $adapt "auto") $isThere) -}}yes{{- end -}}
{{- end -}}

{{/* Missing fields keep their defaults; null removes a default. */}}
{{- define "zk-cluster.securityContext" -}}
{{- $own := omit .Values.podSecurityContext "enabled" -}}
{{- if eq .Values.adoptFrom "Bitnami" -}}
{{- /* Its files belong to this user, and not all volumes follow fsGroup. */ -}}
{{- $user := pick (default dict .Values.containerSecurityContext) "runAsUser" "runAsGroup" -}}
{{- range list "runAsUser" "runAsGroup" "fsGroup" -}}
{{- if not (hasKey $own .) -}}{{- $_ := set $own . (default 1001 (get $user .)) -}}{{- end -}}
{{- end -}}
{{- end -}}
{{- if include "zk-cluster.isOpenShift" . -}}
{{- range list "runAsUser" "runAsGroup" "fsGroup" -}}{{- $_ := set $own . nil -}}{{- end -}}
{{- end -}}
{{- with $own }}{{ toYaml . }}{{ end -}}
{{- end -}}

{{/* Where pods may run. */}}
{{- define "zk-cluster.placement" -}}
separateNodes: {{ get (dict "soft" "Preferred" "hard" "Required" "none" "Off") .podAntiAffinityPreset | quote }}
{{- with .nodeSelector }}
nodeSelector:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .tolerations }}
tolerations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .affinity }}
affinity:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .topologySpreadConstraints }}
topologySpreadConstraints:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .priorityClassName }}
priorityClassName: {{ . | quote }}
{{- end }}
{{- end -}}

{{- define "zk-cluster.ipFamilies" -}}
{{- with .ipFamilyPolicy }}
ipFamilyPolicy: {{ . }}
{{- end }}
{{- with .ipFamilies }}
ipFamilies: {{ toJson . }}
{{- end }}
{{- end -}}

{{/* The Service for clients. */}}
{{- define "zk-cluster.service" -}}
type: {{ .type }}
{{- include "zk-cluster.ipFamilies" . }}
{{- with .annotations }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .nodePorts.client }}
nodePort: {{ . }}
{{- end }}
{{- with .loadBalancerSourceRanges }}
loadBalancerSourceRanges:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- if and .externalTrafficPolicy (ne .type "ClusterIP") }}
externalTrafficPolicy: {{ .externalTrafficPolicy }}
{{- end }}
{{- end -}}

{{/* The times of a probe. */}}
{{- define "zk-cluster.probe" -}}
periodSeconds: {{ .periodSeconds }}
timeoutSeconds: {{ .timeoutSeconds }}
failureThreshold: {{ .failureThreshold }}
{{- end -}}

{{/* Additional peers for the client port. */}}
{{- define "zk-cluster.clientsFrom" -}}
{{- $peers := .clientsFrom -}}
{{- if or .ingressNSMatchLabels .ingressNSPodMatchLabels -}}
{{- $peer := dict "namespaceSelector" (dict "matchLabels" .ingressNSMatchLabels) -}}
{{- if .ingressNSPodMatchLabels -}}
{{- $_ := set $peer "podSelector" (dict "matchLabels" .ingressNSPodMatchLabels) -}}
{{- end -}}
{{- $peers = append $peers $peer -}}
{{- end -}}
{{- if $peers }}{{ toYaml $peers }}{{ end -}}
{{- end -}}

{{/* A Service for each member. */}}
{{- define "zk-cluster.memberServices" -}}
type: {{ .type }}
{{- include "zk-cluster.ipFamilies" . }}
{{- with .host }}
host: {{ . | quote }}
{{- end }}
{{- with .annotations }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .firstNodePort }}
firstNodePort: {{ . }}
{{- end }}
{{- with .loadBalancerClass }}
loadBalancerClass: {{ . | quote }}
{{- end }}
{{- with .loadBalancerSourceRanges }}
loadBalancerSourceRanges:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .externalTrafficPolicy }}
externalTrafficPolicy: {{ . }}
{{- end }}
{{- end -}}

{{/* Labels that alerts and the dashboard use. */}}
{{- define "zk-cluster.relabelings" -}}
- sourceLabels: [__meta_kubernetes_pod_label_zkcluster_dev_cluster]
  targetLabel: zk_cluster
- sourceLabels: [__meta_kubernetes_pod_label_zkcluster_dev_role]
  targetLabel: zk_role
- sourceLabels: [__meta_kubernetes_pod_label_zkcluster_dev_pool]
  targetLabel: zk_pool
# The name in older dashboards.
- sourceLabels: [__meta_kubernetes_pod_name]
  targetLabel: pod_name
{{- end -}}

{{/* If the members use the same Secret, a client with a certificate from its CA could join the ensemble. */}}
{{- define "zk-cluster.clientAuth" -}}
{{- with .Values.tls -}}
{{- if .client.auth }}{{ .client.auth }}
{{- else if not .client.existingSecret }}need
{{- else if and .quorum.enabled (eq .client.existingSecret .quorum.existingSecret) }}none
{{- else }}auto
{{- end -}}
{{- end -}}
{{- end -}}
