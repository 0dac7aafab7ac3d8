apiVersion: v1
kind: ServiceAccount
metadata:
  name: zk
  namespace: apps
  labels:
    app.kubernetes.io/name: zookeeper
    app.kubernetes.io/instance: zk
    app.kubernetes.io/managed-by: zkcluster-operator
    zkcluster.dev/cluster: zk
  annotations:
    zkcluster.dev/applied: wzjiy277rl
  ownerReferences:
    - apiVersion: zkcluster.dev/v1alpha1
      kind: ZkCluster
      name: zk
      uid: cluster-uid
      controller: true
      blockOwnerDeletion: true
automountServiceAccountToken: false
---
apiVersion: v1
kind: Service
metadata:
  name: zk-headless
  namespace: apps
  labels:
    app.kubernetes.io/name: zookeeper
    app.kubernetes.io/instance: zk
    app.kubernetes.io/managed-by: zkcluster-operator
    zkcluster.dev/cluster: zk
  annotations:
    zkcluster.dev/applied: 8pyqw5o4p1
  ownerReferences:
    - apiVersion: zkcluster.dev/v1alpha1
      kind: ZkCluster
      name: zk
      uid: cluster-uid
      controller: true
      blockOwnerDeletion: true
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    zkcluster.dev/cluster: zk
  ports:
    - name: client
      port: 2181
      targetPort: client
      protocol: TCP
    - name: quorum
      port: 2888
      targetPort: quorum
      protocol: TCP
    - name: election
      port: 3888
      targetPort: election
      protocol: TCP
    - name: admin
      port: 8080
      targetPort: admin
      protocol: TCP
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: zk-config-x48aobr4hl
  namespace: apps
  labels:
    app.kubernetes.io/name: zookeeper
    app.kubernetes.io/instance: zk
    app.kubernetes.io/managed-by: zkcluster-operator
    zkcluster.dev/cluster: zk
  annotations:
    zkcluster.dev/applied: 4gfs4db08t
  ownerReferences:
    - apiVersion: zkcluster.dev/v1alpha1
      kind: ZkCluster
      name: zk
      uid: cluster-uid
      controller: true
      blockOwnerDeletion: true
immutable: true
data:
  zoo.cfg: |
    admin.serverPort=8080
    autopurge.purgeInterval=1
    autopurge.snapRetainCount=3
    dataDir=/data
    db.autocreate=false
    electionPortBindRetry=0
    initLimit=10
    quorumListenOnAllIPs=true
    reconfigEnabled=true
    standaloneEnabled=false
    syncLimit=5
    tickTime=2000
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: zk-ensemble
  namespace: apps
  labels:
    app.kubernetes.io/name: zookeeper
    app.kubernetes.io/instance: zk
    app.kubernetes.io/managed-by: zkcluster-operator
    zkcluster.dev/cluster: zk
  annotations:
    zkcluster.dev/applied: wzt70psvip
  ownerReferences:
    - apiVersion: zkcluster.dev/v1alpha1
      kind: ZkCluster
      name: zk
      uid: cluster-uid
      controller: true
      blockOwnerDeletion: true
data:
  members: |
    server.1=zk-0.zk-headless.apps.svc.cluster.local:2888:3888:participant;0.0.0.0:2181
  first-start-until: |
    1795000000
  first-start-of: |
    cluster-uid
  wipe: ""
  restored: ""
  settings: |
    4lw.commands.whitelist=srvr,ruok,isro,mntr,conf,stat,wchs,dirs
    logLevel=info
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: zk
  namespace: apps
  labels:
    app.kubernetes.io/name: zookeeper
    app.kubernetes.io/instance: zk
    app.kubernetes.io/managed-by: zkcluster-operator
    zkcluster.dev/cluster: zk
    zkcluster.dev/role: voter
  annotations:
    zkcluster.dev/applied: c1rp6wgtyt
  ownerReferences:
    - apiVersion: zkcluster.dev/v1alpha1
      kind: ZkCluster
      name: zk
      uid: cluster-uid
      controller: true
      blockOwnerDeletion: true
spec:
  podManagementPolicy: Parallel
  updateStrategy:
    type: OnDelete
  revisionHistoryLimit: 5
  replicas: 1
  serviceName: zk-headless
  minReadySeconds: 5
  selector:
    matchLabels:
      zkcluster.dev/cluster: zk
      zkcluster.dev/role: voter
  template:
    metadata:
      labels:
        app.kubernetes.io/name: zookeeper
        app.kubernetes.io/instance: zk
        app.kubernetes.io/managed-by: zkcluster-operator
        zkcluster.dev/cluster: zk
        zkcluster.dev/serves: cluster
        zkcluster.dev/role: voter
      annotations:
        zkcluster.dev/credentials: secret-uid
    spec:
      serviceAccountName: zk
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                labelSelector:
                  matchLabels:
                    zkcluster.dev/cluster: zk
                    zkcluster.dev/role: voter
                topologyKey: kubernetes.io/hostname
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              zkcluster.dev/cluster: zk
              zkcluster.dev/role: voter
      containers:
        - name: zookeeper
          image: zkcluster-node:test
          imagePullPolicy: IfNotPresent
          args:
            - --pod
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: ZK_POD_FIRST_ID
              value: "1"
            - name: ZK_POD_ROLE
              value: voter
            - name: ZK_POD_PINNED
              value: "false"
            - name: ZK_POD_EPHEMERAL
              value: "true"
            - name: ZK_POD_DOMAIN
              value: zk-headless.apps.svc.cluster.local
            - name: SERVER_JVMFLAGS
              valueFrom:
                secretKeyRef:
                  name: zk-operator
                  key: server-jvmflags
          ports:
            - name: client
              containerPort: 2181
              protocol: TCP
            - name: quorum
              containerPort: 2888
              protocol: TCP
            - name: election
              containerPort: 3888
              protocol: TCP
            - name: admin
              containerPort: 8080
              protocol: TCP
          resources:
            requests:
              cpu: 100m
              memory: 256Mi
            limits:
              memory: 1Gi
          startupProbe:
            httpGet:
              path: /live
              port: admin
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 900
          livenessProbe:
            httpGet:
              path: /live
              port: admin
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /ready
              port: admin
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 2
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
          volumeMounts:
            - name: data
              mountPath: /data
            - name: config
              mountPath: /etc/zkcluster/config
              readOnly: true
            - name: ensemble
              mountPath: /etc/zkcluster/ensemble
              readOnly: true
      volumes:
        - name: data
          emptyDir: {}
        - name: config
          configMap:
            name: zk-config-x48aobr4hl
        - name: ensemble
          configMap:
            name: zk-ensemble
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
---
apiVersion: v1
kind: Service
metadata:
  name: zk
  namespace: apps
  labels:
    app.kubernetes.io/name: zookeeper
    app.kubernetes.io/instance: zk
    app.kubernetes.io/managed-by: zkcluster-operator
    zkcluster.dev/cluster: zk
  annotations:
    zkcluster.dev/applied: xcgk43zmpr
  ownerReferences:
    - apiVersion: zkcluster.dev/v1alpha1
      kind: ZkCluster
      name: zk
      uid: cluster-uid
      controller: true
      blockOwnerDeletion: true
spec:
  type: ClusterIP
  selector:
    zkcluster.dev/cluster: zk
    zkcluster.dev/serves: cluster
  ports:
    - name: client
      port: 2181
      targetPort: client
      protocol: TCP
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: zk-discovery
  namespace: apps
  labels:
    app.kubernetes.io/name: zookeeper
    app.kubernetes.io/instance: zk
    app.kubernetes.io/managed-by: zkcluster-operator
    zkcluster.dev/cluster: zk
  annotations:
    zkcluster.dev/applied: uf2i9mp3iu
  ownerReferences:
    - apiVersion: zkcluster.dev/v1alpha1
      kind: ZkCluster
      name: zk
      uid: cluster-uid
      controller: true
      blockOwnerDeletion: true
data:
  ZOOKEEPER: zk.apps.svc.cluster.local:2181
  ZOOKEEPER_HOSTS: zk.apps.svc.cluster.local:2181
  ZOOKEEPER_CLIENT_PORT: "2181"
  ZOOKEEPER_CHROOT: /
  ZOOKEEPER_SERVERS: zk-0.zk-headless.apps.svc.cluster.local:2181
