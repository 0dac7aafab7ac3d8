# Keys of zoo.cfg. Members restart one by one when they change; logLevel and four-letter words are
# re-read by running members.
apiVersion: zkcluster.dev/v1alpha1
kind: ZkCluster
metadata:
  name: zk
spec:
  logLevel: info
  # jute.maxbuffer
  maxBufferBytes: 4194304
  config:
    maxClientCnxns: "300"
    maxSessionTimeout: "90000"
    autopurge.snapRetainCount: "5"
    4lw.commands.whitelist: cons,dump
  pod:
    env:
      # Keys that ZooKeeper reads only from the command line.
      - name: JVMFLAGS
        value: -Dznode.container.checkIntervalMs=30000
