# A user and a chroot for Kafka's brokers (docs/start/applications.md). The Secret and the ConfigMap get the
# names of these objects, so the names must differ from those that Kafka's own chart uses.
apiVersion: zkcluster.dev/v1alpha1
kind: ZkUser
metadata: {name: kafka-zk}
spec: {cluster: zk, username: kafka}
---
apiVersion: zkcluster.dev/v1alpha1
kind: ZkNode
metadata: {name: kafka-zk}
spec:
  cluster: zk
  path: /kafka
  acl: [{user: kafka-zk}]
