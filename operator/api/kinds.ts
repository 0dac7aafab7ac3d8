/** The kinds of Kubernetes objects that the operator reads or writes. */

import { API_VERSION } from '../../lib/kubernetes/zk-cluster.ts'
import type { ObjectKey } from './manifest.ts'

export type Kind = Pick<ObjectKey, 'apiVersion' | 'kind'>

type KindName =
  | 'cluster'
  | 'pool'
  | 'backup'
  | 'user'
  | 'znode'
  | 'statefulSet'
  | 'deployment'
  | 'job'
  | 'revision'
  | 'pod'
  | 'claim'
  | 'configMap'
  | 'service'
  | 'account'
  | 'secret'
  | 'budget'
  | 'networkPolicy'
  | 'quota'
  | 'node'
  | 'storageClass'
  | 'volume'
  | 'lease'
  | 'event'

export const KINDS: Readonly<Record<KindName, Kind>> = {
  cluster: { apiVersion: API_VERSION, kind: 'ZkCluster' },
  pool: { apiVersion: API_VERSION, kind: 'ZkObservers' },
  backup: { apiVersion: API_VERSION, kind: 'ZkBackup' },
  user: { apiVersion: API_VERSION, kind: 'ZkUser' },
  znode: { apiVersion: API_VERSION, kind: 'ZkNode' },
  statefulSet: { apiVersion: 'apps/v1', kind: 'StatefulSet' },
  deployment: { apiVersion: 'apps/v1', kind: 'Deployment' },
  job: { apiVersion: 'batch/v1', kind: 'Job' },
  revision: { apiVersion: 'apps/v1', kind: 'ControllerRevision' },
  pod: { apiVersion: 'v1', kind: 'Pod' },
  claim: { apiVersion: 'v1', kind: 'PersistentVolumeClaim' },
  configMap: { apiVersion: 'v1', kind: 'ConfigMap' },
  service: { apiVersion: 'v1', kind: 'Service' },
  account: { apiVersion: 'v1', kind: 'ServiceAccount' },
  secret: { apiVersion: 'v1', kind: 'Secret' },
  budget: { apiVersion: 'policy/v1', kind: 'PodDisruptionBudget' },
  networkPolicy: { apiVersion: 'networking.k8s.io/v1', kind: 'NetworkPolicy' },
  quota: { apiVersion: 'v1', kind: 'ResourceQuota' },
  node: { apiVersion: 'v1', kind: 'Node' },
  storageClass: { apiVersion: 'storage.k8s.io/v1', kind: 'StorageClass' },
  volume: { apiVersion: 'v1', kind: 'PersistentVolume' },
  lease: { apiVersion: 'coordination.k8s.io/v1', kind: 'Lease' },
  event: { apiVersion: 'v1', kind: 'Event' },
}
