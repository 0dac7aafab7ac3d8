# Takes over the claims of Bitnami's chart: docs/migrate/volumes.md.
apiVersion: zkcluster.dev/v1alpha1
kind: ZkCluster
metadata:
  # The name of the old StatefulSet.
  name: zookeeper
spec:
  adoptFrom: Bitnami
  # The old replicaCount, which is 1 by default.
  voters: 3
  # The old minServerId.
  firstId: 1
  # Only if the old release has a dataLogDir:
  # storage:
  #   log: {}
  pod:
    # The owner of the old files. Leave it out on OpenShift.
    securityContext:
      runAsUser: 1001
      runAsGroup: 1001
      fsGroup: 1001
