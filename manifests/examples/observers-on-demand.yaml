# Three voters that get up to six observers while clients keep them busy.
apiVersion: zkcluster.dev/v1alpha1
kind: ZkCluster
metadata:
  name: zk
spec:
  voters: 3
  rebalanceClients: true
  rebalanceExempt: EphemeralOwners
  observers:
    autoscaling:
      minReplicas: 0
      maxReplicas: 6
      targetUtilizationPercent: 60
