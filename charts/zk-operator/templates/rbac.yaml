{{- define "zk-operator.rules" -}}
# The objects that users write.
- apiGroups: [zkcluster.dev]
  resources: [zkclusters, zkbackups, zkusers]
  verbs: [get, list, watch]
# `patch` is for the finalizer of ZkNodes with whenDeleted: Delete.
- apiGroups: [zkcluster.dev]
  resources: [zknodes]
  verbs: [get, list, watch, patch]
# Creates and deletes the pool of spec.observers, and sets replicas of pools with autoscaling.
- apiGroups: [zkcluster.dev]
  resources: [zkobservers]
  verbs: [get, list, watch, create, patch, delete]
# Conditions, members and addresses.
- apiGroups: [zkcluster.dev]
  resources: [zkclusters/status, zkobservers/status, zkbackups/status, zkusers/status, zknodes/status]
  verbs: [patch]
# Some API servers require this to set owner references that block deletion.
- apiGroups: [zkcluster.dev]
  resources: [zkclusters/finalizers, zkobservers/finalizers]
  verbs: [update]
# Members. `delete` is for recreating a StatefulSet without its pods, when claims have grown.
- apiGroups: [apps]
  resources: [statefulsets]
  verbs: [get, list, watch, create, patch, delete]
# The archiver of spec.backup.
- apiGroups: [apps]
  resources: [deployments]
  verbs: [get, list, watch, create, patch, delete]
# The restore of spec.restore.
- apiGroups: [batch]
  resources: [jobs]
  verbs: [get, list, watch, create, patch, delete]
# Shows which configurations a rollback of a StatefulSet needs. They are kept.
# The patch adds the labels of spec.labels.
- apiGroups: [apps]
  resources: [controllerrevisions]
  verbs: [list, watch, patch]
# The operator replaces broken members by deleting their pods. An annotation speeds up new passwords.
- apiGroups: [""]
  resources: [pods]
  verbs: [get, list, watch, patch, delete]
# It restarts ready members by evicting them, so that restarts and drains share one budget.
- apiGroups: [""]
  resources: [pods/eviction]
  verbs: [create]
# For marks on disks, expansion, deletion with whenScaled: Delete or for another class, and restoring a snapshot.
- apiGroups: [""]
  resources: [persistentvolumeclaims]
  verbs: [get, list, watch, create, patch, delete]
# Configurations and Services of single members are created and deleted.
- apiGroups: [""]
  resources: [configmaps, services]
  verbs: [get, list, watch, create, patch, delete]
# The ServiceAccounts of members and of backups, which have no permissions.
- apiGroups: [""]
  resources: [serviceaccounts]
  verbs: [get, list, watch, create, patch]
# Passwords, and keys for TLS. The operator reads Secrets by name, and lists none without watchSecrets.
- apiGroups: [""]
  resources: [secrets]
  verbs: [get, create, patch{{ if .Values.watchSecrets }}, list, watch{{ end }}]
# Limits drains to one voter at a time. `delete` is for clusters whose spec disables the budget.
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [get, list, watch, create, patch, delete]
# Protects the ports between members. `delete` is for clusters whose spec disables the policy.
- apiGroups: [networking.k8s.io]
  resources: [networkpolicies]
  verbs: [get, list, watch, create, patch, delete]
# Shows whether observers have used up the quota that a voter needs.
- apiGroups: [""]
  resources: [resourcequotas]
  verbs: [list]
# Reports steps, and shows why Kubernetes refuses to create a pod.
- apiGroups: [""]
  resources: [events]
  verbs: [list, create]
{{- end -}}

{{- $name := include "zk-operator.name" . -}}
{{- $clusterWide := include "zk-operator.clusterWide" . -}}
{{- $account := include "zk-operator.serviceAccount" . -}}
{{- if .Values.serviceAccount.create }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $account }}
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "zk-operator.labels" . | nindent 4 }}
  {{- with .Values.serviceAccount.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
---
{{- end }}
{{- if .Values.rbac.create }}
{{- if not .Values.watchNamespaces }}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $clusterWide }}
  labels:
    {{- include "zk-operator.labels" . | nindent 4 }}
rules:
  {{- include "zk-operator.rules" . | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $clusterWide }}
  labels:
    {{- include "zk-operator.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $clusterWide }}
subjects:
  - kind: ServiceAccount
    name: {{ $account }}
    namespace: {{ .Release.Namespace }}
---
{{- end }}
{{- range .Values.watchNamespaces }}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  namespace: {{ . }}
  labels:
    {{- include "zk-operator.labels" $ | nindent 4 }}
rules:
  {{- include "zk-operator.rules" $ | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  namespace: {{ . }}
  labels:
    {{- include "zk-operator.labels" $ | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}
subjects:
  - kind: ServiceAccount
    name: {{ $account }}
    namespace: {{ $.Release.Namespace }}
---
{{- end }}
{{- if .Values.rbac.readNodes }}
# Shows whether a node is being drained, and its zone. Nodes belong to no namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $clusterWide }}-nodes
  labels:
    {{- include "zk-operator.labels" . | nindent 4 }}
rules:
  # `list` shows whether the zone or node of a Pending voter's volume has been lost.
  - apiGroups: [""]
    resources: [nodes]
    verbs: [get, list, watch]
  # Shows which nodes can mount a volume, and before an adoption whether it ignores fsGroup.
  - apiGroups: [""]
    resources: [persistentvolumes]
    verbs: [get]
  # No voter gives up its disk for a StorageClass that does not exist.
  - apiGroups: [storage.k8s.io]
    resources: [storageclasses]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ $clusterWide }}-nodes
  labels:
    {{- include "zk-operator.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: {{ $clusterWide }}-nodes
subjects:
  - kind: ServiceAccount
    name: {{ $account }}
    namespace: {{ .Release.Namespace }}
---
{{- end }}
# Selects the active operator, and stores the order of upgrades.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-lease
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "zk-operator.labels" . | nindent 4 }}
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-lease
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "zk-operator.labels" . | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ $name }}-lease
subjects:
  - kind: ServiceAccount
    name: {{ $account }}
    namespace: {{ .Release.Namespace }}
{{- end }}
