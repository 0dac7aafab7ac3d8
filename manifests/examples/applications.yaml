# An application with its own user, subtree and quota. Its pods get the connect string from the ConfigMap
# `orders`, and the log-in from the Secret `orders`. See docs/kubernetes/authentication.md.
# The ZkCluster `zk` must exist, and have `spec.auth`.
apiVersion: zkcluster.dev/v1alpha1
kind: ZkUser
metadata:
  name: orders
spec:
  cluster: zk
---
apiVersion: zkcluster.dev/v1alpha1
kind: ZkNode
metadata:
  name: orders
spec:
  cluster: zk
  path: /orders
  acl:
    - user: orders
  quota:
    znodes: 10000
    bytes: 50Mi
