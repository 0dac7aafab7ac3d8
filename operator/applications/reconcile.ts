/**
 * Reconciles the ZkUsers and ZkNodes of a cluster. This work has its own queue, so it neither waits
 * for a rolling restart nor delays the repair of a member.
 */

import type { Clock } from '../../lib/base/ports.ts'
import { KubeError } from '../../lib/kubernetes/errors.ts'
import { credentialsForPod } from '../act/credentials.ts'
import { KINDS } from '../api/kinds.ts'
import type { ZkCluster } from '../api/objects.ts'
import { annotationOf, objectAt } from '../api/read.ts'
import { withAdoptions } from '../controller/adoptions.ts'
import { checkingEnsemble, checkingKube, foundWork, unlessWorkFound } from '../controller/check.ts'
import type { ReconcileResult } from '../controller/queue.ts'
import { writeReadyStatus } from '../controller/write-status.ts'
import { Annotation } from '../desired/labels.ts'
import { names } from '../desired/names.ts'
import { readCluster } from '../observe/resources.ts'
import type { ConditionFinding } from '../plan/status/finding.ts'
import { conditionFalse } from '../plan/status/finding.ts'
import type { EnsembleApi } from '../ports/ensemble-api.ts'
import type { LiveObject } from '../ports/kube-api.ts'
import type { Pki } from '../ports/pki.ts'
import type { TreeApi, TreeSession } from '../ports/tree-api.ts'
import { findTenant, reasonToKeepData, refusedNodes } from './admission.ts'
import { mayWriteLoginsSecret, reconcileAuth } from './cluster-auth.ts'
import { deleteData, FINALIZER, reconcileFinalizer, removeFinalizer } from './deletion.ts'
import { checkEarlierRoot } from './earlier-data.ts'
import { readLogins } from './logins.ts'
import { type MemberPod, observeMembers } from './members.ts'
import { type NodeState, reconcileNode } from './nodes.ts'
import { findingFromError } from './not-ready.ts'
import {
  type Application,
  type Applications,
  type ListPorts,
  listApplications,
  listNodesLive,
  wasReady,
  type ZkNode,
} from './objects.ts'
import type { PasswordPorts } from './passwords.ts'
import { applyTenantQuotas, type TenantQuotas } from './quotas.ts'
import { judgeUsers, userStatus } from './users.ts'

export interface ApplicationPorts extends PasswordPorts, ListPorts {
  readonly ensemble: EnsembleApi
  readonly tree: TreeApi
  readonly pki: Pki
  readonly clock: Clock
  /**
   * Why the logins of a cluster (`namespace/name`) couldn't be updated in its last pass. The
   * reconciliation of the cluster reports this in the condition LoginsApplied. It is kept in
   * memory, because the Secret that would record it may be the very thing that can't be written.
   */
  readonly loginFailures: Map<string, string>
}

/** What a pass has found out about the Secret with the logins. */
interface LoginsOutcome {
  isWritten: boolean
  failure: string | undefined
}

/**
 * The pause before the next reconciliation: `wait` if work is left, and `rest` otherwise. The
 * operator doesn't watch users' Secrets, so it notices a changed password only in the next
 * reconciliation.
 */
const AGAIN_MS = { wait: 2000, rest: 30_000 } as const

/** The reasons for not being ready that go away without any action by a user. */
const PASSING: readonly string[] = [
  'ClusterNotReady',
  'Delivering',
  'ObjectDeleting',
  'RestartNeeded',
  'KubernetesConflict',
  'KubernetesUnavailable',
]

/**
 * Runs one pass, which begins as a check unless `expectsWork` is true. Rejects with KubeError if
 * the cluster or its Secret can't be read or written.
 */
export async function reconcileApplications(
  ports: ApplicationPorts,
  namespace: string,
  name: string,
  expectsWork: boolean = false,
): Promise<ReconcileResult> {
  const outcome: LoginsOutcome = { isWritten: false, failure: undefined }
  try {
    const checked = expectsWork
      ? undefined
      : await unlessWorkFound(check(ports, namespace, name, outcome))
    if (checked !== undefined) return checked
    outcome.isWritten = false
    outcome.failure = undefined
    return await runPass({ ...ports, kube: withAdoptions(ports.kube) }, namespace, name, outcome)
  } catch (error) {
    if (!outcome.isWritten) outcome.failure = error instanceof Error ? error.message : String(error)
    throw error
  } finally {
    if (outcome.failure === undefined) ports.loginFailures.delete(`${namespace}/${name}`)
    else ports.loginFailures.set(`${namespace}/${name}`, outcome.failure)
  }
}

/** Runs a pass that reads from the cache and changes nothing (controller/check.ts). */
async function check(
  ports: ApplicationPorts,
  namespace: string,
  name: string,
  outcome: LoginsOutcome,
): Promise<ReconcileResult | undefined> {
  const { index } = ports
  if (index === undefined) return undefined
  const { cache } = index
  const kube = checkingKube(ports.kube, {
    // A cluster without `spec.auth` has no Secret with logins, so don't keep asking for it.
    get: async key =>
      key.name === names.logins(name) && cache.lacks(key) ? undefined : await index.get(key),
    list: (...args) => cache.list(...args),
  })
  const ensemble = checkingEnsemble(ports.ensemble)
  const tree: TreeApi = { open: (host, as) => ports.tree.open(host, as, foundWork) }
  return await runPass(
    { ...ports, kube: withAdoptions(kube), ensemble, tree },
    namespace,
    name,
    outcome,
  )
}

async function runPass(
  ports: ApplicationPorts,
  namespace: string,
  name: string,
  outcome: LoginsOutcome,
): Promise<ReconcileResult> {
  const { kube, namespaces } = ports
  const isManaged = namespaces.includes('') || namespaces.includes(namespace)
  const objects = await listApplications(ports, { namespace, name })
  const found = isManaged ? await kube.get({ ...KINDS.cluster, namespace, name }) : undefined
  const cluster = found && readCluster(found)
  if (cluster === undefined || cluster.meta.isDeleting) {
    const message = isManaged
      ? `there is no ZkCluster ${name} in ${namespace}`
      : `the operator of this namespace does not manage ${namespace}`
    const isDone = await abandon(ports, objects, conditionFalse('ClusterNotFound', message))
    return { againMs: isDone ? undefined : AGAIN_MS.wait, failed: false }
  }
  const secret = await kube.get({ ...KINDS.secret, namespace, name: names.logins(name) })
  const isClosed = secret !== undefined && annotationOf(secret, Annotation.rootClosed) === 'true'
  const isUsed =
    objects.users.length + objects.nodes.length > 0 || cluster.spec.tenants !== undefined
  const checkRoot = (): Promise<boolean> =>
    checkEarlierRoot(kube, cluster, isClosed || cluster.spec.auth?.closeRoot === true, async () =>
      openTree(ports, cluster, await observeMembers(ports, cluster.meta)),
    )
  if (!isUsed && cluster.spec.auth === undefined && !isClosed) {
    return { againMs: (await checkRoot()) ? undefined : AGAIN_MS.rest, failed: false }
  }
  const isDone = cluster.spec.paused
    ? await pause(ports, objects)
    : await serve(ports, cluster, secret, objects, outcome)
  await checkRoot()
  const isSettled = isDone || cluster.spec.stopped
  return { againMs: isSettled ? AGAIN_MS.rest : AGAIN_MS.wait, failed: false, isSettled }
}

/**
 * Calls `work` for each object, one after the other, and continues after a KubeError. Returns true
 * if every call has returned true, which means that no work is left.
 */
async function each<T>(
  objects: readonly T[],
  work: (one: T) => Promise<boolean>,
): Promise<boolean> {
  let isDone = true
  for (const object of objects) {
    const isOver = await work(object).catch((error: unknown) => {
      if (error instanceof KubeError) return false
      throw error
    })
    isDone &&= isOver
  }
  return isDone
}

async function report<Status extends Application['status']>(
  { kube, clock }: ApplicationPorts,
  object: Application<unknown, Status>,
  finding: ConditionFinding,
  status: Status,
): Promise<boolean> {
  const isWritten = await writeReadyStatus(kube, object, finding, status, clock.wallMs())
  return isWritten && !PASSING.includes(finding.reason)
}

/**
 * Handles the ZkUsers and ZkNodes whose cluster doesn't exist. A ZkNode keeps its status, and so
 * remains the owner of its znode path. That matters because a new ZkCluster with the same name may
 * reuse the old disks, which still hold the znode.
 */
async function abandon(
  ports: ApplicationPorts,
  { users, nodes }: Applications,
  message: ConditionFinding,
): Promise<boolean> {
  const areUsersDone = await each(users, user => report(ports, user, message, {}))
  const areNodesDone = await each(nodes, async node => {
    if (!node.meta.isDeleting) return await report(ports, node, message, node.status)
    await removeFinalizer(ports.kube, node, message.message)
    return true
  })
  return areUsersDone && areNodesDone
}

function pause(ports: ApplicationPorts, { users, nodes }: Applications): Promise<boolean> {
  const message = conditionFalse('Paused', 'spec.paused of the ZkCluster is true')
  const waits = (object: Application): Promise<boolean> =>
    wasReady(object) ? Promise.resolve(true) : report(ports, object, message, object.status)
  const work = [
    ...users.map(user => () => waits(user)),
    ...nodes.map(node => () => {
      if (!node.meta.isDeleting) return waits(node)
      return deleteData(ports.kube, message.message, node, ports.clock.wallMs())
    }),
  ]
  return each(work, run => run())
}

async function serve(
  ports: ApplicationPorts,
  cluster: ZkCluster,
  secret: LiveObject | undefined,
  objects: Applications,
  outcome: LoginsOutcome,
): Promise<boolean> {
  const { kube, clock, random } = ports
  const { namespace, name } = cluster.meta
  const isWritable = mayWriteLoginsSecret(secret, cluster)
  const logins = readLogins(isWritable ? secret : undefined, random)
  const members = await observeMembers(ports, cluster.meta)
  const nowMs = clock.wallMs()
  const users = await judgeUsers(ports, cluster, objects.users, logins, nowMs)
  const tree = await openTree(ports, cluster, members)
  try {
    const done: boolean[] = []
    if (isWritable && (cluster.spec.auth ?? secret) !== undefined) {
      // Keep the logins after `spec.auth` was removed, for as long as some members may require one.
      const isLeaving = cluster.spec.auth === undefined && members.some(({ auth }) => auth)
      const wanted = isLeaving ? logins.users : users.flatMap(({ login }) => login ?? [])
      const state = { cluster, members, tree, secret, logins, nowMs }
      done.push(await reconcileAuth(ports, state, wanted))
      outcome.isWritten = true
    } else done.push(cluster.spec.auth === undefined)
    const heard = isWritable ? members : []
    done.push(await each(users, one => report(ports, one.user, ...userStatus(one, heard))))
    const namespaces = [...objects.users, ...objects.nodes].map(({ meta }) => meta.namespace)
    const quotas: TenantQuotas = tree
      ? await applyTenantQuotas(tree, cluster, namespaces)
      : new Map()
    if (objects.nodes.length > 0) {
      const map = await kube.get({ ...KINDS.configMap, namespace, name: names.discovery(name) })
      const state = {
        kube,
        cluster,
        members,
        users,
        tree,
        quotas,
        discovery: objectAt(map, 'data'),
      }
      const refusals = refusedNodes(cluster, objects.nodes)
      let liveNodes: Promise<readonly ZkNode[]> | undefined
      const work = async (node: ZkNode): Promise<boolean> => {
        const { isDeleting, uid } = node.meta
        if (!isDeleting) return await serveNode(ports, state, node, refusals.get(uid))
        if (!node.finalizers.includes(FINALIZER)) return true
        // The index may lack a ZkNode that claims the same data, or a change of `whenDeleted`.
        liveNodes ??= listNodesLive(ports, cluster.meta)
        return await finalizeNode(ports, state, uid, await liveNodes)
      }
      done.push(await each(objects.nodes, work))
    }
    return done.every(Boolean)
  } finally {
    tree?.close()
  }
}

async function openTree(
  { kube, tree }: ApplicationPorts,
  { meta, status }: ZkCluster,
  members: readonly MemberPod[],
): Promise<TreeSession | undefined> {
  const leaders = members.filter(({ answer }) => answer?.role === 'leader' && answer.isServing)
  const [leader] = leaders
  // Make no changes while the ensemble is split, because they could go to the side whose data is
  // later discarded.
  const isSplit = status.conditions?.some(({ reason }) => reason === 'TwoEnsembles') === true
  if (leader?.address === undefined || leaders.length > 1 || isSplit) return undefined
  const credentials = await credentialsForPod(kube, meta, leader.pod.name)
  return credentials && tree.open(leader.address, credentials)
}

async function finalizeNode(
  { kube, clock }: ApplicationPorts,
  { cluster, tree }: NodeState,
  uid: string,
  nodes: readonly ZkNode[],
): Promise<boolean> {
  const node = nodes.find(({ meta }) => meta.uid === uid)
  if (node === undefined) return true
  const reasonToKeep = reasonToKeepData(node, nodes, refusedNodes(cluster, nodes))
  if (reasonToKeep !== undefined) {
    await removeFinalizer(kube, node, reasonToKeep)
    return true
  }
  const tops = findTenant(cluster, node.meta.namespace)?.paths ?? []
  const remove = tree && (() => tree.remove(node.spec.path, tops))
  return await deleteData(
    kube,
    remove ?? 'no leader of the ZkCluster answers',
    node,
    clock.wallMs(),
  )
}

async function serveNode(
  ports: ApplicationPorts,
  state: NodeState,
  seen: ZkNode,
  refusal: ConditionFinding | undefined,
): Promise<boolean> {
  const { kube } = ports
  let node: ZkNode | undefined
  try {
    node = await reconcileFinalizer(kube, seen, refusal === undefined)
  } catch (error) {
    return await report(ports, seen, findingFromError(error), seen.status)
  }
  if (node === undefined) return false
  if (refusal !== undefined) return await report(ports, node, refusal, {})
  return await report(ports, node, ...(await reconcileNode(state, node)))
}
