# A starting point for production. docs/kubernetes/production.md explains each choice.
apiVersion: zkcluster.dev/v1alpha1
kind: ZkCluster
metadata:
  name: zk
spec:
  voters: 3
  resources:
    requests: {cpu: "1", memory: 2Gi}
    limits: {memory: 2Gi}
  storage:
    data: {size: 20Gi}
  networkPolicy:
    clients: Labelled
  backup:
    destination:
      url: s3://backups/apps/zk
      region: us-east-1
      secretName: s3-keys
    retention: 7d
  restore: {}
