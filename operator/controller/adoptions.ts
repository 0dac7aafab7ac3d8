/**
 * Adopts Secrets and ServiceAccounts whose owner the operator may not change. Backup tools such as
 * Velero restore objects without their owners. OpenShift enables the admission plug-in
 * OwnerReferencesPermissionEnforcement, which lets us add an owner only to objects that we may
 * delete. We don't want the permission to delete every Secret, so an annotation names the owner
 * instead. The only difference is that Kubernetes doesn't delete such an object with its owner.
 */
import { hasErrorReason } from '../../lib/kubernetes/errors.ts'
import { KINDS } from '../api/kinds.ts'
import { type Manifest, type ObjectKey, objectKeyOf } from '../api/manifest.ts'
import { annotationOf } from '../api/read.ts'
import { type KubeApi, type LiveObject, overriding } from '../ports/kube-api.ts'

/** The owner, as `Kind/name/uid`. */
const ADOPTED_BY = 'zkcluster.dev/adopted-by'

const NEVER_DELETED: readonly string[] = [KINDS.secret.kind, KINDS.account.kind]
const OWNER_KINDS = [KINDS.cluster, KINDS.user]

/** Returns a client for which an adopted object looks like any other that has an owner. */
export function withAdoptions(kube: KubeApi): KubeApi {
  return overriding(kube, { get: key => get(kube, key), apply: manifest => apply(kube, manifest) })
}

async function apply(kube: KubeApi, manifest: Manifest): Promise<void> {
  const { ownerReferences: [owner] = [], ...metadata } = manifest.metadata
  try {
    await kube.apply(manifest)
  } catch (error) {
    const mayBeOwner = hasErrorReason(error, 'Forbidden') && NEVER_DELETED.includes(manifest.kind)
    if (!mayBeOwner || owner === undefined) throw error
    const found = await kube.get(objectKeyOf(manifest))
    if (found === undefined || hasController(found)) throw error
    const mark = [owner.kind, owner.name, owner.uid].join('/')
    const annotations = { ...metadata.annotations, [ADOPTED_BY]: mark }
    await kube.apply({ ...manifest, metadata: { ...metadata, annotations } })
  }
}

async function get(kube: KubeApi, key: ObjectKey): Promise<LiveObject | undefined> {
  const found = await kube.get(key)
  if (found === undefined || !NEVER_DELETED.includes(key.kind) || hasController(found)) return found
  const [kindName, name = '', uid] = annotationOf(found, ADOPTED_BY)?.split('/') ?? []
  const kind = OWNER_KINDS.find(each => each.kind === kindName)
  if (kind === undefined || uid === undefined) return found
  // If the owner has been deleted or restored since, the object is free for the next adoption.
  const owner = await kube.get({ ...kind, namespace: key.namespace, name })
  if (owner?.metadata.uid !== uid) return found
  const ownerReferences = [{ ...kind, name, uid, controller: true, blockOwnerDeletion: false }]
  return { ...found, metadata: { ...found.metadata, ownerReferences } }
}

function hasController({ metadata }: LiveObject): boolean {
  return metadata.ownerReferences?.some(each => each.controller) === true
}
