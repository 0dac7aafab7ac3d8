{{- $_ := include "zk-cluster.foreign" . -}}
{{- $_ := include "zk-cluster.existingClaims" . -}}
{{- $isBitnami := eq .Values.adoptFrom "Bitnami" -}}
{{- $persistence := .Values.persistence -}}
{{- $class := default .Values.global.defaultStorageClass $persistence.storageClass -}}
apiVersion: zkcluster.dev/v1alpha1
kind: ZkCluster
metadata:
  name: {{ include "zk-cluster.name" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "zk-cluster.labels" . | nindent 4 }}
  {{- with .Values.commonAnnotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- if not (kindIs "invalid" .Values.replicaCount) }}
  voters: {{ .Values.replicaCount }}
  {{- end }}
  allowEvenVoters: {{ .Values.allowEvenReplicaCount }}
  {{- if .Values.stopped }}
  stopped: true
  {{- end }}
  {{- if .Values.rebalanceClients }}
  rebalanceClients: true
  {{- end }}
  {{- if eq (toString .Values.rebalanceExempt) "EphemeralOwners" }}
  rebalanceExempt: EphemeralOwners
  {{- end }}
  {{- with .Values.adoptFrom }}
  adoptFrom: {{ . }}
  {{- end }}
  {{- if $isBitnami }}
  {{- if .Values.zooServers }}
  {{- fail "zooServers: only an ensemble that is one StatefulSet can be adopted" }}
  {{- end }}
  {{- if not (kindIs "invalid" .Values.minServerId) }}
  firstId: {{ int .Values.minServerId }}
  {{- end }}
  {{- end }}
  {{- with include "zk-cluster.image" . }}
  image: {{ . | quote }}
  {{- end }}
  imagePullPolicy: {{ .Values.image.pullPolicy }}
  {{- with include "zk-cluster.pullSecrets" . }}
  {{- . | nindent 2 }}
  {{- end }}
  config:
    {{- include "zk-cluster.config" . | trim | nindent 4 }}
  {{- with .Values.maxBufferBytes }}
  maxBufferBytes: {{ . | int }}
  {{- end }}
  logLevel: {{ lower .Values.logLevel }}
  {{- with .Values.commonLabels }}
  labels:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  storage:
    ephemeral: {{ not $persistence.enabled }}
    {{- if $persistence.enabled }}
    {{- if or $persistence.size $class $persistence.restoreFrom }}
    data:
      {{- with $persistence.size }}
      size: {{ . | quote }}
      {{- end }}
      {{- with $class }}
      storageClassName: {{ . | trimAll "-" | quote }}
      {{- end }}
      {{- with $persistence.restoreFrom }}
      restoreFrom: {{ . | quote }}
      {{- end }}
    {{- end }}
    {{- with $persistence.dataLogDir }}
    {{- /* Bitnami's chart ignores the size without dataLogDir. */}}
    {{- if or (ternary $.Values.dataLogDir .size $isBitnami) .existingClaim (eq $.Values.adoptFrom "Pinot") }}
    log:{{ if not (or .size $class .storageClass .restoreFrom) }} {}{{ end }}
      {{- with .size }}
      size: {{ . | quote }}
      {{- end }}
      {{- with default $class .storageClass }}
      storageClassName: {{ . | trimAll "-" | quote }}
      {{- end }}
      {{- with .restoreFrom }}
      restoreFrom: {{ . | quote }}
      {{- end }}
    {{- end }}
    {{- end }}
    {{- with $persistence.annotations }}
    annotations:
      {{- toYaml . | nindent 6 }}
    {{- end }}
    whenDeleted: {{ $persistence.whenDeleted }}
    whenScaled: {{ $persistence.whenScaled }}
    {{- end }}
  {{- with .Values.backup }}
  {{- if .enabled }}
  {{- if not .destination }}
  {{- fail "backup.destination: expected a url or a claimName" }}
  {{- end }}
  backup:
    {{- toYaml (pick . "destination" "schedule" "retention" "intervalSeconds") | nindent 4 }}
    {{- with .takeOver }}
    takeOver: {{ . | quote }}
    {{- end }}
    {{- if kindIs "string" .priorityClassName }}
    priorityClassName: {{ .priorityClassName | quote }}
    {{- end }}
    {{- with .resources }}
    resources:
      {{- toYaml . | nindent 6 }}
    {{- end }}
  {{- end }}
  {{- end }}
  {{- if .Values.restore.enabled }}
  {{- $restore := dict }}
  {{- range $key, $value := omit .Values.restore "enabled" }}
  {{- if $value }}
  {{- $_ := set $restore $key $value }}
  {{- end }}
  {{- end }}
  restore:
    {{- toYaml $restore | nindent 4 }}
  {{- end }}
  {{- if .Values.migrateFrom.servers }}
  migrateFrom:
    {{- range $key, $value := .Values.migrateFrom }}
    {{- if $value }}
    {{ $key }}: {{ toJson $value }}
    {{- end }}
    {{- end }}
  {{- end }}
  {{- if .Values.observers.enabled }}
  observers:
    {{- with .Values.observers }}
    {{- if .autoscaling.enabled }}
    autoscaling:
      minReplicas: {{ .autoscaling.minReplicas }}
      maxReplicas: {{ .autoscaling.maxReplicas }}
      {{- with .autoscaling.targetUtilizationPercent }}
      targetUtilizationPercent: {{ . }}
      {{- end }}
      {{- with .autoscaling.connectionsPerMember }}
      connectionsPerMember: {{ . }}
      {{- end }}
      {{- with .autoscaling.connectionsPerObserver }}
      connectionsPerObserver: {{ . }}
      {{- end }}
      {{- with .autoscaling.scaleUpAfterSeconds }}
      scaleUpAfterSeconds: {{ . }}
      {{- end }}
      {{- with .autoscaling.readLatencyMs }}
      readLatencyMs: {{ . }}
      {{- end }}
      scaleDownAfterSeconds: {{ .autoscaling.scaleDownAfterSeconds }}
    {{- else if not (kindIs "invalid" .replicaCount) }}
    replicas: {{ .replicaCount }}
    {{- end }}
    membership: {{ .membership }}
    maxUnavailable: {{ .maxUnavailable | quote }}
    placement:
      {{- include "zk-cluster.placement" . | nindent 6 }}
    service:
      {{- include "zk-cluster.service" .service | nindent 6 }}
    {{- with .resources }}
    resources:
      {{- toYaml . | nindent 6 }}
    {{- end }}
    {{- if .memberServices.enabled }}
    memberServices:
      {{- include "zk-cluster.memberServices" .memberServices | nindent 6 }}
    {{- end }}
    {{- end }}
  {{- end }}
  resources:
    {{- toYaml .Values.resources | nindent 4 }}
  placement:
    {{- include "zk-cluster.placement" .Values | nindent 4 }}
  clientService:
    {{- include "zk-cluster.service" .Values.service | nindent 4 }}
  {{- if .Values.memberServices.enabled }}
  memberServices:
    {{- include "zk-cluster.memberServices" .Values.memberServices | nindent 4 }}
  {{- end }}
  {{- with include "zk-cluster.ipFamilies" (default dict .Values.headlessService) | trim }}
  headlessService:
    {{- . | nindent 4 }}
  {{- end }}
  {{- with .Values.extraServices }}
  extraServices:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  disruptionBudget: {{ .Values.pdb.create }}
  networkPolicy:
    enabled: {{ .Values.networkPolicy.enabled }}
    clients: {{ ternary "Any" "Labelled" .Values.networkPolicy.allowExternal }}
    {{- if kindIs "slice" .Values.networkPolicy.clientNamespaces }}
    clientNamespaces: {{ toJson .Values.networkPolicy.clientNamespaces }}
    {{- end }}
    {{- with include "zk-cluster.clientsFrom" .Values.networkPolicy }}
    clientsFrom:
      {{- . | nindent 6 }}
    {{- end }}
    {{- with .Values.networkPolicy.mesh }}
    mesh: {{ . }}
    {{- end }}
    {{- with .Values.networkPolicy.adminFrom }}
    adminFrom:
      {{- toYaml . | nindent 6 }}
    {{- end }}
  {{- if and .Values.service.disableBaseClientPort (not .Values.tls.client.enabled) }}
  {{- fail "service.disableBaseClientPort: expected only with tls.client.enabled" }}
  {{- end }}
  {{- $isQuorumChosen := kindIs "bool" .Values.tls.quorum.enabled }}
  {{- if or .Values.tls.client.enabled $isQuorumChosen .Values.tls.quorum.rotatedAt }}
  tls:
    {{- with .Values.tls.client }}
    {{- if .enabled }}
    clients:
      {{- with .existingSecret }}
      secretName: {{ quote . }}
      {{- else }}
      {{- with .dnsNames }}
      dnsNames: {{ toJson . }}
      {{- end }}
      {{- end }}
      clientAuth: {{ include "zk-cluster.clientAuth" $ }}
      plaintext: {{ not $.Values.service.disableBaseClientPort }}
    {{- end }}
    {{- end }}
    {{- with .Values.tls.quorum }}
    {{- if .enabled }}
    {{- if .existingSecret }}
    members:
      secretName: {{ .existingSecret | quote }}
    {{- else if .rotatedAt }}
    members:
      rotatedAt: {{ .rotatedAt | quote }}
    {{- else }}
    members: {}
    {{- end }}
    {{- else if $isQuorumChosen }}
    members:
      enabled: false
    {{- else if .rotatedAt }}
    members:
      rotatedAt: {{ .rotatedAt | quote }}
    {{- end }}
    {{- end }}
  {{- end }}
  {{- with .Values.kerberos }}
  {{- if .enabled }}
  kerberos:
    secretName: {{ required "kerberos.existingSecret: expected the name of a Secret" .existingSecret | quote }}
    krb5Conf: {{ required "kerberos.krb5Conf: expected the text of krb5.conf" .krb5Conf | quote }}
    {{- with .quorumPrincipal }}
    members:
      principal: {{ quote . }}
    {{- end }}
  {{- else if .quorumPrincipal }}
  {{- fail "kerberos.quorumPrincipal: expected only with kerberos.enabled" }}
  {{- end }}
  {{- end }}
  {{- with include "zk-cluster.auth" . | trim }}
  {{- . | nindent 2 }}
  {{- end }}
  {{- with .Values.dashboard }}
  {{- if .enabled }}
  dashboard:
    secretName: {{ required "dashboard.existingSecret: expected the name of a Secret" .existingSecret | quote }}
    writable: {{ .writable }}
    service:
      {{- $ports := dict "nodePorts" (dict "client" .service.nodePort) }}
      {{- include "zk-cluster.service" (merge $ports .service) | nindent 6 }}
  {{- end }}
  {{- end }}
  probes:
    startup:
      {{- include "zk-cluster.probe" .Values.startupProbe | nindent 6 }}
    liveness:
      {{- include "zk-cluster.probe" .Values.livenessProbe | nindent 6 }}
    readiness:
      {{- include "zk-cluster.probe" .Values.readinessProbe | nindent 6 }}
  metrics: {{ .Values.metrics.enabled }}
  pod:
    {{- with .Values.podLabels }}
    labels:
      {{- toYaml . | nindent 6 }}
    {{- end }}
    {{- with .Values.memberLabels }}
    memberLabels:
      {{- toYaml . | nindent 6 }}
    {{- end }}
    {{- with .Values.podAnnotations }}
    annotations:
      {{- toYaml . | nindent 6 }}
    {{- end }}
    {{- with include "zk-cluster.securityContext" . }}
    securityContext:
      {{- . | nindent 6 }}
    {{- end }}
    {{- if or .Values.jvmFlags .Values.extraEnvVars }}
    env:
      {{- with .Values.jvmFlags }}
      - name: JVMFLAGS
        value: {{ . | quote }}
      {{- end }}
      {{- with .Values.extraEnvVars }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
    {{- end }}
    {{- if or .Values.extraEnvVarsCM .Values.extraEnvVarsSecret }}
    envFrom:
      {{- with .Values.extraEnvVarsCM }}
      - configMapRef:
          name: {{ tpl . $ | quote }}
      {{- end }}
      {{- with .Values.extraEnvVarsSecret }}
      - secretRef:
          name: {{ tpl . $ | quote }}
      {{- end }}
    {{- end }}
    {{- if include "zk-cluster.serviceAccount" . }}
    serviceAccountName: {{ include "zk-cluster.serviceAccount" . | quote }}
    {{- else if (.Values.serviceAccount).annotations }}
    serviceAccountAnnotations:
      {{- toYaml .Values.serviceAccount.annotations | nindent 6 }}
    {{- end }}
    {{- if .Values.automountServiceAccountToken }}
    automountServiceAccountToken: true
    {{- end }}
    {{- with .Values.extraVolumes }}
    volumes:
      {{- toYaml . | nindent 6 }}
    {{- end }}
    {{- with .Values.extraVolumeMounts }}
    volumeMounts:
      {{- toYaml . | nindent 6 }}
    {{- end }}
    {{- with .Values.sidecars }}
    sidecars:
      {{- toYaml . | nindent 6 }}
    {{- end }}
    {{- with .Values.initContainers }}
    initContainers:
      {{- toYaml . | nindent 6 }}
    {{- end }}
    terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
  update:
    strategy: {{ ternary "Rolling" "OnDelete" (eq .Values.updateStrategy.type "RollingUpdate") }}
    allowDowngrade: {{ .Values.updateStrategy.allowDowngrade }}
    {{- if not (kindIs "invalid" .Values.updateStrategy.order) }}
    order: {{ .Values.updateStrategy.order | int }}
    {{- end }}
    minReadySeconds: {{ .Values.updateStrategy.minReadySeconds }}
    canarySeconds: {{ .Values.updateStrategy.canarySeconds }}
    progressDeadlineSeconds: {{ .Values.updateStrategy.progressDeadlineSeconds }}
  {{- with .Values.recover }}
  {{- if or .member .token }}
  recover:
    member: {{ required "recover.member: expected the pod of a voter" .member | quote }}
    token: {{ required "recover.token: expected status.recovery.token of the ZkCluster" .token | quote }}
  {{- end }}
  {{- end }}
{{- range .Values.extraDeploy }}
---
{{ tpl (kindIs "string" . | ternary . (toYaml .)) $ }}
{{- end }}
