apiVersion: v1
kind: Pod
metadata:
  name: {{ include "zk-operator.name" . }}-test
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/instance: {{ .Release.Name }}
    app.kubernetes.io/component: test
    {{- with omit (default dict .Values.commonLabels) "app.kubernetes.io/name" "app.kubernetes.io/instance" "app.kubernetes.io/component" }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  securityContext:
    {{- include "zk-operator.podSecurityContext" . | nindent 4 }}
  {{- with include "zk-operator.pullSecrets" . }}
  {{- . | nindent 2 }}
  {{- end }}
  containers:
    - name: test
      image: {{ include "zk-operator.image" (dict "image" .Values.image "version" .Chart.AppVersion) | quote }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      # The image has Node.js and no shell.
      command: [node, -e]
      args:
        - |
          fetch('http://{{ include "zk-operator.name" . }}:8080/metrics')
            .then(answer => answer.text())
            .then(text => process.exit(/^zkcluster_operator_queue_depth /m.test(text) ? 0 : 1))
            .catch(error => { console.error(error); process.exit(1) })
      securityContext:
        {{- toYaml .Values.containerSecurityContext | nindent 8 }}
