/**
 * A ZkCluster can start on the data of an earlier one, from kept PVCs or from a backup. The earlier
 * one's passwords and records are gone, but its ACLs are still in force.
 */
import { Perms } from '../../lib/wire/opcodes.ts'
import { KINDS } from '../api/kinds.ts'
import type { ZkCluster } from '../api/objects.ts'
import { annotationOf, controllerUid, textAt } from '../api/read.ts'
import { anySaslUser } from '../desired/auth.ts'
import { Annotation, selectorText, voterSelector } from '../desired/labels.ts'
import { names } from '../desired/names.ts'
import { annotate, type KubeApi } from '../ports/kube-api.ts'
import { TreeError, type TreeSession } from '../ports/tree-api.ts'

/**
 * Records for the status whether `/` is still closed by the earlier ZkCluster. The operator doesn't
 * open it, because the user may just have forgotten `closeRoot`. `isOwn` is true if the root's ACL
 * is up to this ZkCluster. Returns false if the check has to be repeated.
 */
export async function checkEarlierRoot(
  kube: KubeApi,
  cluster: ZkCluster,
  isOwn: boolean,
  openTree: () => Promise<TreeSession | undefined>,
): Promise<boolean> {
  const { meta, spec, status } = cluster
  if (status.initialized !== true || spec.paused || spec.stopped) return true
  const key = { ...KINDS.configMap, namespace: meta.namespace, name: names.ensemble(meta.name) }
  const map = await kube.get(key)
  if (map === undefined || controllerUid(map) !== meta.uid) return true
  const hasEarlierData =
    textAt(map, 'data', 'inherited') ?? spec.restore ?? spec.storage.data.restoreFrom
  const known = annotationOf(map, Annotation.earlierRoot)
  if (hasEarlierData === undefined || known === 'checked') return true
  const isClosed = isOwn ? false : await isRootClosed(cluster, await openTree())
  if (isClosed === undefined) return false
  const found = isClosed ? 'closed' : 'checked'
  if (found !== known) {
    await annotate(kube, { ...key, uid: map.metadata.uid }, { [Annotation.earlierRoot]: found })
  }
  return !isClosed
}

/** Whether `/` has the ACL that `auth.closeRoot` gives it. Undefined if that is unknown. */
async function isRootClosed(
  { spec }: ZkCluster,
  tree: TreeSession | undefined,
): Promise<boolean | undefined> {
  try {
    const acl = await tree?.getRootAcl()
    return (
      acl?.every(({ scheme }) => scheme === 'sasl') &&
      acl.some(({ id, perms }) => id === anySaslUser(spec) && perms === Perms.read)
    )
  } catch (error) {
    if (!(error instanceof TreeError)) throw error
    return undefined
  } finally {
    tree?.close()
  }
}

/** Warns that the first logins of a ZkCluster on kept PVCs aren't those that its clients know. */
export async function reportNewLogins(kube: KubeApi, { meta }: ZkCluster): Promise<void> {
  const { name, namespace, uid } = meta
  const claims = await kube.list(KINDS.claim, namespace, selectorText(voterSelector(name)))
  const isKept = claims.some(claim => (annotationOf(claim, Annotation.initialized) ?? uid) !== uid)
  if (!isKept) return
  await kube.record({
    about: { ...KINDS.cluster, namespace, name, uid },
    type: 'Warning',
    reason: 'PasswordReplaced',
    message:
      "this ZkCluster has started on the PVCs of an earlier one. Generated passwords and client certificates are new unless their Secrets were kept, so clients must read their ZkUser's Secret again",
  })
}
