/** Reads ZkUsers and ZkNodes. */

import { ignoreKubeError } from '../../lib/kubernetes/errors.ts'
import { withDefaults } from '../api/defaults.ts'
import { KINDS, type Kind } from '../api/kinds.ts'
import type { ObjectKey } from '../api/manifest.ts'
import type { ObjectMeta } from '../api/objects.ts'
import { objectAt } from '../api/read.ts'
import type { ResourceDefinition } from '../api/schema.ts'
import { parseTime } from '../api/time.ts'
import type { ZkNodeSpec, ZkNodeStatus, ZkUserSpec, ZkUserStatus } from '../api/types.ts'
import { ZK_NODE } from '../api/zk-node.ts'
import { ZK_USER } from '../api/zk-user.ts'
import type { ApplicationIndex } from '../cache/application-index.ts'
import { metaOf } from '../observe/resources.ts'
import type { KubeApi, LiveObject } from '../ports/kube-api.ts'

export interface Application<Spec = ZkUserSpec | ZkNodeSpec, Status = ZkUserStatus | ZkNodeStatus> {
  readonly kind: Kind
  readonly meta: ObjectMeta
  readonly finalizers: readonly string[]
  /** The time at which the deletion of this object began. */
  readonly deletedMs: number | undefined
  readonly spec: Spec
  readonly status: Status
}

export type ZkUser = Application<ZkUserSpec, ZkUserStatus>
export type ZkNode = Application<ZkNodeSpec, ZkNodeStatus>

export interface Applications {
  readonly users: readonly ZkUser[]
  readonly nodes: readonly ZkNode[]
}

function read<Spec, Status>(
  resource: ResourceDefinition,
  object: LiveObject,
): Application<Spec, Status> {
  return {
    kind: { apiVersion: object.apiVersion, kind: object.kind },
    meta: metaOf(object),
    finalizers: (objectAt(object, 'metadata')['finalizers'] ?? []) as readonly string[],
    deletedMs: parseTime(object.metadata.deletionTimestamp),
    spec: withDefaults(resource.spec, objectAt(object, 'spec')) as Spec,
    status: objectAt(object, 'status') as Status,
  }
}

export function readNode(object: LiveObject): ZkNode {
  return read(ZK_NODE, object)
}

export interface ListPorts {
  readonly kube: KubeApi
  /** The namespaces that the operator manages; `['']` means all. */
  readonly namespaces: readonly string[]
  /** Without an index, everything is read live. With one, `kube` must be the index's client. */
  readonly index?: ApplicationIndex | undefined
}

type ClusterName = Pick<ObjectKey, 'namespace' | 'name'>

/**
 * Lists the ZkUsers and ZkNodes that name this cluster, oldest first. A list is empty if its CRD
 * isn't installed.
 */
export async function listApplications(
  ports: ListPorts,
  cluster: ClusterName,
): Promise<Applications> {
  const [users, nodes] = await Promise.all([
    listOwn(ports, KINDS.user, cluster, (object): ZkUser => read(ZK_USER, object)),
    listOwn(ports, KINDS.znode, cluster, readNode),
  ])
  return { users, nodes }
}

/** Lists the cluster's ZkNodes without the index, which makes the API server send all ZkNodes. */
export function listNodesLive(
  { kube, namespaces }: ListPorts,
  cluster: ClusterName,
): Promise<readonly ZkNode[]> {
  return listOwn({ kube, namespaces }, KINDS.znode, cluster, readNode)
}

async function listOwn<T extends Application>(
  { kube, namespaces, index }: ListPorts,
  kind: Kind,
  { namespace, name }: ClusterName,
  readOne: (object: LiveObject) => T,
): Promise<readonly T[]> {
  const lists = namespaces.map(each =>
    ignoreKubeError(
      'NotFound',
      index?.list(kind, each, `${namespace}/${name}`) ?? kube.list(kind, each, ''),
    ),
  )
  return (await Promise.all(lists))
    .flatMap(list => list ?? [])
    .filter(object => objectAt(object, 'spec')['cluster'] === name)
    .map(readOne)
    .filter(({ meta, spec }) => (spec.clusterNamespace ?? meta.namespace) === namespace)
    .sort(
      (a, b) =>
        a.meta.createdMs - b.meta.createdMs ||
        (applicationNameOf(a) < applicationNameOf(b) ? -1 : 1),
    )
}

/** Names an object, as in `ZkNode apps/orders`. */
export function applicationNameOf({ kind, meta }: Application): string {
  return `${kind.kind} ${meta.namespace}/${meta.name}`
}

export function applicationKeyOf({ kind, meta: { namespace, name } }: Application): ObjectKey {
  return { ...kind, namespace, name }
}

/**
 * Checks whether the object's status says that it is ready, and refers to the current generation of
 * its spec.
 */
export function wasReady({ meta, status }: Application): boolean {
  const ready = status.conditions?.find(({ type }) => type === 'Ready')
  return ready?.status === 'True' && ready.observedGeneration === meta.generation
}
