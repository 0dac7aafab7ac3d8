# Takes over a running ensemble, here a release "old" of Bitnami's chart in the same namespace.
# status.migration.next names each further step: docs/migrate/live.md.
apiVersion: zkcluster.dev/v1alpha1
kind: ZkCluster
metadata:
  name: zk
spec:
  migrateFrom:
    servers: old-zookeeper.default.svc.cluster.local:2181
    stage: Check
