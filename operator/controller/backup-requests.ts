/**
 * Handles ZkBackup objects. Each one asks the archiver for one backup. They are handled
 * independently of the steps that the operator plans for the cluster.
 */

import { ignoreKubeError } from '../../lib/kubernetes/errors.ts'
import { textOfBase64 } from '../../lib/wire/base64.ts'
import type { ActPorts } from '../act/act.ts'
import { KINDS } from '../api/kinds.ts'
import type { ZkBackup } from '../api/objects.ts'
import { textAt } from '../api/read.ts'
import type { ZkBackupStatus } from '../api/types.ts'
import { ARCHIVER_TOKEN_KEY } from '../desired/backup.ts'
import { names } from '../desired/names.ts'
import { observeBackupRequests } from '../observe/backups.ts'
import { backupProblem } from '../plan/recovery/backups.ts'
import { type ConditionFinding, conditionFalse, conditionTrue } from '../plan/status/finding.ts'
import type { KubeApi } from '../ports/kube-api.ts'
import type { ObservedState } from '../ports/observed.ts'
import { writeStatus } from './write-status.ts'

function isOpen({ meta, status }: ZkBackup): boolean {
  return !meta.isDeleting && status.zxid === undefined
}

/**
 * Passes unfinished ZkBackups to the archiver. Returns whether the archiver is working on something
 * that a user is waiting for.
 */
export async function serveBackupRequests(
  ports: ActPorts,
  observed: ObservedState,
): Promise<boolean> {
  const { backups, nowMs } = observed
  const trouble = backupProblem(observed)
  const { answer, address } = backups.archiver ?? {}
  let isBusy = trouble?.isUnknown === true && address !== undefined
  for (const request of backups.requests.filter(isOpen)) {
    const write = (finding: ConditionFinding, copy: ZkBackupStatus = {}): Promise<void> =>
      writeBackupStatus(ports.kube, request, finding, copy, nowMs)
    const copy = answer?.requests[request.meta.uid]
    if (copy !== undefined && copy !== null) {
      const { timeline, zxid, time, znodes, bytes } = copy
      const message = `the copy of ${zxid} is stored and verified`
      await write(conditionTrue('Verified', message), { timeline, zxid, time, znodes, bytes })
    } else if (observed.cluster.spec.backup === undefined) {
      await write(conditionFalse('NoDestination', 'the ZkCluster has no spec.backup'))
    } else if (answer === undefined || address === undefined || trouble?.reason === 'Stopped') {
      const { reason, message } = trouble ?? answer!
      await write(conditionFalse(reason, message))
    } else {
      isBusy = true
      const refusal = copy === null ? undefined : await ask(ports, observed, address, request)
      if (refusal !== undefined)
        await write(conditionFalse('ArchiverUnheard', `the archiver refuses: ${refusal}`))
      else if (trouble && !trouble.isUnknown)
        await write(conditionFalse(trouble.reason, trouble.message))
      else await write(conditionFalse('Copying', 'the archiver takes the copy, and verifies it'))
    }
  }
  return isBusy
}

async function ask(
  { kube, ensemble }: ActPorts,
  { cluster: { meta } }: ObservedState,
  address: string,
  request: ZkBackup,
): Promise<string | undefined> {
  const secret = await kube.get({
    ...KINDS.secret,
    namespace: meta.namespace,
    name: names.secret(meta.name),
  })
  const token = textOfBase64(textAt(secret, 'data', ARCHIVER_TOKEN_KEY) ?? '')
  return await ensemble.requestCopy(address, token, request.meta.uid)
}

/** Refuses the ZkBackups of a cluster that doesn't exist. */
export async function refuseBackupRequests(
  kube: KubeApi,
  namespace: string,
  cluster: string,
  nowMs: number,
): Promise<void> {
  const finding = conditionFalse(
    'ClusterNotFound',
    `there is no ZkCluster ${cluster} in ${namespace}`,
  )
  for (const request of (await observeBackupRequests(kube, namespace, cluster)).filter(isOpen)) {
    await writeBackupStatus(kube, request, finding, {}, nowMs)
  }
}

/**
 * Writes the status of a ZkBackup, unless the ZkBackup has been deleted and recreated since it was
 * observed. A recreated ZkBackup asks for a newer copy of the data, so it must not get the old
 * one's status.
 */
async function writeBackupStatus(
  kube: KubeApi,
  request: ZkBackup,
  finding: ConditionFinding,
  copy: ZkBackupStatus,
  nowMs: number,
): Promise<void> {
  // Also write a condition named Ready, because that is the only condition that Helm 4 and Flux
  // wait for.
  const findings = new Map([
    ['Complete', finding],
    ['Ready', finding],
  ])
  const written = writeStatus(kube, { ...request, kind: KINDS.backup }, findings, copy, nowMs)
  await ignoreKubeError('NotFound', ignoreKubeError('Conflict', written))
}
