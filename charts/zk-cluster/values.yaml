global:
  # Registry of the members' image.
  imageRegistry: ""
  # Secrets with credentials for the registry, in addition to `image.pullSecrets`.
  imagePullSecrets: []
  # StorageClass to use if `persistence.storageClass` isn't set.
  defaultStorageClass: ""
  compatibility:
    openshift:
      # Let OpenShift assign the pods' user IDs: auto (only when running on OpenShift), force or disabled.
      adaptSecurityContext: auto

# Replaces `zookeeper` in the default name of the ZkCluster, `<release>-zookeeper`.
nameOverride: ""
# Name of the ZkCluster, and therefore of its Service and pods.
fullnameOverride: ""
# Labels for every object of this chart, and for everything that the operator creates for the ensemble. A change
# restarts the members one at a time.
commonLabels: {}
# Annotations for the ZkCluster.
commonAnnotations: {}
# Additional Kubernetes objects to deploy with the release. They are rendered as templates.
extraDeploy: []

# Number of voting members. Set it to null if you scale with `kubectl scale` (see docs/kubernetes/gitops.md).
replicaCount: 3
# Allow an even number of voters. This is rarely useful, because 4 voters tolerate no more failures than 3.
allowEvenReplicaCount: false
# Stop all pods, but keep the data.
stopped: false
# Spread the clients evenly after a restart or a scale-up. Read docs/operate/rebalance.md before you enable this.
rebalanceClients: false
# Set this to EphemeralOwners if rebalancing must never move sessions that own ephemeral znodes.
rebalanceExempt: None

image:
  # Registry of the members' image. If you set no registry, repository, tag or digest, the operator chooses the image.
  registry: ""
  # Repository of the members' image. Default: zkcluster-node.
  repository: ""
  # Image tag. Default: the chart's appVersion.
  tag: ""
  # Image digest, such as `sha256:…`. It takes precedence over the tag.
  digest: ""
  # When nodes pull the image: IfNotPresent, Always or Never.
  pullPolicy: IfNotPresent
  # Secrets with credentials for the image's registry.
  pullSecrets: []

# Length of a tick in milliseconds. Timeouts between members are counted in ticks.
tickTime: 2000
# Number of ticks that a follower has to connect to the leader and synchronise.
initLimit: 10
# Number of ticks without a response after which the leader and a follower drop their connection.
syncLimit: 5
# Maximum number of connections from one IP address to one member. 0 means no limit.
maxClientCnxns: 60
# Longest session timeout that clients can get, in milliseconds.
maxSessionTimeout: 40000
# Approximate number of transactions between snapshots.
snapCount: 100000
# Size in KiB by which a transaction log file grows.
preAllocSize: 65536
# Additional four-letter words to allow, separated by commas. srvr, ruok, isro, mntr, conf, stat, wchs and dirs are
# always allowed.
fourlwCommandsWhitelist: ""
autopurge:
  # Number of snapshots to keep, together with their transaction logs.
  snapRetainCount: 3
  # Hours between purges of old files. Members also purge after each snapshot. 0 turns purging off.
  purgeInterval: 1
# Any other zoo.cfg settings, for example `config: {maxCnxns: 5000}`.
config: {}
# Log level: trace, debug, info, warn or error.
logLevel: info
# `jute.maxbuffer`, the size limit of a znode, in bytes. Default: 1048575. Pinot needs 4194304.
maxBufferBytes: null
# System properties, such as `-Dzookeeper.extendedTypesEnabled=true`. JVM options such as `-Xmx` have no effect.
jvmFlags: ""

persistence:
  # Store the data on PVCs. If false, the data is lost with the pods.
  enabled: true
  # StorageClass of the PVCs, or `-` for volumes without a class. If you change it, the voters move to new PVCs.
  storageClass: ""
  # Size of each voter's data volume. Default: the current size, or 8Gi in a new ensemble.
  size: ""
  # Annotations for all PVCs.
  annotations: {}
  # Name of a VolumeSnapshot to start a new ensemble from.
  restoreFrom: ""
  # An existing PVC for the first voter. Its name must be `data-<full name>-0`.
  existingClaim: ""
  dataLogDir:
    # An existing PVC with the first voter's transaction logs.
    existingClaim: ""
    # If set, transaction logs get a separate volume of this size. It can't be added or removed later.
    size: ""
    # StorageClass of the log volumes. Default: the same as for the data volumes.
    storageClass: ""
    # Name of the log volume's VolumeSnapshot. Set it together with `persistence.restoreFrom`.
    restoreFrom: ""
  # Whether to Retain or Delete the PVCs when the release is uninstalled.
  whenDeleted: Retain
  # Whether to Retain or Delete the PVCs of a removed voter.
  whenScaled: Retain

# Take over the PVCs of an Apache ZooKeeper ensemble with the same full name (see docs/migrate/volumes.md). Set it to
# Bitnami, Pinot or Pravega, and don't remove it afterwards. With Bitnami, the chart also honours `minServerId` and
# `dataLogDir`, and the members run with the user ID of Bitnami's image.
adoptFrom: ""

backup:
  # Make continuous backups, from which you can restore any point in time.
  enabled: false
  # Where to store the backups, with the fields of `spec.backup.destination`, such as `url` and `secretName`, or
  # `claimName`.
  destination: {}
  # Schedule for full backups, as a cron expression with five fields, in UTC.
  schedule: "0 0 * * *"
  # How far back you can restore, such as 12h or 30d.
  retention: 7d
  # Seconds between uploads of new transactions.
  intervalSeconds: 5
  # The timeline that the status names, if the destination holds other backups that this ensemble should take over.
  takeOver: ""
  # Resource requests and limits of the backup pod. Default: the same as for a voter, with a CPU request of at most
  # 100m.
  resources: {}
  # PriorityClass of the backup pod, or an empty string for none. Default: the same as for the voters.
  priorityClassName: null

restore:
  # Start a new ensemble from a backup. This has no effect on an existing ensemble.
  enabled: false
  # Location of the backups. Default: `backup.destination`, in which case the ensemble starts empty if there is no
  # backup yet.
  source: {}
  # The time or zxid to restore. Default: the latest state.
  at: ""
  # Restore the state just before the transaction with this zxid.
  before: ""
  # The timeline to restore from. You need it only if the restore asks you to choose one.
  timeline: ""
  # Restore a single snapshot file instead of a continuous backup. The name is relative to `source`.
  snapshot: ""
  # Restore as much of a damaged backup as can be read. Set it only if the restore fails and you have no better copy.
  acceptDamage: false

migrateFrom:
  # Connect string of a running ensemble to migrate into this release (see docs/migrate/live.md).
  servers: ""
  # Stage of the migration: Check, Shadow, Switch or Finish. To roll back from Switch, set Shadow.
  stage: Check
  # Secret with `username` and `password` of a digest user that may reconfigure the old ensemble.
  superUserSecret: ""
  # Secret with the `username` and `password` for logging in to the old ensemble with SASL.
  saslSecret: ""
  # Secret for connecting to the old ensemble with TLS. It needs `ca.crt`, and may have `tls.crt` and `tls.key`.
  tlsSecret: ""
  # Port of the old members' AdminServer.
  adminPort: 8080
  # NetworkPolicy peers that match the old members. You only need them if the old members' addresses are neither IP
  # addresses nor full pod names.
  peers: []
  # Obstacles from the ZkCluster's status that should no longer block the migration.
  accept: []

observers:
  # Create a pool of observers.
  enabled: false
  # Number of observers. With null, an autoscaler or `kubectl scale` sets the number.
  replicaCount: 1
  # Whether `/zookeeper/config` lists the observers (Dynamic) or not (Pinned).
  membership: Pinned
  # Number or percentage of observers that may be down at the same time.
  maxUnavailable: 34%
  # Resource requests and limits of each observer. Observers need as much memory as voters.
  resources: {}
  # Run the observers on different nodes: soft (if possible), hard (always) or none.
  podAntiAffinityPreset: soft
  # Labels that a node must have to run the observers.
  nodeSelector: {}
  # Tolerations for the observers.
  tolerations: []
  # Affinity rules for the observers. They apply in addition to `podAntiAffinityPreset`.
  affinity: {}
  # Topology spread constraints for the observers. They replace the default spreading over zones.
  topologySpreadConstraints: []
  # PriorityClass for the observers.
  priorityClassName: ""
  service:
    # Type of the observers' Service: ClusterIP, NodePort or LoadBalancer.
    type: ClusterIP
    # Annotations of the observers' Service, for example for external-dns or a cloud load balancer.
    annotations: {}
    nodePorts:
      # Node port for clients. Default: Kubernetes chooses one.
      client: ""
    # IP ranges that may connect through the load balancer.
    loadBalancerSourceRanges: []
    # Cluster or Local. With Local, members see the clients' own IP addresses.
    externalTrafficPolicy: ""
    # IP family policy of the observers' Service: SingleStack, PreferDualStack or RequireDualStack.
    ipFamilyPolicy: ""
    # IP families of the observers' Service, such as `[IPv6, IPv4]`.
    ipFamilies: []
  memberServices:
    # Create a Service for each observer, so that clients outside Kubernetes can connect to individual observers.
    enabled: false
    # Type of these Services: LoadBalancer or NodePort.
    type: LoadBalancer
    # Host name that clients use for each observer, such as `$(POD).zk.example.com`. Default: the Service's address.
    host: ""
    # Annotations of these Services, for example for external-dns or a cloud load balancer.
    annotations: {}
    # Node port of the first observer. The others get the following ports. Default: Kubernetes chooses them.
    firstNodePort: ""
    # Class of the load balancers. It can't be changed later.
    loadBalancerClass: ""
    # IP ranges that may connect through the load balancer.
    loadBalancerSourceRanges: []
    # Cluster or Local. With Local, members see the clients' own IP addresses.
    externalTrafficPolicy: Cluster
    # IP family policy of these Services: SingleStack, PreferDualStack or RequireDualStack.
    ipFamilyPolicy: ""
    # IP families of these Services, such as `[IPv6, IPv4]`.
    ipFamilies: []
  autoscaling:
    # Let the operator adjust the number of observers to the load (see docs/kubernetes/observers.md).
    enabled: false
    # Minimum number of observers. To use 0, also set `targetUtilizationPercent` or `connectionsPerMember`.
    minReplicas: 1
    # Maximum number of observers.
    maxReplicas: 5
    # Target CPU utilization of the voters and observers, in percent. We recommend 60, together with
    # `rebalanceClients`.
    targetUtilizationPercent: ""
    # Target for the average number of client connections per member, including the voters.
    connectionsPerMember: ""
    # Target number of client connections for each observer. Default: 500, unless one of the two targets above is set.
    connectionsPerObserver: ""
    # Add an observer when the 99th percentile of read latency exceeds this many milliseconds. Default: no latency
    # target.
    readLatencyMs: ""
    # How long utilization or latency must stay too high before observers are added. Default: 30.
    scaleUpAfterSeconds: ""
    # The operator removes an observer after the pool has been larger than necessary for this many seconds.
    scaleDownAfterSeconds: 300

service:
  # Type of the client Service: ClusterIP, NodePort or LoadBalancer.
  type: ClusterIP
  # Annotations of the client Service, for example for external-dns or a cloud load balancer.
  annotations: {}
  nodePorts:
    # Node port for clients. Default: Kubernetes chooses one.
    client: ""
  # IP ranges that may connect through the load balancer.
  loadBalancerSourceRanges: []
  # Cluster or Local. With Local, members see the clients' own IP addresses.
  externalTrafficPolicy: ""
  # IP family policy of the client Service: SingleStack, PreferDualStack or RequireDualStack.
  ipFamilyPolicy: ""
  # IP families of the client Service, such as `[IPv6, IPv4]`.
  ipFamilies: []
  # Require TLS for clients, so that only the super user can use port 2181. It needs `tls.client.enabled`.
  disableBaseClientPort: false

headlessService:
  # IP family policy of the headless Service: SingleStack, PreferDualStack or RequireDualStack.
  ipFamilyPolicy: ""
  # IP families of the headless Service, such as `[IPv6, IPv4]`.
  ipFamilies: []

# Additional client Services, for example to keep the name of an ensemble that you replaced: `[{name:
# old-zookeeper}]`.
extraServices: []

memberServices:
  # Create a Service for each voter, so that clients outside Kubernetes can connect to individual voters.
  enabled: false
  # Type of these Services: LoadBalancer or NodePort.
  type: LoadBalancer
  # Host name that clients use for each voter, such as `$(POD).zk.example.com`. Default: the Service's address.
  host: ""
  # Annotations of these Services, for example for external-dns or a cloud load balancer.
  annotations: {}
  # Node port of the first voter. The others get the following ports. Default: Kubernetes chooses them.
  firstNodePort: ""
  # Class of the load balancers. It can't be changed later.
  loadBalancerClass: ""
  # IP ranges that may connect through the load balancer.
  loadBalancerSourceRanges: []
  # Cluster or Local. With Local, members see the clients' own IP addresses.
  externalTrafficPolicy: Cluster
  # IP family policy of these Services: SingleStack, PreferDualStack or RequireDualStack.
  ipFamilyPolicy: ""
  # IP families of these Services, such as `[IPv6, IPv4]`.
  ipFamilies: []

auth:
  client:
    # Enable password authentication (SASL) for `serverUsers` and other ZkUsers. This also turns on hard quotas.
    enabled: false
    # User names, separated by commas, semicolons or spaces. The chart creates a ZkUser for each.
    serverUsers: ""
    # Passwords for `serverUsers`, in the same order. Default: the operator generates a Secret for each user.
    serverPasswords: ""
    # The user that your applications log in as, which must be in `serverUsers`. The members themselves don't use it.
    clientUser: ""
    # Password of `clientUser`, for applications that read the key `client-password` of the Secret
    # `<name>-client-auth`.
    clientPassword: ""
    # An existing Secret that holds `serverPasswords` in the key `server-password`.
    existingSecret: ""
    # Reject clients that haven't logged in.
    required: false
    # Restrict `/`, `/zookeeper` and `/zookeeper/quota`, so that only logged-in users can read them, and only
    # `serverUsers` can change them. `auto` means true, except that it keeps the existing ACLs if you set `adoptFrom`.
    closeRoot: auto
  quorum:
    # Make the members authenticate each other. Changing this in a running ensemble takes three rolling restarts.
    enabled: false
    # The user name that members use to log in to each other. Default: `member`.
    learnerUser: ""
    # Password of `learnerUser`. Default: the operator generates one.
    learnerPassword: ""
    # An existing Secret that holds the password of `learnerUser` in the key `quorum-learner-password`.
    existingSecret: ""

# Other namespaces that may create ZkUsers and ZkNodes for this cluster, such as `[{namespace: billing, paths:
# [/billing]}]`.
tenants: []

kerberos:
  # Let clients log in with Kerberos. The image must be built from the `kerberos` target of the Dockerfile.
  enabled: false
  # Secret that holds the keytab in the key `keytab`. You can renew the keytab without a restart.
  existingSecret: ""
  # Contents of krb5.conf. You can pass the file with `--set-file kerberos.krb5Conf=krb5.conf`.
  krb5Conf: ""
  # The principal with which members authenticate each other. It must be in the keytab. Default: members don't use
  # Kerberos with each other.
  quorumPrincipal: ""

dashboard:
  # Enable the web dashboard. It is protected by a password, and available through the Service `<name>-dashboard`.
  enabled: false
  # Secret of type kubernetes.io/basic-auth, with the `username` and `password` for the dashboard.
  existingSecret: ""
  # Let dashboard users create, edit and delete znodes. ACLs still apply.
  writable: false
  service:
    # Type of the dashboard's Service: ClusterIP, NodePort or LoadBalancer.
    type: ClusterIP
    # Annotations of the dashboard's Service, for example for external-dns or a cloud load balancer.
    annotations: {}
    # Node port of the dashboard's Service. Default: Kubernetes chooses one.
    nodePort: ""
    # IP ranges that may connect through the load balancer.
    loadBalancerSourceRanges: []
    # Cluster or Local. With Local, members see the clients' own IP addresses.
    externalTrafficPolicy: ""
    # IP family policy of the dashboard's Service: SingleStack, PreferDualStack or RequireDualStack.
    ipFamilyPolicy: ""
    # IP families of the dashboard's Service, such as `[IPv6, IPv4]`.
    ipFamilies: []

networkPolicy:
  # Create a NetworkPolicy that protects the quorum ports and the AdminServer.
  enabled: true
  # Allow every pod to connect to the client port. If false, only pods with the label `zkcluster.dev/client: <name>`
  # can connect, and those that match `clientsFrom` or the `ingressNS` labels.
  allowExternal: true
  # The other namespaces in which that label counts, or `["*"]` for all. Default: none for a new ensemble.
  clientNamespaces: null
  # Additional NetworkPolicy peers that may connect as clients, such as `[{namespaceSelector: {matchLabels: {team:
  # orders}}}]`.
  clientsFrom: []
  # Allow clients from the namespaces that have these labels.
  ingressNSMatchLabels: {}
  # In the namespaces of `ingressNSMatchLabels`, allow only the pods that have these labels.
  ingressNSPodMatchLabels: {}
  # Additional NetworkPolicy peers that may connect to the AdminServer.
  adminFrom: []
  # Set this to `IstioAmbient` to allow the tunnel and the health probes of Istio's ambient mode (see
  # docs/kubernetes/connect.md).
  mesh: ""

tls:
  client:
    # Enable TLS for clients on port 2281, in addition to plaintext on port 2181.
    enabled: false
    # Whether clients must present a certificate: need, want or none. Default: need, except with an `existingSecret` in an
    # ensemble that was adopted, migrated or created before 0.9.0.
    auth: ""
    # Secret with `tls.key`, `tls.crt` and `ca.crt`, in the format of cert-manager. Without it, the operator creates a CA,
    # and issues and renews the certificates of the members and of ZkUsers.
    existingSecret: ""
    # Further host names for the certificate that the operator issues, such as that of a load balancer.
    dnsNames: []
  quorum:
    # Whether members use TLS with each other. Default: as decided when the ensemble was created, which is on for a new
    # one. Changing this in a running ensemble takes three rolling restarts.
    enabled: null
    # Secret with `tls.key`, `tls.crt` and `ca.crt`, from a CA that issues certificates only to members.
    # Without it, the operator creates a CA, and issues and renews the certificates.
    existingSecret: ""
    # To rotate the CA and the certificates that the operator has issued, set a new timestamp, such as
    # `2026-11-25T14:05:59Z`.
    rotatedAt: ""

# Resource requests and limits of each voter (see docs/operate/sizing.md).
resources:
  requests:
    cpu: 100m
    memory: 256Mi
  limits:
    memory: 1Gi

# Run the voters on different nodes: soft (if possible), hard (always) or none.
podAntiAffinityPreset: soft
# Labels that a node must have to run the voters.
nodeSelector: {}
# Tolerations for the voters.
tolerations: []
# Affinity rules for the voters. They apply in addition to `podAntiAffinityPreset`.
affinity: {}
# Topology spread constraints for the voters. They replace the default spreading over zones.
topologySpreadConstraints: []
# PriorityClass for the voters.
priorityClassName: ""
# Additional labels for the pods.
podLabels: {}
# Additional labels that only voters and observers get, for a Service of another chart that selects them.
memberLabels: {}
# Additional annotations for the pods.
podAnnotations: {}
# Security context of the pods. Fields that you leave out comply with the Pod Security level `restricted`.
podSecurityContext: {}
serviceAccount:
  # Create the ServiceAccount that `name` refers to. If false, it must already exist.
  create: true
  # ServiceAccount of the members. Default: the operator creates one without permissions.
  name: ""
  # Annotations of the ServiceAccount that the chart creates.
  annotations: {}
# Mount the token of the ServiceAccount, for sidecars that need it.
automountServiceAccountToken: false
# Additional environment variables for the members.
extraEnvVars: []
# A ConfigMap whose keys become environment variables.
extraEnvVarsCM: ""
# A Secret whose keys become environment variables.
extraEnvVarsSecret: ""
# Additional volumes for the pods.
extraVolumes: []
# Additional volume mounts for the member's container.
extraVolumeMounts: []
# Additional containers for the pods.
sidecars: []
# Init containers for the pods.
initContainers: []
# Seconds that a member gets to stop before it is killed.
terminationGracePeriodSeconds: 60

pdb:
  # Create a PodDisruptionBudget that allows one voter to be down.
  create: true

recover:
  # The voter whose data the ensemble continues with, after a majority of the disks were lost or when the disks have
  # conflicting histories (see docs/troubleshooting/quorum-lost.md).
  member: ""
  # The value of `status.recovery.token` in the ZkCluster. The recovery happens only once, so you can leave both
  # values set.
  token: ""

updateStrategy:
  # With RollingUpdate, the operator restarts one member at a time, and the leader last. With OnDelete, a member only
  # restarts when you delete its pod.
  type: RollingUpdate
  # Allow an image with an older version than the one with which all voters have served.
  allowDowngrade: false
  # With the operator's `maxConcurrentUpgrades`, ensembles with a lower number are upgraded first. Default: 0, or 1000 for fewer than three voters.
  order: null
  # Seconds that a restarted member must be ready before the next member restarts.
  minReadySeconds: 5
  # Seconds to wait after the first voter has been updated, before the other voters are updated.
  canarySeconds: 0
  # The ZkCluster becomes Degraded if a member isn't ready after this many seconds.
  progressDeadlineSeconds: 600

livenessProbe:
  # Seconds between liveness probes.
  periodSeconds: 10
  # Seconds to wait for the answer to a liveness probe.
  timeoutSeconds: 5
  # Number of failed probes in a row after which the container is restarted.
  failureThreshold: 6
readinessProbe:
  # Seconds between readiness probes.
  periodSeconds: 2
  # Seconds to wait for the answer to a readiness probe.
  timeoutSeconds: 5
  # Number of failed probes in a row after which the pod is marked as not ready.
  failureThreshold: 2
startupProbe:
  # Seconds between startup probes.
  periodSeconds: 2
  # Seconds to wait for the answer to a startup probe.
  timeoutSeconds: 5
  # Number of failed probes in a row after which a starting container is restarted.
  failureThreshold: 900

metrics:
  # Serve Prometheus metrics on port 7000.
  enabled: true
  podMonitor:
    # Create a PodMonitor for the Prometheus operator.
    enabled: false
    # Namespace of the PodMonitor. Default: the namespace of the release.
    namespace: ""
    # Time between scrapes.
    interval: 30s
    # Labels by which your Prometheus selects the PodMonitor.
    additionalLabels: {}
  serviceMonitor:
    # Create a ServiceMonitor. Enable either this or the PodMonitor.
    enabled: false
    # Namespace of the ServiceMonitor. Default: the namespace of the release.
    namespace: ""
    # Time between scrapes.
    interval: 30s
    # Labels by which your Prometheus selects the ServiceMonitor.
    additionalLabels: {}
  prometheusRule:
    # Create a PrometheusRule with the alerts.
    enabled: false
    # The page that each alert's `runbook_url` links to. The alert's name is added as an anchor.
    runbookUrl: docs/troubleshooting/alerts.md
    # Namespace of the PrometheusRule. Default: the namespace of the release.
    namespace: ""
    # Labels by which your Prometheus selects the PrometheusRule.
    additionalLabels: {}
    thresholds:
      # ZkReadsSlow fires when the 99th percentile of read latency exceeds this many milliseconds.
      readLatencyMs: 500
      # ZkWritesSlow fires when the 99th percentile of write latency exceeds this many milliseconds.
      updateLatencyMs: 1000
      # ZkDiskSlow fires when the average fsync takes more than this many milliseconds.
      fsyncMs: 100
      # ZkDiskHangs fires when a write to the transaction log has been stuck for this many seconds.
      hangSeconds: 10
      # ZkOutstandingRequests fires when more requests than this are waiting on a member.
      outstandingRequests: 100
      # ZkFileDescriptors fires when a member uses more than this share of its file descriptors.
      openFilesRatio: 0.7
      # ZkPendingSyncs fires when more sync requests than this are waiting.
      pendingSyncs: 10
      # ZkElections fires after more elections than this in 30 minutes.
      elections: 3
      # ZkRestarts fires when a member restarts more often than this in an hour.
      restarts: 3
      # ZkManyZnodes fires above this number of znodes.
      znodes: 1000000
      # ZkManyWatches fires above this number of watches on a member.
      watches: 1000000
      # ZkManyConnections fires above this number of connections to a member.
      connections: 5000
      # ZkMuchData fires above this many bytes of data. Use about half of `resources.limits.memory`.
      dataBytes: 536870912
      # ZkHeapFull fires when a member uses more than this share of its JavaScript heap.
      heapRatio: 0.8
      # ZkMemoryFillsUp fires when znodes or watches use more than this share of the memory available to them.
      memoryRatio: 0.8
      # ZkValueNearLimit and ZkChildListNearLimit fire above this share of `jute.maxbuffer`.
      maxBufferRatio: 0.8
      # The `jute.maxbuffer` of your applications, with which ZkChildListNearLimit compares lists of children.
      clientMaxBufferBytes: 1048575
      # ZkSnapshotsSlow fires when the average snapshot takes more than this many milliseconds.
      snapshotMs: 60000
      # ZkSnapshotOld fires when the last snapshot is older than this many hours, and `snapshotTransactions` is exceeded.
      snapshotHours: 24
      # ZkSnapshotOld needs this many transactions since the last snapshot, so that it ignores idle members.
      snapshotTransactions: 1000000
      # ZkVolumeFull fires when less than this share of a volume is free.
      volumeFreeRatio: 0.2
      # ZkCertificateEnds fires this many days before a certificate expires.
      certificateDays: 14

test:
  # Image for `helm test`, which must contain Node.js. Default: the members' image from `image`, or zkcluster-node if
  # that isn't set.
  image: ""
