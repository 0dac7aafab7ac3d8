# A backup of a voter's volume, and a new ensemble that starts from it: docs/kubernetes/backup-restore.md.
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshot
metadata:
  name: zk-nightly
spec:
  source:
    # The claim of the leader: `kubectl get zk zk -o jsonpath={.status.leader}`.
    persistentVolumeClaimName: data-zk-0
---
apiVersion: zkcluster.dev/v1alpha1
kind: ZkCluster
metadata:
  name: zk-restored
spec:
  storage:
    data:
      # At least the size of the original volume.
      size: 8Gi
      restoreFrom: zk-nightly
