global:
  # Registry of the members' image.
  imageRegistry: ""
  # Secrets with credentials for the registry, in addition to `image.pullSecrets`.
  imagePullSecrets: []
  # StorageClass, unless persistence.storageClass is set.
  defaultStorageClass: ""
  compatibility:
    openshift:
      # Let OpenShift choose the users of pods, as it requires: auto (only on OpenShift), force or disabled.
      adaptSecurityContext: auto

# Replaces `zookeeper` in the default name of the ZkCluster, `<release>-zookeeper`.
nameOverride: ""
# Name of the ZkCluster, and therefore of its Service and pods.
fullnameOverride: ""
# Additional labels for the ZkCluster.
commonLabels: {}
# Annotations for the ZkCluster.
commonAnnotations: {}
# Additional objects, as templates.
extraDeploy: []

# Number of voters. With null, `kubectl scale` sets it: docs/kubernetes/gitops.md.
replicaCount: 3
# Allow an even number, which survives no more failures than one voter less.
allowEvenReplicaCount: false
# Stop all pods, and keep the data.
stopped: false
# Spread clients evenly after restarts and new observers. Read docs/operate/rebalance.md first.
rebalanceClients: false
# With EphemeralOwners, rebalancing never disconnects sessions that own ephemeral znodes.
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
# Ticks that a follower may take to connect to the leader and get in sync.
initLimit: 10
# Ticks after which the leader and a follower give up waiting for each other.
syncLimit: 5
# Maximum number of connections from one IP address to one member. 0 means no limit.
maxClientCnxns: 60
# Longest session timeout that clients can get, in milliseconds.
maxSessionTimeout: 40000
# Approximate number of transactions between snapshots.
snapCount: 100000
# Size in KiB by which a transaction log file grows.
preAllocSize: 65536
# Four-letter words to allow besides srvr, ruok, isro, mntr, conf, stat, wchs and dirs, separated by commas.
fourlwCommandsWhitelist: ""
autopurge:
  # Number of snapshots to keep, together with their transaction logs.
  snapRetainCount: 3
  # Hours between purges of old files. Members also purge after each snapshot. 0 turns purging off.
  purgeInterval: 1
# All other keys of zoo.cfg: `config: {maxCnxns: 5000}`.
config: {}
# Log level: trace, debug, info, warn or error.
logLevel: info
# System properties, such as `-Djute.maxbuffer=4194304`. Flags for Java itself have no effect.
jvmFlags: ""

persistence:
  # Store the data on PVCs. If false, the data is lost with the pods.
  enabled: true
  # StorageClass of the PVCs, or `-` for volumes without a class. A change moves the voters to new PVCs.
  storageClass: ""
  # Size of each voter's data volume. Default: the current size, or 8Gi in a new ensemble.
  size: ""
  # Annotations for all PVCs.
  annotations: {}
  # VolumeSnapshot from which a new ensemble starts.
  restoreFrom: ""
  # The PVC of the first voter. It must be called `data-<full name>-0`.
  existingClaim: ""
  dataLogDir:
    # An existing PVC with the first voter's transaction logs.
    existingClaim: ""
    # If set, transaction logs get a separate volume of this size. It can't be added or removed later.
    size: ""
    # StorageClass of the log volumes. Default: that of the data volumes.
    storageClass: ""
    # VolumeSnapshot of the log volume, to go with `persistence.restoreFrom`.
    restoreFrom: ""
  # Whether to Retain or Delete the PVCs when the release is uninstalled.
  whenDeleted: Retain
  # Whether to Retain or Delete the PVCs of a removed voter.
  whenScaled: Retain

# Bitnami, Pinot or Pravega: take over the PVCs of an Apache ZooKeeper with the same full name (docs/migrate/volumes.md).
# Keep the value afterwards. With Bitnami, `minServerId` and `dataLogDir` count, and members run as its user.
adoptFrom: ""

backup:
  # Make continuous backups, from which you can restore any point in time.
  enabled: false
  # The archive, as in spec.backup.destination: `url`, `endpoint`, `secretName` and so on, or `claimName`.
  destination: {}
  # When full copies are taken: five fields of cron, in UTC.
  schedule: "0 0 * * *"
  # How far back you can restore, such as 12h or 30d.
  retention: 7d
  # Seconds between uploads of new transactions.
  intervalSeconds: 5
  # Resource requests and limits of the archiver. Default: those of a voter, with a CPU request of at most 100m.
  resources: {}

restore:
  # Start a new ensemble from a backup. This has no effect on an existing ensemble.
  enabled: false
  # The archive to restore from. Default: `backup.destination`. If that has no backup yet, the ensemble starts empty.
  source: {}
  # The time or zxid to restore. Default: the latest state.
  at: ""
  # Restore the state just before the transaction with this zxid.
  before: ""
  # The timeline to restore from. You need it only if the restore asks you to choose one.
  timeline: ""
  # Restore the snapshot file with this name in the source, instead of a continuous backup.
  snapshot: ""

migrateFrom:
  # Connect string of a running ensemble that this new one takes over: docs/migrate/live.md.
  servers: ""
  # Stage of the migration: Check, Shadow, Switch or Finish. To roll back from Switch, set Shadow.
  stage: Check
  # Secret with `username` and `password` of a digest user that may reconfigure the old ensemble.
  superUserSecret: ""
  # Secret with `username` and `password` for a login by SASL.
  saslSecret: ""
  # Secret with `ca.crt`, and optionally `tls.crt` and `tls.key`, if `servers` names ports for TLS.
  tlsSecret: ""
  # Port of the old members' AdminServer.
  adminPort: 8080
  # NetworkPolicy peers for old members whose names are not those of pods.
  peers: []
  # Names of obstacles that you have dealt with, or accept.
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
  # Affinity rules for the observers. They replace the default spreading over nodes.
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
    # Create a Service for each observer, for clients outside Kubernetes that choose a member themselves.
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
    # Let the operator choose the number of observers: docs/kubernetes/observers.md.
    enabled: false
    # Smallest number of observers. 0 needs targetUtilizationPercent or connectionsPerMember.
    minReplicas: 1
    # Largest number of observers.
    maxReplicas: 5
    # Add observers when the members, including the voters, are busier than this. We recommend 60, with rebalanceClients.
    targetUtilizationPercent: ""
    # Add observers when the members, including the voters, have more connections than this on average.
    connectionsPerMember: ""
    # Target number of client connections for each observer. Default: 500, unless one of the two targets above is set.
    connectionsPerObserver: ""
    # Above this 99th percentile of read latency, one observer is added. Default: never.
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
  # With `tls.client`: clients must use TLS, and only the super user may use port 2181.
  disableBaseClientPort: false

headlessService:
  # IP family policy of the Service for the pods' DNS names: SingleStack, PreferDualStack or RequireDualStack.
  ipFamilyPolicy: ""
  # IP families of the Service for the pods' DNS names, such as `[IPv6, IPv4]`.
  ipFamilies: []

# Further Services for clients, such as that of a former ensemble: `[{name: old-zookeeper}]`.
extraServices: []

memberServices:
  # Create a Service for each voter, for clients outside Kubernetes that choose a member themselves.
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
    # Clients may log in with a password, as `serverUsers` or as other ZkUsers. Members enforce hard quotas.
    enabled: false
    # Users, separated by commas, semicolons or blanks. Each becomes a ZkUser.
    serverUsers: ""
    # Their passwords, in the same order. Empty: the operator generates a Secret for each user.
    serverPasswords: ""
    # One of `serverUsers`. Members do not use it.
    clientUser: ""
    # Its password, for applications that read `client-password` from the Secret `<name>-client-auth`.
    clientPassword: ""
    # Secret with `serverPasswords` at the key `server-password`.
    existingSecret: ""
    # Refuse clients that have not logged in.
    required: false
    # Only `serverUsers` may change `/`, `/zookeeper` and `/zookeeper/quota`, and only users may read them.
    # `auto`: true, but with `adoptFrom` the ACLs stay as they are.
    closeRoot: auto
  quorum:
    # Members authenticate each other. In a running ensemble, three rounds of restarts enable or disable it.
    enabled: false
    # The user of all members. Empty: `member`.
    learnerUser: ""
    # Its password. Empty: the operator generates one.
    learnerPassword: ""
    # Secret with that password at the key `quorum-learner-password`.
    existingSecret: ""

# Other namespaces whose ZkUsers and ZkNodes may use the cluster: `[{namespace: billing, paths: [/billing]}]`.
tenants: []

kerberos:
  # Clients may log in with Kerberos. `image` must be one of the Dockerfile's target `kerberos`.
  enabled: false
  # Secret with the key `keytab`. A renewed keytab needs no restart.
  existingSecret: ""
  # The text of krb5.conf: `--set-file kerberos.krb5Conf=krb5.conf`.
  krb5Conf: ""
  # A principal in the keytab with which members authenticate each other. Empty: they do not.
  quorumPrincipal: ""

dashboard:
  # A page with the live ensemble and its znodes, protected by a password, at the Service `<name>-dashboard`.
  enabled: false
  # Secret of the type kubernetes.io/basic-auth with the `username` and `password` for the page.
  existingSecret: ""
  # Allow changes of znodes, as far as their ACLs permit them.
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
  # If false, only pods with the label zkcluster.dev/client: <name> can reach the client port, and the
  # peers in the next three values.
  allowExternal: true
  # Peers as in a NetworkPolicy: `[{namespaceSelector: {matchLabels: {team: orders}}}]`.
  clientsFrom: []
  # Admit clients from the namespaces with these labels.
  ingressNSMatchLabels: {}
  # Admit only the pods with these labels from those namespaces.
  ingressNSPodMatchLabels: {}
  # Additional peers for the AdminServer.
  adminFrom: []
  # `IstioAmbient` admits the tunnel and the probes of that mesh: docs/kubernetes/connect.md.
  mesh: ""

tls:
  client:
    # TLS for clients on port 2281, in addition to port 2181.
    enabled: false
    # Whether clients must present a certificate: need, want or none.
    auth: none
    # Secret with `tls.key`, `tls.crt` and `ca.crt`, in the format of cert-manager.
    existingSecret: ""
  quorum:
    # TLS between members. In a running ensemble, three rounds of restarts enable or disable it.
    enabled: false
    # Secret with `tls.key`, `tls.crt` and `ca.crt`, from a CA that issues certificates only to members.
    # Without it, the operator creates a CA, and issues and renews the certificates.
    existingSecret: ""
    # A time such as `2026-11-25T14:05:59Z`. A new value makes the operator replace its CA and certificates.
    rotatedAt: ""

# Resource requests and limits of each voter: docs/operate/sizing.md.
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
# Affinity rules for the voters. They replace the default spreading over nodes.
affinity: {}
# Topology spread constraints for the voters. They replace the default spreading over zones.
topologySpreadConstraints: []
# PriorityClass for the voters.
priorityClassName: ""
# Additional labels for the pods.
podLabels: {}
# Additional annotations for the pods.
podAnnotations: {}
# Security context of the pods. Fields that you leave out comply with the Pod Security level `restricted`.
podSecurityContext: {}
serviceAccount:
  # With `name`: create that ServiceAccount. If false, it must exist.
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
  # The voter whose data is right, after a quorum of disks was lost or when disks hold different
  # histories: docs/troubleshooting/quorum-lost.md.
  member: ""
  # status.recovery.token of the ZkCluster. It has effect once, so both values may stay.
  token: ""

updateStrategy:
  # RollingUpdate: unready members first, the leader last. OnDelete: members restart when you delete their pods.
  type: RollingUpdate
  # Allow an image with an older version than all voters run.
  allowDowngrade: false
  # Seconds that a restarted member must be ready before the next member restarts.
  minReadySeconds: 5
  # How long the first voter runs with a new template before the second one restarts.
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
  # Image of `helm test`, which needs Node.js. Default: that of `image`, or zkcluster-node, which your
  # nodes may lack.
  image: ""
