# Takes over the claims of pravega's operator: docs/migrate/volumes.md.
apiVersion: zkcluster.dev/v1alpha1
kind: ZkCluster
metadata:
  # The name of the ZookeeperCluster.
  name: zk
spec:
  adoptFrom: Pravega
  # The old replicas.
  voters: 3
  config:
    # The four-letter words that pravega's servers allow, and ours don't by default.
    4lw.commands.whitelist: cons,envi,crst
  pod:
    # For NetworkPolicies and monitors that select the old pods.
    labels:
      app: zk
      kind: ZookeeperMember
