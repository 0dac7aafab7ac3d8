/** What the scenarios with an archive share. */
import assert from 'node:assert/strict'
import type { ZkBackupStatus, ZkClusterStatus } from '../../../operator/api/types.ts'
import { S3Server } from '../../interop/backups/s3-server.ts'
import { poll } from '../../interop/harness/wait.ts'
import { apply, kubectl, read } from './kube.ts'

export const API = 'zkcluster.dev/v1alpha1'
const WAIT_MS = 300_000

/** An address of this machine that pods can reach. */
export async function controlPlaneAddress(): Promise<string> {
  const [, plane] = /"serverAddress": ?"([^":]+)/.exec(await kubectl('get', '--raw', '/api')) ?? []
  assert.ok(plane !== undefined, 'the control plane has an address')
  return plane
}

/** SeaweedFS beside the control plane. */
export async function startStore(): Promise<S3Server> {
  return await S3Server.start('seaweedfs', await controlPlaneAddress())
}

export function has({ conditions = [] }: ZkClusterStatus, type: string, reason: string): boolean {
  return conditions.some(each => each.type === type && each.reason === reason)
}

export const isArchiving = (status: ZkClusterStatus): boolean =>
  has(status, 'Ready', 'Settled') && has(status, 'BackupHealthy', 'Archiving')

interface Clusters {
  readonly awaitStatus: (
    name: string,
    isSo: (status: ZkClusterStatus) => boolean,
  ) => Promise<ZkClusterStatus>
  readonly create: (name: string, spec: object) => Promise<void>
  readonly takeCopy: (name: string, cluster?: string) => Promise<ZkBackupStatus>
}

export function clustersIn(namespace: string): Clusters {
  async function awaitStatus(
    name: string,
    isSo: (status: ZkClusterStatus) => boolean,
  ): Promise<ZkClusterStatus> {
    let last: ZkClusterStatus = {}
    const check = async (): Promise<ZkClusterStatus | undefined> => {
      last = (await read<{ status?: ZkClusterStatus }>('-n', namespace, 'zk', name)).status ?? {}
      return isSo(last) ? last : undefined
    }
    return await poll(String(isSo), check, WAIT_MS, 1000).catch((cause: unknown) => {
      throw new Error(`${String(isSo)}: ${JSON.stringify(last, null, 1)}`, { cause })
    })
  }

  function create(name: string, spec: object): Promise<void> {
    return apply({
      apiVersion: API,
      kind: 'ZkCluster',
      metadata: { name, namespace },
      spec,
    })
  }

  async function takeCopy(name: string, cluster: string = 'zk'): Promise<ZkBackupStatus> {
    await apply({
      apiVersion: API,
      kind: 'ZkBackup',
      metadata: { name, namespace },
      spec: { cluster },
    })
    await kubectl(
      '-n',
      namespace,
      'wait',
      '--for=condition=Complete',
      `zkbackup/${name}`,
      '--timeout=120s',
    )
    return (await read<{ status: ZkBackupStatus }>('-n', namespace, 'zkbackup', name)).status
  }

  return { awaitStatus, create, takeCopy }
}
