apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "zk-operator.name" . }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "zk-operator.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicaCount }}
  selector:
    matchLabels:
      {{- include "zk-operator.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "zk-operator.labelsWith" (list $ .Values.podLabels) | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ include "zk-operator.serviceAccount" . }}
      securityContext:
        {{- include "zk-operator.podSecurityContext" . | nindent 8 }}
      {{- with include "zk-operator.pullSecrets" . }}
      {{- . | nindent 6 }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ . | quote }}
      {{- end }}
      containers:
        - name: operator
          image: {{ include "zk-operator.image" (dict "image" .Values.image "version" .Chart.AppVersion) | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: ZKCLUSTER_LEASE
              value: {{ include "zk-operator.lease" . | quote }}
            {{- with .Values.commonLabels }}
            {{- $pairs := list }}
            {{- range $key, $value := . }}
            {{- $pairs = append $pairs (printf "%s=%v" $key $value) }}
            {{- end }}
            - name: ZKCLUSTER_LEASE_LABELS
              value: {{ join "," $pairs | quote }}
            {{- end }}
            - name: ZKCLUSTER_NODE_IMAGE
              value: {{ include "zk-operator.image" (dict "image" .Values.nodeImage "version" .Chart.AppVersion) | quote }}
            - name: ZKCLUSTER_MAX_UPGRADES
              value: {{ .Values.maxConcurrentUpgrades | quote }}
            {{- with .Values.watchNamespaces }}
            - name: ZKCLUSTER_NAMESPACES
              value: {{ join "," . | quote }}
            {{- end }}
            {{- if .Values.watchSecrets }}
            - name: ZKCLUSTER_WATCHES_SECRETS
              value: "true"
            {{- end }}
            - name: ZKCLUSTER_CLUSTER_DOMAIN
              value: {{ .Values.clusterDomain | quote }}
            # OpenShift assigns the users of pods.
            - name: ZKCLUSTER_GIVES_USERS
              value: {{ if .Values.detectOpenShift }}auto{{ else }}{{ .Capabilities.APIVersions.Has "security.openshift.io/v1" | quote }}{{ end }}
            - name: ZKCLUSTER_GUARDS_PODS
              value: {{ .Values.guardPods | quote }}
            - name: ZKCLUSTER_RATE
              value: {{ .Values.reconcilesPerSecond | quote }}
            - name: LOG_LEVEL
              value: {{ .Values.logLevel | lower | quote }}
          ports:
            - name: metrics
              containerPort: 8080
            - name: health
              containerPort: 8081
          startupProbe:
            httpGet:
              path: /healthz
              port: health
            {{- .Values.startupProbe | toYaml | nindent 12 }}
          livenessProbe:
            httpGet:
              path: /healthz
              port: health
            {{- .Values.livenessProbe | toYaml | nindent 12 }}
          readinessProbe:
            httpGet:
              path: /readyz
              port: health
            {{- .Values.readinessProbe | toYaml | nindent 12 }}
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            {{- toYaml .Values.containerSecurityContext | nindent 12 }}
      {{- with .Values.nodeSelector }}
      nodeSelector:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- $areSeveral := gt (int .Values.replicaCount) 1 }}
      {{- if .Values.affinity }}
      affinity:
        {{- toYaml .Values.affinity | nindent 8 }}
      {{- else if $areSeveral }}
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                {{- /*
                If the old pods counted too, an upgrade could put all new ones on one node. The labels tell
                versions apart. matchLabelKeys covers other changes too, but older API servers drop it.
                */}}
                {{- if semverCompare ">=1.31.0-0" .Capabilities.KubeVersion.Version }}
                matchLabelKeys: [pod-template-hash]
                {{- end }}
                labelSelector:
                  matchLabels:
                    {{- include "zk-operator.labelsWith" (list $ .Values.podLabels) | nindent 20 }}
      {{- end }}
      {{- if .Values.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- toYaml .Values.topologySpreadConstraints | nindent 8 }}
      {{- else if $areSeveral }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels:
              {{- include "zk-operator.selector" . | nindent 14 }}
      {{- end }}
