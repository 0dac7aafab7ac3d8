apiVersion: v2
name: zk-cluster
description: One ZooKeeper ensemble, as a ZkCluster for the operator of the chart zk-operator
type: application
version: 0.9.0
appVersion: 0.9.0
kubeVersion: ">=1.29.0-0"
keywords: [zookeeper, coordination]
