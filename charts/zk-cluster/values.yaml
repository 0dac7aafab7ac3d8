global:
  # Registry of the members' image.
  imageRegistry: ""
  imagePullSecrets: []
  # StorageClass, unless persistence.storageClass is set.
  defaultStorageClass: ""
  compatibility:
    openshift:
      # Let OpenShift choose the users of pods, as it requires: auto (only on OpenShift), force or disabled.
      adaptSecurityContext: auto

nameOverride: ""
fullnameOverride: ""
# For the ZkCluster object.
commonLabels: {}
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

image:
  # Without registry, repository, tag and digest: the image of the operator's chart.
  registry: ""
  # Absent: zkcluster-node.
  repository: ""
  # Absent: the chart's appVersion.
  tag: ""
  digest: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# Keys of zoo.cfg with the same names.
tickTime: 2000
initLimit: 10
syncLimit: 5
maxClientCnxns: 60
maxSessionTimeout: 40000
snapCount: 100000
preAllocSize: 65536
fourlwCommandsWhitelist: ""
autopurge:
  snapRetainCount: 3
  purgeInterval: 1
# All other keys of zoo.cfg: `config: {maxCnxns: 5000}`.
config: {}
# trace, debug, info, warn or error.
logLevel: info
# System properties, such as `-Djute.maxbuffer=4194304`. Flags for Java itself have no effect.
jvmFlags: ""

persistence:
  # If false, data is lost with the pods.
  enabled: true
  # `-`: volumes without a class, which you create yourself. A change moves the voters to new claims.
  storageClass: ""
  # Absent: the current size, in a new cluster 8Gi.
  size: ""
  # For all claims.
  annotations: {}
  # VolumeSnapshot from which a new ensemble starts.
  restoreFrom: ""
  # The claim of the first voter. It must be called `data-<full name>-0`.
  existingClaim: ""
  dataLogDir:
    # The same for its transaction logs.
    existingClaim: ""
    # With a size, transaction logs get a separate volume.
    size: ""
    storageClass: ""
    restoreFrom: ""
  # Retain or Delete the volumes of a removed release, and of a removed voter.
  whenDeleted: Retain
  whenScaled: Retain

# Bitnami, Pinot or Pravega: take over the claims of an Apache ZooKeeper with the same full name (docs/migrate/volumes.md).
# Keep the value afterwards. With Bitnami, `minServerId` and `dataLogDir` count, and members run as its user.
adoptFrom: ""

backup:
  # Continuous backups, from which a new ensemble can start at any moment.
  enabled: false
  # The archive, as in spec.backup.destination: `url`, `endpoint`, `secretName` and so on, or `claimName`.
  destination: {}
  # When full copies are taken: five fields of cron, in UTC.
  schedule: "0 0 * * *"
  # Every moment of this window stays restorable.
  retention: 7d
  # How long a transaction waits before its upload.
  intervalSeconds: 5
  # Of the archiver. Absent: those of a member.
  resources: {}

restore:
  # A new ensemble starts from a backup. One that exists is not changed.
  enabled: false
  # The archive. Absent: backup.destination, which may be empty.
  source: {}
  # A time or a zxid. Absent: the newest state.
  at: ""
  # A zxid: the state just before it.
  before: ""
  # Needed only if several timelines hold that moment.
  timeline: ""
  # Instead of an archive, this snapshot file in the source.
  snapshot: ""

migrateFrom:
  # Connect string of a running ensemble that this new one takes over: docs/migrate/live.md.
  servers: ""
  # Check, Shadow, Switch or Finish. From Switch, Shadow is the way back.
  stage: Check
  # Secret with `username` and `password` of a digest user that may reconfigure the old ensemble.
  superUserSecret: ""
  # Secret with `username` and `password` for a log-in by SASL.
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
  # Absent: an autoscaler or kubectl scale sets it in the ZkObservers.
  replicaCount: 1
  # Pinned or Dynamic.
  membership: Pinned
  # Number or percentage of observers that may be down at the same time.
  maxUnavailable: 34%
  resources: {}
  # The next six work as for voters, see below.
  podAntiAffinityPreset: soft
  nodeSelector: {}
  tolerations: []
  affinity: {}
  topologySpreadConstraints: []
  priorityClassName: ""
  # The Service for clients of the pool. Its values work as for voters, see below.
  service:
    type: ClusterIP
    annotations: {}
    nodePorts:
      client: ""
    loadBalancerSourceRanges: []
    externalTrafficPolicy: ""
    ipFamilyPolicy: ""
    ipFamilies: []
  # A Service for each observer. Its values work as for voters, see below.
  memberServices:
    enabled: false
    type: LoadBalancer
    host: ""
    annotations: {}
    firstNodePort: ""
    loadBalancerClass: ""
    loadBalancerSourceRanges: []
    externalTrafficPolicy: Cluster
    ipFamilyPolicy: ""
    ipFamilies: []
  autoscaling:
    enabled: false
    minReplicas: 1
    maxReplicas: 5
    connectionsPerObserver: 500
    # Above this 99th percentile of read latency, one observer is added. Absent: never.
    readLatencyMs: ""
    scaleDownAfterSeconds: 300

service:
  # ClusterIP, NodePort or LoadBalancer.
  type: ClusterIP
  annotations: {}
  nodePorts:
    client: ""
  loadBalancerSourceRanges: []
  externalTrafficPolicy: ""
  # SingleStack, PreferDualStack or RequireDualStack, and a list of IPv4 and IPv6.
  ipFamilyPolicy: ""
  ipFamilies: []
  # With `tls.client`: clients must use TLS, and only the operator may use port 2181.
  disableBaseClientPort: false

headlessService:
  # For the DNS names of the pods.
  ipFamilyPolicy: ""
  ipFamilies: []

# Further Services for clients, such as that of a former ensemble: `[{name: old-zookeeper}]`.
extraServices: []

memberServices:
  # A Service for each voter, for clients outside Kubernetes that choose a member themselves.
  enabled: false
  # LoadBalancer or NodePort.
  type: LoadBalancer
  # Host name of a member for clients: `$(POD).zk.example.com`. Absent: the address of the Service.
  host: ""
  annotations: {}
  # Port on the nodes for the first voter. The next voters have the next ports.
  firstNodePort: ""
  loadBalancerClass: ""
  loadBalancerSourceRanges: []
  externalTrafficPolicy: Cluster
  # SingleStack, PreferDualStack or RequireDualStack, and a list of IPv4 and IPv6.
  ipFamilyPolicy: ""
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
    type: ClusterIP
    annotations: {}
    nodePort: ""
    loadBalancerSourceRanges: []
    externalTrafficPolicy: ""
    ipFamilyPolicy: ""
    ipFamilies: []

networkPolicy:
  enabled: true
  # If false, only pods with the label zkcluster.dev/client: <name> can reach the client port, and the
  # peers in the next three values.
  allowExternal: true
  # Peers as in a NetworkPolicy: `[{namespaceSelector: {matchLabels: {team: orders}}}]`.
  clientsFrom: []
  # Labels of namespaces. The next value selects pods in them.
  ingressNSMatchLabels: {}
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
    # The same kind of Secret, from an authority that certifies only members.
    existingSecret: ""

resources:
  requests:
    cpu: 100m
    memory: 256Mi
  limits:
    memory: 1Gi

# Run voters on different nodes: soft (if possible), hard (always) or none.
podAntiAffinityPreset: soft
nodeSelector: {}
tolerations: []
affinity: {}
topologySpreadConstraints: []
priorityClassName: ""
podLabels: {}
podAnnotations: {}
# Fields that you leave out keep the defaults of the level `restricted` of Pod Security.
podSecurityContext: {}
serviceAccount:
  # With `name`: create that ServiceAccount. If false, it must exist.
  create: true
  # Absent: the operator creates one without permissions.
  name: ""
  annotations: {}
# Mount the token of the ServiceAccount, for sidecars that need it.
automountServiceAccountToken: false
extraEnvVars: []
# A ConfigMap whose keys become environment variables.
extraEnvVarsCM: ""
# The same for a Secret.
extraEnvVarsSecret: ""
extraVolumes: []
extraVolumeMounts: []
sidecars: []
initContainers: []
terminationGracePeriodSeconds: 60

pdb:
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
  minReadySeconds: 5
  # How long the first voter runs with a new template before the second one restarts.
  canarySeconds: 0
  progressDeadlineSeconds: 600

livenessProbe:
  periodSeconds: 10
  timeoutSeconds: 5
  failureThreshold: 6
readinessProbe:
  periodSeconds: 2
  timeoutSeconds: 5
  failureThreshold: 2
startupProbe:
  periodSeconds: 2
  timeoutSeconds: 5
  failureThreshold: 900

metrics:
  enabled: true
  podMonitor:
    enabled: false
    # Absent: the namespace of the release.
    namespace: ""
    interval: 30s
    additionalLabels: {}
  # The same through the headless Service. Use one of the two.
  serviceMonitor:
    enabled: false
    namespace: ""
    interval: 30s
    additionalLabels: {}
  prometheusRule:
    enabled: false
    # The page that each alert's `runbook_url` links to. The alert's name is added as an anchor.
    runbookUrl: docs/troubleshooting/alerts.md
    namespace: ""
    additionalLabels: {}
    thresholds:
      readLatencyMs: 500
      updateLatencyMs: 1000
      fsyncMs: 100
      hangSeconds: 10
      outstandingRequests: 100
      openFilesRatio: 0.7
      pendingSyncs: 10
      elections: 3
      restarts: 3
      znodes: 1000000
      watches: 1000000
      connections: 5000
      # About half of resources.limits.memory.
      dataBytes: 536870912
      heapRatio: 0.8
      # Part of the memory for znodes, or of that for watches.
      memoryRatio: 0.8
      snapshotMs: 60000
      snapshotHours: 24
      # The alert needs both limits, because an idle member rightly has old snapshots.
      snapshotTransactions: 1000000
      volumeFreeRatio: 0.2
      certificateDays: 14

test:
  # Image of `helm test`, which needs Node.js. Absent: that of `image`, or zkcluster-node, which your
  # nodes may lack.
  image: ""
