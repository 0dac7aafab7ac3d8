# Name of the objects. Absent: the name of the release.
fullnameOverride: ""

# Image of the operator.
image:
  repository: zkcluster-operator
  # Absent: the chart's appVersion.
  tag: ""
  digest: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# Image of members, unless their ZkCluster sets another.
nodeImage:
  repository: zkcluster-node
  # Absent: the chart's appVersion.
  tag: ""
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
# The former name of reconcilesPerSecond. It counts if that has its default.
looksPerSecond: 10

# Refuse pod settings that give access to more than the cluster: host paths and ports, volumes of others,
# root, and Secrets and ServiceAccounts without the label `zkcluster.dev/cluster: <name of the ZkCluster>`.
guardPods: false

# trace, debug, info, warn or error.
logLevel: info

crds:
  # Install the CustomResourceDefinitions with the release, and upgrade them with it.
  install: true
  # Keep them when the release is removed. Otherwise every ZkCluster is deleted, too.
  keep: true

rbac:
  create: true
  # Permission to read nodes, volumes and StorageClasses, with which the operator detects drains, host paths and mistyped
  # classes.
  readNodes: true
  # Add the kinds to the standard roles `view`, `edit` and `admin`. Only with `crds.install`.
  aggregate: true

serviceAccount:
  create: true
  # Absent: the name of the release.
  name: ""
  annotations: {}

resources:
  requests:
    cpu: 50m
    memory: 96Mi
  limits:
    memory: 512Mi

startupProbe:
  periodSeconds: 2
  timeoutSeconds: 10
  failureThreshold: 150
livenessProbe:
  periodSeconds: 20
  timeoutSeconds: 15
  failureThreshold: 6
readinessProbe:
  periodSeconds: 5
  timeoutSeconds: 10
  failureThreshold: 6

podLabels: {}
podAnnotations: {}
nodeSelector: {}
tolerations: []
# Replaces the spreading over nodes.
affinity: {}
# Replaces the spreading over zones.
topologySpreadConstraints: []
priorityClassName: ""

# For manifests that are rendered without a cluster: the operator runs as the user of its image, and finds out at its
# start whether OpenShift assigns the users of members.
detectOpenShift: false

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1000
  runAsGroup: 1000
  seccompProfile:
    type: RuntimeDefault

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
    enabled: false
    interval: 30s
    labels: {}
  # The same through the Service. Use one of the two.
  serviceMonitor:
    enabled: false
    interval: 30s
    labels: {}
  prometheusRule:
    enabled: false
    # The page that each alert's `runbook_url` links to. The alert's name is added as an anchor.
    runbookUrl: docs/troubleshooting/alerts.md
    labels: {}
    # Minutes until a cluster that is not Ready causes an alert.
    notReadyMinutes: 30
  dashboard:
    # A ConfigMap with the dashboard, for Grafana's sidecar.
    enabled: false
    labels:
      grafana_dashboard: "1"
