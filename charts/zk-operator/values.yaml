# Name of the operator's Deployment and other objects. Default: the name of the release.
fullnameOverride: ""

image:
  # Repository of the operator's image, including the registry.
  repository: zkcluster-operator
  # Image tag. Default: the chart's appVersion.
  tag: ""
  # Image digest, such as `sha256:…`. It takes precedence over the tag.
  digest: ""
  # When nodes pull the image: IfNotPresent, Always or Never.
  pullPolicy: IfNotPresent
  # Secrets with credentials for the image's registry.
  pullSecrets: []

nodeImage:
  # Repository of the members' image, for ZkClusters that don't set `spec.image`.
  repository: zkcluster-node
  # Tag of the members' image. Default: the chart's appVersion.
  tag: ""
  # Digest of the members' image. It takes precedence over the tag.
  digest: ""

# How many ensembles may take a new `nodeImage` at the same time. An ensemble that doesn't become healthy again keeps
# its turn, so a bad image reaches no more than this number. With 0, there is no limit.
maxConcurrentUpgrades: 1

# Number of operator replicas. One replica is active, and another takes over if it fails. Replicas are spread across
# nodes and zones where possible.
replicaCount: 2

pdb:
  # If there are several replicas, create a PodDisruptionBudget that lets node drains evict only one at a time.
  create: true

# Namespaces that the operator manages. Default: all namespaces, which needs a ClusterRole.
watchNamespaces: []

# DNS domain of the Kubernetes cluster.
clusterDomain: cluster.local

# Lets the operator watch the Secrets that it has created, instead of reading each of them two or three times a minute. We
# recommend it for more than about a hundred ZkUsers or ten ensembles. It grants `list` and `watch` on all Secrets in the
# watched namespaces, because RBAC can't select by label.
watchSecrets: false

# Maximum number of reconciliations per second. One that finds work makes about fifteen requests to the API server. Clusters
# that need work come first, and healthy ones are checked at most every 20 seconds.
reconcilesPerSecond: 10

# Reject ZkCluster settings that would give a pod access to anything outside its cluster. These are host paths, host
# ports, other workloads' volumes, running as root, and Secrets or ServiceAccounts without the label
# `zkcluster.dev/cluster: <name of the ZkCluster>`.
guardPods: false

# Log level: trace, debug, info, warn or error.
logLevel: info

crds:
  # Install the CustomResourceDefinitions with the release, and upgrade them with it.
  install: true
  # Keep the CustomResourceDefinitions when you uninstall the release. If false, uninstalling deletes every ZkCluster.
  keep: true

rbac:
  # Create the operator's roles and role bindings.
  create: true
  # Let the operator read nodes, PersistentVolumes and StorageClasses. It uses them to detect node drains, host paths
  # and mistyped StorageClass names.
  readNodes: true
  # Add permissions for the custom resources to the standard roles `view`, `edit` and `admin`. It needs
  # `crds.install`.
  aggregate: true

serviceAccount:
  # Create the operator's ServiceAccount. If false, it must already exist.
  create: true
  # Name of the operator's ServiceAccount. Default: the name of the release.
  name: ""
  # Annotations of the ServiceAccount that the chart creates.
  annotations: {}

# Resource requests and limits of the operator.
resources:
  requests:
    cpu: 100m
    memory: 128Mi
  limits:
    memory: 512Mi

startupProbe:
  # Seconds between startup probes.
  periodSeconds: 2
  # Seconds to wait for the answer to a startup probe.
  timeoutSeconds: 10
  # Number of failed probes in a row after which a starting container is restarted.
  failureThreshold: 150
livenessProbe:
  # Seconds between liveness probes.
  periodSeconds: 20
  # Seconds to wait for the answer to a liveness probe.
  timeoutSeconds: 15
  # Number of failed probes in a row after which the container is restarted.
  failureThreshold: 6
readinessProbe:
  # Seconds between readiness probes.
  periodSeconds: 5
  # Seconds to wait for the answer to a readiness probe.
  timeoutSeconds: 10
  # Number of failed probes in a row after which the pod is marked as not ready.
  failureThreshold: 6

# Labels for every object of this chart, and for the operator's Lease. Each ZkCluster has its own `spec.labels`.
commonLabels: {}
# Additional labels for the pods.
podLabels: {}
# Additional annotations for the pods.
podAnnotations: {}
# Labels that a node must have to run the operator.
nodeSelector: {}
# Tolerations for the operator.
tolerations: []
# Affinity rules for the operator. They replace the default spreading over nodes.
affinity: {}
# Topology spread constraints for the operator. They replace the default spreading over zones.
topologySpreadConstraints: []
# PriorityClass for the operator.
priorityClassName: ""

# Set this if you render the manifests without access to the cluster, as with `helm template`. The operator then runs
# as the user of its image, and detects OpenShift when it starts.
detectOpenShift: false

# Security context of the operator's pod.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  seccompProfile:
    type: RuntimeDefault

# Security context of the operator's container.
containerSecurityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]

networkPolicy:
  # Create a NetworkPolicy that only allows connections to the operator's health and metrics ports.
  enabled: true
  # Set this to `IstioAmbient` to also allow port 15008, which Istio's ambient mode uses for all connections.
  mesh: ""

metrics:
  podMonitor:
    # Create a PodMonitor for the Prometheus operator.
    enabled: false
    # Time between scrapes.
    interval: 30s
    # Labels by which your Prometheus selects the PodMonitor.
    labels: {}
  serviceMonitor:
    # Create a ServiceMonitor. Enable either this or the PodMonitor.
    enabled: false
    # Time between scrapes.
    interval: 30s
    # Labels by which your Prometheus selects the ServiceMonitor.
    labels: {}
  prometheusRule:
    # Create a PrometheusRule with the alerts.
    enabled: false
    # The page that each alert's `runbook_url` links to. The alert's name is added as an anchor.
    runbookUrl: docs/troubleshooting/alerts.md
    # Labels by which your Prometheus selects the PrometheusRule.
    labels: {}
    # An alert fires when a cluster hasn't been Ready for this many minutes.
    notReadyMinutes: 30
  dashboard:
    # Create a ConfigMap with the Grafana dashboard, which Grafana's sidecar can load.
    enabled: false
    # Labels by which Grafana's sidecar finds the dashboard's ConfigMap.
    labels:
      grafana_dashboard: "1"
