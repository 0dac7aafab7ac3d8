# Name of the objects. Default: the name of the release.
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

# Number of operators. One is active, the others take over if it fails. Several operators prefer different
# nodes and zones.
replicaCount: 1

pdb:
  # With several operators, a PodDisruptionBudget lets drains stop one at a time.
  create: true

# Namespaces that the operator manages. Empty: all, which needs a ClusterRole.
watchNamespaces: []

# DNS domain of this Kubernetes.
clusterDomain: cluster.local

# Checks of clusters per second, each with about fifteen requests to the API server. Clusters that need
# work are checked first, settled ones every 20 s or later.
reconcilesPerSecond: 10
# The former name of `reconcilesPerSecond`. It applies if you leave `reconcilesPerSecond` at its default.
looksPerSecond: 10

# Refuse pod settings that give access to more than the cluster: host paths and ports, volumes of others,
# root, and Secrets and ServiceAccounts without the label `zkcluster.dev/cluster: <name of the ZkCluster>`.
guardPods: false

# Log level: trace, debug, info, warn or error.
logLevel: info

crds:
  # Install the CustomResourceDefinitions with the release, and upgrade them with it.
  install: true
  # Keep them when the release is removed. Otherwise every ZkCluster is deleted, too.
  keep: true

rbac:
  # Create the operator's roles and role bindings.
  create: true
  # Permission to read nodes, volumes and StorageClasses, with which the operator detects drains, host paths and mistyped
  # classes.
  readNodes: true
  # Add the kinds to the standard roles `view`, `edit` and `admin`. Only with `crds.install`.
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
    cpu: 50m
    memory: 96Mi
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

# For manifests that are rendered without a cluster: the operator runs as the user of its image, and finds out at its
# start whether OpenShift assigns the users of members.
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
  # Allow access only to the health and metrics ports.
  enabled: true
  # `IstioAmbient` also opens port 15008, on which that mesh delivers connections.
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
    # Minutes until a cluster that is not Ready causes an alert.
    notReadyMinutes: 30
  dashboard:
    # A ConfigMap with the dashboard, for Grafana's sidecar.
    enabled: false
    # Labels by which Grafana's sidecar finds the dashboard's ConfigMap.
    labels:
      grafana_dashboard: "1"
