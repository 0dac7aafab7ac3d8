{{- /* Then the Service for clients has only the port for TLS. */ -}}
{{- $isTlsOnly := and .Values.tls.client.enabled .Values.service.disableBaseClientPort -}}
{{- $hasPair := and $isTlsOnly (has (include "zk-cluster.clientAuth" .) (list "need" "auto")) -}}
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "zk-cluster.name" . }}-test
  namespace: {{ .Release.Namespace }}
  labels:
    app.kubernetes.io/instance: {{ .Release.Name }}
    app.kubernetes.io/component: test
    zkcluster.dev/client: {{ include "zk-cluster.name" . }}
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
    runAsNonRoot: true
    {{- if not (include "zk-cluster.isOpenShift" .) }}
    runAsUser: 1000
    {{- end }}
    seccompProfile:
      type: RuntimeDefault
  {{- with include "zk-cluster.pullSecrets" . }}
  {{- . | nindent 2 }}
  {{- end }}
  containers:
    - name: test
      image: {{ coalesce .Values.test.image (include "zk-cluster.image" .) (printf "zkcluster-node:%s" .Chart.AppVersion) | quote }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      # The image has Node.js and no shell: srvr, until a member of a quorum answers.
      command: [node, -e]
      args:
        - |
          {{- if $isTlsOnly }}
          const net = require('node:tls')
          const to = { port: 2281, rejectUnauthorized: false }
          {{- else }}
          const net = require('node:net')
          const to = { port: 2181 }
          {{- end }}
          {{- if $hasPair }}
          const { readFileSync } = require('node:fs')
          to.key = readFileSync('/tls/tls.key')
          to.cert = readFileSync('/tls/tls.crt')
          {{- end }}
          const end = Date.now() + 120000
          function ask() {
            let text = ''
            const socket = net.connect({ ...to, host: '{{ include "zk-cluster.name" . }}' })
            socket.setTimeout(3000, () => socket.destroy())
            socket.on('connect', () => socket.write('srvr'))
            socket.on('data', chunk => { text += chunk })
            socket.on('error', () => {})
            socket.on('close', () => {
              const mode = /^Mode: (leader|follower|observer)$/m.exec(text)
              if (mode !== null) { console.log(mode[0]); process.exit(0) }
              if (Date.now() > end) { console.error('no member serves', text); process.exit(1) }
              setTimeout(ask, 1000)
            })
          }
          ask()
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities:
          drop: [ALL]
      {{- if $hasPair }}
      volumeMounts:
        - name: tls
          mountPath: /tls
          readOnly: true
  volumes:
    - name: tls
      secret:
        secretName: {{ .Values.tls.client.existingSecret | default (printf "%s-managed-client-tls" (include "zk-cluster.name" .)) | quote }}
      {{- end }}
