/** The custom resource types as the operator handles them: metadata, spec and last status. */
import type {
  ZkBackupStatus,
  ZkClusterSpec,
  ZkClusterStatus,
  ZkObserversSpec,
  ZkObserversStatus,
} from './types.ts'

export interface ObjectMeta {
  readonly name: string
  readonly namespace: string
  readonly uid: string
  readonly resourceVersion: string
  readonly generation: number
  readonly createdMs: number
  readonly annotations: Readonly<Record<string, string>>
  readonly isDeleting: boolean
}

export interface ZkCluster {
  readonly meta: ObjectMeta
  readonly spec: ZkClusterSpec
  readonly status: ZkClusterStatus
  /** The server id of the first voter, as the operator has observed it. The default is 1. */
  readonly firstId?: number
}

export interface ZkObservers {
  readonly meta: ObjectMeta
  readonly spec: ZkObserversSpec
  readonly status: ZkObserversStatus
  /** Uid of the cluster whose `spec.observers` created this pool. */
  readonly ownerUid: string | undefined
}

export interface ZkBackup {
  readonly meta: ObjectMeta
  readonly status: ZkBackupStatus
}
