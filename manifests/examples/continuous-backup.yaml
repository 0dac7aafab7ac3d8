# Continuous backups in a bucket. If the ZkCluster and its claims are lost, this same manifest
# brings the newest state back. The first time, the archive is empty, and so is the ensemble.
# See docs/kubernetes/backup-restore.md.
apiVersion: zkcluster.dev/v1alpha1
kind: ZkCluster
metadata:
  name: zk
spec:
  backup:
    destination:
      url: s3://backups/apps/zk
      # Has the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
      secretName: s3-keys
    schedule: "0 */6 * * *"
    retention: 30d
  restore: {}
---
# One more full copy, now: kubectl wait --for=condition=Complete zkbackup/before-upgrade
apiVersion: zkcluster.dev/v1alpha1
kind: ZkBackup
metadata:
  name: before-upgrade
spec:
  cluster: zk
