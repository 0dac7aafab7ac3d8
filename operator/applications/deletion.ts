/**
 * The finalizer of ZkNodes with `whenDeleted: Delete`. It never delays a deletion for long (see
 * DELETION_TIMEOUT_MS).
 */

import { writeReadyStatus } from '../controller/write-status.ts'
import { conditionFalse } from '../plan/status/finding.ts'
import type { KubeApi } from '../ports/kube-api.ts'
import { TreeError } from '../ports/tree-api.ts'
import { applicationKeyOf, readNode, type ZkNode } from './objects.ts'

export const FINALIZER = 'zkcluster.dev/delete-data'

/**
 * After this time, the finalizer is removed even if data is left, so that the ZkNode's namespace
 * can be deleted.
 */
export const DELETION_TIMEOUT_MS = 300_000

async function setFinalizer(kube: KubeApi, node: ZkNode, isWanted: boolean): Promise<void> {
  const others = node.finalizers.filter(each => each !== FINALIZER)
  const finalizers = isWanted ? [...others, FINALIZER] : others
  const { uid, resourceVersion } = node.meta
  await kube.patch(applicationKeyOf(node), { metadata: { finalizers } }, { uid, resourceVersion })
}

/**
 * Adds or removes the finalizer. Returns the updated ZkNode, or undefined if it was replaced or
 * deleted meanwhile.
 */
export async function reconcileFinalizer(
  kube: KubeApi,
  node: ZkNode,
  holdsPath: boolean,
): Promise<ZkNode | undefined> {
  const isWanted = holdsPath && node.spec.whenDeleted === 'Delete'
  if (isWanted === node.finalizers.includes(FINALIZER)) return node
  await setFinalizer(kube, node, isWanted)
  const found = await kube.get(applicationKeyOf(node))
  const now = found && readNode(found)
  return now?.meta.uid === node.meta.uid && !now.meta.isDeleting ? now : undefined
}

/**
 * Removes the finalizer. If the spec asks for the data to be deleted but that wasn't done,
 * `problem` gives the reason for a warning event.
 */
export async function removeFinalizer(
  kube: KubeApi,
  node: ZkNode,
  problem?: string,
): Promise<void> {
  if (!node.finalizers.includes(FINALIZER)) return
  if (problem !== undefined) {
    const about = { ...applicationKeyOf(node), uid: node.meta.uid }
    const message = `data may be left in ${node.spec.path}: ${problem}`
    await kube.record({ about, type: 'Warning', reason: 'DataNotDeleted', message })
  }
  await setFinalizer(kube, node, false)
}

/** A function that calls `TreeSession.remove`, or a text that says why there is no session. */
type Removal = (() => Promise<boolean>) | string

/**
 * Deletes the znodes of a ZkNode that is being deleted. The caller must make sure that the path
 * belongs to this ZkNode. Returns false if the deletion isn't finished yet.
 */
export async function deleteData(
  kube: KubeApi,
  remove: Removal,
  node: ZkNode,
  nowMs: number,
): Promise<boolean> {
  if (!node.finalizers.includes(FINALIZER)) return true
  const message = node.spec.whenDeleted === 'Delete' ? await deletionProblem(remove) : undefined
  if (message === undefined || nowMs - (node.deletedMs ?? 0) >= DELETION_TIMEOUT_MS) {
    await removeFinalizer(kube, node, message)
    return true
  }
  await writeReadyStatus(kube, node, conditionFalse('Deleting', message), node.status, nowMs)
  return false
}

async function deletionProblem(remove: Removal): Promise<string | undefined> {
  if (typeof remove === 'string') return remove
  try {
    return (await remove()) ? undefined : 'the subtree is large, or clients add to it'
  } catch (error) {
    if (error instanceof TreeError) return error.message
    throw error
  }
}
