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
    zkcluster.dev/applied: o6brgrw1lv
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
    - name: secure
      port: 2281
      targetPort: secure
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
    - name: metrics
      port: 7000
      targetPort: metrics
      protocol: TCP
    - name: dashboard
      port: 8090
      targetPort: dashboard
      protocol: TCP
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: zk-config-gaaakh1zez
  namespace: apps
  labels:
    app.kubernetes.io/name: zookeeper
    app.kubernetes.io/instance: zk
    app.kubernetes.io/managed-by: zkcluster-operator
    zkcluster.dev/cluster: zk
  annotations:
    zkcluster.dev/applied: 3cysjqhnck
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
    dashboard.credentials=/etc/zkcluster/dashboard
    dashboard.enabled=true
    dashboard.port=8090
    dashboard.writable=false
    dataDir=/data
    dataLogDir=/datalog
    db.autocreate=false
    electionPortBindRetry=0
    initLimit=10
    maxClientCnxns=300
    metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider
    metricsProvider.httpPort=7000
    observerMasterPort=2191
    quorumListenOnAllIPs=true
    reconfigEnabled=true
    secureClientPort=2281
    ssl.clientAuth=want
    ssl.keyStore.location=/etc/zkcluster/tls-clients
    ssl.keyStore.type=PEM
    ssl.quorum.keyStore.location=/etc/zkcluster/tls-members
    ssl.quorum.keyStore.type=PEM
    ssl.quorum.trustStore.location=/etc/zkcluster/tls-members
    ssl.quorum.trustStore.type=PEM
    ssl.trustStore.location=/etc/zkcluster/tls-clients
    ssl.trustStore.type=PEM
    sslQuorum=true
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
    zkcluster.dev/applied: fslagqa4cp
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
    server.2=zk-1.zk-headless.apps.svc.cluster.local:2888:3888:participant;0.0.0.0:2181
    server.3=zk-2.zk-headless.apps.svc.cluster.local:2888:3888:participant;0.0.0.0:2181
    server.4=zk-3.zk-headless.apps.svc.cluster.local:2888:3888:participant;0.0.0.0:2181
    server.5=zk-4.zk-headless.apps.svc.cluster.local:2888:3888:participant;0.0.0.0:2181
  first-start-until: |
    1795000000
  first-start-of: |
    cluster-uid
  wipe: ""
  restored: ""
  settings: |
    4lw.commands.whitelist=srvr,ruok,isro,mntr,conf,stat,wchs,dirs,cons
    logLevel=debug
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: zk
  namespace: apps
  labels:
    app.kubernetes.io/name: zookeeper
    app.kubernetes.io/instance: zk
    app.kubernetes.io/managed-by: zkcluster-operator
    zkcluster.dev/cluster: zk
  annotations:
    zkcluster.dev/applied: 5oepfc169y
  ownerReferences:
    - apiVersion: zkcluster.dev/v1alpha1
      kind: ZkCluster
      name: zk
      uid: cluster-uid
      controller: true
      blockOwnerDeletion: true
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: IfHealthyBudget
  selector:
    matchLabels:
      zkcluster.dev/cluster: zk
      zkcluster.dev/role: voter
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: zk
  namespace: apps
  labels:
    app.kubernetes.io/name: zookeeper
    app.kubernetes.io/instance: zk
    app.kubernetes.io/managed-by: zkcluster-operator
    zkcluster.dev/cluster: zk
  annotations:
    zkcluster.dev/applied: 6qysn1bs6y
  ownerReferences:
    - apiVersion: zkcluster.dev/v1alpha1
      kind: ZkCluster
      name: zk
      uid: cluster-uid
      controller: true
      blockOwnerDeletion: true
spec:
  podSelector:
    matchLabels:
      zkcluster.dev/cluster: zk
  policyTypes:
    - Ingress
  ingress:
    - from:
        - podSelector:
            matchLabels:
              zkcluster.dev/cluster: zk
      ports:
        - protocol: TCP
          port: 2888
        - protocol: TCP
          port: 3888
        - protocol: TCP
          port: 2191
    - from:
        - podSelector:
            matchLabels:
              zkcluster.dev/cluster: zk
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: zk-system
          podSelector:
            matchLabels:
              app.kubernetes.io/name: zkcluster-operator
      ports:
        - protocol: TCP
          port: 8080
    - from:
        - podSelector:
            matchLabels:
              zkcluster.dev/cluster: zk
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: zk-system
          podSelector:
            matchLabels:
              app.kubernetes.io/name: zkcluster-operator
        - namespaceSelector: {}
          podSelector:
            matchLabels:
              zkcluster.dev/client: zk
      ports:
        - protocol: TCP
          port: 2181
        - protocol: TCP
          port: 2281
    - ports:
        - protocol: TCP
          port: 7000
    - ports:
        - protocol: TCP
          port: 8090
---
apiVersion: v1
kind: Service
metadata:
  name: zk-dashboard
  namespace: apps
  labels:
    app.kubernetes.io/name: zookeeper
    app.kubernetes.io/instance: zk
    app.kubernetes.io/managed-by: zkcluster-operator
    zkcluster.dev/cluster: zk
  annotations:
    c/d: e
    zkcluster.dev/applied: 7ox73l1qnk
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
  publishNotReadyAddresses: true
  ports:
    - name: http
      port: 80
      targetPort: dashboard
      protocol: TCP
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
    zkcluster.dev/applied: r0jh7z7dfc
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
  replicas: 5
  serviceName: zk-headless
  minReadySeconds: 5
  selector:
    matchLabels:
      zkcluster.dev/cluster: zk
      zkcluster.dev/role: voter
  template:
    metadata:
      labels:
        team: a
        app.kubernetes.io/name: zookeeper
        app.kubernetes.io/instance: zk
        app.kubernetes.io/managed-by: zkcluster-operator
        zkcluster.dev/cluster: zk
        zkcluster.dev/serves: cluster
        zkcluster.dev/role: voter
      annotations:
        zkcluster.dev/credentials: secret-uid
        zkcluster.dev/member-tls: required
        zkcluster.dev/client-tls: want
        zkcluster.dev/restarted-at: 2026-11-25T14:00:00Z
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
      imagePullSecrets:
        - name: pull
      nodeSelector:
        disk: ssd
      tolerations:
        - key: dedicated
          operator: Exists
      priorityClassName: high
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - labelSelector:
                matchLabels:
                  zkcluster.dev/cluster: zk
                  zkcluster.dev/role: voter
              topologyKey: kubernetes.io/hostname
      containers:
        - name: zookeeper
          image: example/zk:1.2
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
              value: "false"
            - name: ZK_POD_DOMAIN
              value: zk-headless.apps.svc.cluster.local
            - name: SERVER_JVMFLAGS
              valueFrom:
                secretKeyRef:
                  name: zk-operator
                  key: server-jvmflags
            - name: JVMFLAGS
              value: -Djute.maxbuffer=2097152
          ports:
            - name: client
              containerPort: 2181
              protocol: TCP
            - name: secure
              containerPort: 2281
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
            - name: metrics
              containerPort: 7000
              protocol: TCP
            - name: dashboard
              containerPort: 8090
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
            - name: log
              mountPath: /datalog
            - name: config
              mountPath: /etc/zkcluster/config
              readOnly: true
            - name: ensemble
              mountPath: /etc/zkcluster/ensemble
              readOnly: true
            - name: tls-clients
              mountPath: /etc/zkcluster/tls-clients
              readOnly: true
            - name: tls-members
              mountPath: /etc/zkcluster/tls-members
              readOnly: true
            - name: dashboard
              mountPath: /etc/zkcluster/dashboard
              readOnly: true
      volumes:
        - name: config
          configMap:
            name: zk-config-gaaakh1zez
        - name: ensemble
          configMap:
            name: zk-ensemble
        - name: tls-clients
          secret:
            secretName: zk-server
        - name: tls-members
          secret:
            secretName: zk-members
        - name: dashboard
          secret:
            secretName: zk-page
            optional: true
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Delete
    whenScaled: Retain
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
        labels:
          zkcluster.dev/cluster: zk
          zkcluster.dev/role: voter
      spec:
        accessModes:
          - ReadWriteOnce
        resources:
          requests:
            storage: 20Gi
        storageClassName: fast
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: log
        labels:
          zkcluster.dev/cluster: zk
          zkcluster.dev/role: voter
      spec:
        accessModes:
          - ReadWriteOnce
        resources:
          requests:
            storage: 4Gi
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
    a/b: c
    zkcluster.dev/applied: j77imnl89z
  ownerReferences:
    - apiVersion: zkcluster.dev/v1alpha1
      kind: ZkCluster
      name: zk
      uid: cluster-uid
      controller: true
      blockOwnerDeletion: true
spec:
  type: LoadBalancer
  selector:
    zkcluster.dev/cluster: zk
    zkcluster.dev/serves: cluster
  ports:
    - name: client
      port: 2181
      targetPort: client
      protocol: TCP
    - name: secure
      port: 2281
      targetPort: secure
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
    zkcluster.dev/applied: gnnilu8y7y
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
  ZOOKEEPER_SERVERS: zk-0.zk-headless.apps.svc.cluster.local:2181,zk-1.zk-headless.apps.svc.cluster.local:2181,zk-2.zk-headless.apps.svc.cluster.local:2181,zk-3.zk-headless.apps.svc.cluster.local:2181,zk-4.zk-headless.apps.svc.cluster.local:2181
  ZOOKEEPER_SECURE_HOSTS: zk.apps.svc.cluster.local:2281
  ZOOKEEPER_SECURE_CLIENT_PORT: "2281"
---
apiVersion: zkcluster.dev/v1alpha1
kind: ZkObservers
metadata:
  name: zk
  namespace: apps
  labels:
    app.kubernetes.io/name: zookeeper
    app.kubernetes.io/instance: zk
    app.kubernetes.io/managed-by: zkcluster-operator
    zkcluster.dev/cluster: zk
  annotations:
    zkcluster.dev/applied: njheugy6vj
  ownerReferences:
    - apiVersion: zkcluster.dev/v1alpha1
      kind: ZkCluster
      name: zk
      uid: cluster-uid
      controller: true
      blockOwnerDeletion: true
spec:
  cluster: zk
  replicas: 2
  membership: Pinned
  dedicated: false
  resources:
    requests:
      cpu: 100m
      memory: 256Mi
    limits:
      memory: 1Gi
  placement:
    separateNodes: Preferred
    separateZones: true
  service:
    type: ClusterIP
  maxUnavailable: 34%
---
apiVersion: v1
kind: Service
metadata:
  name: zk-0-external
  namespace: apps
  labels:
    app.kubernetes.io/name: zookeeper
    app.kubernetes.io/instance: zk
    app.kubernetes.io/managed-by: zkcluster-operator
    zkcluster.dev/cluster: zk
  annotations:
    external-dns.alpha.kubernetes.io/hostname: zk-0.zk.example.com
    zkcluster.dev/applied: 9n6g68xlox
  ownerReferences:
    - apiVersion: zkcluster.dev/v1alpha1
      kind: ZkCluster
      name: zk
      uid: cluster-uid
      controller: true
      blockOwnerDeletion: true
spec:
  type: LoadBalancer
  externalTrafficPolicy: Local
  selector:
    zkcluster.dev/cluster: zk
    statefulset.kubernetes.io/pod-name: zk-0
  loadBalancerClass: example.com/lb
  loadBalancerSourceRanges:
    - 10.0.0.0/8
  ports:
    - name: client
      port: 2181
      targetPort: client
      protocol: TCP
    - name: secure
      port: 2281
      targetPort: secure
      protocol: TCP
---
apiVersion: v1
kind: Service
metadata:
  name: zk-observers
  namespace: apps
  labels:
    app.kubernetes.io/name: zookeeper
    app.kubernetes.io/instance: zk
    app.kubernetes.io/managed-by: zkcluster-operator
    zkcluster.dev/cluster: zk
  annotations:
    zkcluster.dev/applied: zsnvym4bhv
  ownerReferences:
    - apiVersion: zkcluster.dev/v1alpha1
      kind: ZkObservers
      name: zk
      uid: zk-uid
      controller: true
      blockOwnerDeletion: true
spec:
  type: ClusterIP
  selector:
    zkcluster.dev/cluster: zk
    zkcluster.dev/role: observer
    zkcluster.dev/pool: zk
  ports:
    - name: client
      port: 2181
      targetPort: client
      protocol: TCP
    - name: secure
      port: 2281
      targetPort: secure
      protocol: TCP
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: zk-observers
  namespace: apps
  labels:
    app.kubernetes.io/name: zookeeper
    app.kubernetes.io/instance: zk
    app.kubernetes.io/managed-by: zkcluster-operator
    zkcluster.dev/cluster: zk
  annotations:
    zkcluster.dev/applied: b5zkyxhkyj
  ownerReferences:
    - apiVersion: zkcluster.dev/v1alpha1
      kind: ZkObservers
      name: zk
      uid: zk-uid
      controller: true
      blockOwnerDeletion: true
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      zkcluster.dev/cluster: zk
      zkcluster.dev/role: observer
      zkcluster.dev/pool: zk
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: zk-observers
  namespace: apps
  labels:
    app.kubernetes.io/name: zookeeper
    app.kubernetes.io/instance: zk
    app.kubernetes.io/managed-by: zkcluster-operator
    zkcluster.dev/cluster: zk
    zkcluster.dev/role: observer
    zkcluster.dev/pool: zk
  annotations:
    zkcluster.dev/first-id: "20"
    zkcluster.dev/applied: cfqmdnks38
  ownerReferences:
    - apiVersion: zkcluster.dev/v1alpha1
      kind: ZkObservers
      name: zk
      uid: zk-uid
      controller: true
      blockOwnerDeletion: true
spec:
  podManagementPolicy: Parallel
  updateStrategy:
    type: OnDelete
  revisionHistoryLimit: 5
  replicas: 2
  serviceName: zk-headless
  minReadySeconds: 5
  selector:
    matchLabels:
      zkcluster.dev/cluster: zk
      zkcluster.dev/role: observer
      zkcluster.dev/pool: zk
  template:
    metadata:
      labels:
        team: a
        app.kubernetes.io/name: zookeeper
        app.kubernetes.io/instance: zk
        app.kubernetes.io/managed-by: zkcluster-operator
        zkcluster.dev/cluster: zk
        zkcluster.dev/serves: cluster
        zkcluster.dev/role: observer
        zkcluster.dev/pool: zk
      annotations:
        zkcluster.dev/credentials: secret-uid
        zkcluster.dev/member-tls: required
        zkcluster.dev/client-tls: want
        zkcluster.dev/restarted-at: 2026-11-25T14:00:00Z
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
      imagePullSecrets:
        - name: pull
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                labelSelector:
                  matchLabels:
                    zkcluster.dev/cluster: zk
                    zkcluster.dev/role: observer
                    zkcluster.dev/pool: zk
                topologyKey: kubernetes.io/hostname
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              zkcluster.dev/cluster: zk
              zkcluster.dev/role: observer
              zkcluster.dev/pool: zk
      containers:
        - name: zookeeper
          image: example/zk:1.2
          imagePullPolicy: IfNotPresent
          args:
            - --pod
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: ZK_POD_FIRST_ID
              value: "20"
            - name: ZK_POD_ROLE
              value: observer
            - name: ZK_POD_PINNED
              value: "true"
            - name: ZK_POD_EPHEMERAL
              value: "true"
            - name: ZK_POD_DOMAIN
              value: zk-headless.apps.svc.cluster.local
            - name: SERVER_JVMFLAGS
              valueFrom:
                secretKeyRef:
                  name: zk-operator
                  key: server-jvmflags
            - name: JVMFLAGS
              value: -Djute.maxbuffer=2097152
          ports:
            - name: client
              containerPort: 2181
              protocol: TCP
            - name: secure
              containerPort: 2281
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
            - name: metrics
              containerPort: 7000
              protocol: TCP
            - name: dashboard
              containerPort: 8090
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
            - name: log
              mountPath: /datalog
            - name: config
              mountPath: /etc/zkcluster/config
              readOnly: true
            - name: ensemble
              mountPath: /etc/zkcluster/ensemble
              readOnly: true
            - name: tls-clients
              mountPath: /etc/zkcluster/tls-clients
              readOnly: true
            - name: tls-members
              mountPath: /etc/zkcluster/tls-members
              readOnly: true
            - name: dashboard
              mountPath: /etc/zkcluster/dashboard
              readOnly: true
      volumes:
        - name: data
          emptyDir: {}
        - name: log
          emptyDir: {}
        - name: config
          configMap:
            name: zk-config-gaaakh1zez
        - name: ensemble
          configMap:
            name: zk-ensemble
        - name: tls-clients
          secret:
            secretName: zk-server
        - name: tls-members
          secret:
            secretName: zk-members
        - name: dashboard
          secret:
            secretName: zk-page
            optional: true
---
apiVersion: v1
kind: Service
metadata:
  name: zk-observers-1-external
  namespace: apps
  labels:
    app.kubernetes.io/name: zookeeper
    app.kubernetes.io/instance: zk
    app.kubernetes.io/managed-by: zkcluster-operator
    zkcluster.dev/cluster: zk
  annotations:
    zkcluster.dev/applied: 3u80ge2ssf
  ownerReferences:
    - apiVersion: zkcluster.dev/v1alpha1
      kind: ZkObservers
      name: zk
      uid: zk-uid
      controller: true
      blockOwnerDeletion: true
spec:
  type: NodePort
  externalTrafficPolicy: Cluster
  selector:
    zkcluster.dev/cluster: zk
    statefulset.kubernetes.io/pod-name: zk-observers-1
  ports:
    - name: client
      port: 2181
      targetPort: client
      protocol: TCP
      nodePort: 31001
    - name: secure
      port: 2281
      targetPort: secure
      protocol: TCP
---
apiVersion: v1
kind: Service
metadata:
  name: far-observers
  namespace: apps
  labels:
    app.kubernetes.io/name: zookeeper
    app.kubernetes.io/instance: zk
    app.kubernetes.io/managed-by: zkcluster-operator
    zkcluster.dev/cluster: zk
  annotations:
    zkcluster.dev/applied: b5bf6yarjf
  ownerReferences:
    - apiVersion: zkcluster.dev/v1alpha1
      kind: ZkObservers
      name: far
      uid: far-uid
      controller: true
      blockOwnerDeletion: true
spec:
  type: ClusterIP
  selector:
    zkcluster.dev/cluster: zk
    zkcluster.dev/role: observer
    zkcluster.dev/pool: far
  ports:
    - name: client
      port: 2181
      targetPort: client
      protocol: TCP
    - name: secure
      port: 2281
      targetPort: secure
      protocol: TCP
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: far-observers
  namespace: apps
  labels:
    app.kubernetes.io/name: zookeeper
    app.kubernetes.io/instance: zk
    app.kubernetes.io/managed-by: zkcluster-operator
    zkcluster.dev/cluster: zk
  annotations:
    zkcluster.dev/applied: qfnpgfujs9
  ownerReferences:
    - apiVersion: zkcluster.dev/v1alpha1
      kind: ZkObservers
      name: far
      uid: far-uid
      controller: true
      blockOwnerDeletion: true
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      zkcluster.dev/cluster: zk
      zkcluster.dev/role: observer
      zkcluster.dev/pool: far
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: far-observers
  namespace: apps
  labels:
    app.kubernetes.io/name: zookeeper
    app.kubernetes.io/instance: zk
    app.kubernetes.io/managed-by: zkcluster-operator
    zkcluster.dev/cluster: zk
    zkcluster.dev/role: observer
    zkcluster.dev/pool: far
  annotations:
    zkcluster.dev/first-id: "40"
    zkcluster.dev/applied: p74c0g2svn
  ownerReferences:
    - apiVersion: zkcluster.dev/v1alpha1
      kind: ZkObservers
      name: far
      uid: far-uid
      controller: true
      blockOwnerDeletion: true
spec:
  podManagementPolicy: Parallel
  updateStrategy:
    type: OnDelete
  revisionHistoryLimit: 5
  replicas: 2
  serviceName: zk-headless
  minReadySeconds: 5
  selector:
    matchLabels:
      zkcluster.dev/cluster: zk
      zkcluster.dev/role: observer
      zkcluster.dev/pool: far
  template:
    metadata:
      labels:
        team: a
        app.kubernetes.io/name: zookeeper
        app.kubernetes.io/instance: zk
        app.kubernetes.io/managed-by: zkcluster-operator
        zkcluster.dev/cluster: zk
        zkcluster.dev/serves: cluster
        zkcluster.dev/role: observer
        zkcluster.dev/pool: far
      annotations:
        zkcluster.dev/credentials: secret-uid
        zkcluster.dev/member-tls: required
        zkcluster.dev/client-tls: want
        zkcluster.dev/restarted-at: 2026-11-25T14:00:00Z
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
      imagePullSecrets:
        - name: pull
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                labelSelector:
                  matchLabels:
                    zkcluster.dev/cluster: zk
                    zkcluster.dev/role: observer
                    zkcluster.dev/pool: far
                topologyKey: kubernetes.io/hostname
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              zkcluster.dev/cluster: zk
              zkcluster.dev/role: observer
              zkcluster.dev/pool: far
      containers:
        - name: zookeeper
          image: example/zk:1.2
          imagePullPolicy: IfNotPresent
          args:
            - --pod
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: ZK_POD_FIRST_ID
              value: "40"
            - name: ZK_POD_ROLE
              value: observer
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
            - name: JVMFLAGS
              value: -Djute.maxbuffer=2097152
          ports:
            - name: client
              containerPort: 2181
              protocol: TCP
            - name: secure
              containerPort: 2281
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
            - name: metrics
              containerPort: 7000
              protocol: TCP
            - name: dashboard
              containerPort: 8090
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
            - name: log
              mountPath: /datalog
            - name: config
              mountPath: /etc/zkcluster/config
              readOnly: true
            - name: ensemble
              mountPath: /etc/zkcluster/ensemble
              readOnly: true
            - name: tls-clients
              mountPath: /etc/zkcluster/tls-clients
              readOnly: true
            - name: tls-members
              mountPath: /etc/zkcluster/tls-members
              readOnly: true
            - name: dashboard
              mountPath: /etc/zkcluster/dashboard
              readOnly: true
      volumes:
        - name: data
          emptyDir: {}
        - name: log
          emptyDir: {}
        - name: config
          configMap:
            name: zk-config-gaaakh1zez
        - name: ensemble
          configMap:
            name: zk-ensemble
        - name: tls-clients
          secret:
            secretName: zk-server
        - name: tls-members
          secret:
            secretName: zk-members
        - name: dashboard
          secret:
            secretName: zk-page
            optional: true
