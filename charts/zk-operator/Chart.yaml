apiVersion: v2
name: zk-operator
description: Runs ZooKeeper ensembles on Kubernetes
type: application
version: 0.9.0
appVersion: 0.9.0
kubeVersion: ">=1.29.0-0"
keywords: [zookeeper, operator, coordination]
