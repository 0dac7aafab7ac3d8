# Three voters that no other pod can join. The operator issues and renews their certificates.
apiVersion: zkcluster.dev/v1alpha1
kind: ZkCluster
metadata:
  name: zk
spec:
  tls:
    members: {}
