/** The table of what the operator watches. */
import { KINDS, type Kind } from '../api/kinds.ts'
import { conditionOf, listAt, textAt } from '../api/read.ts'
import { Label } from '../desired/labels.ts'
import { FIELD_MANAGER } from '../desired/names.ts'
import type { LiveObject } from '../ports/kube-api.ts'

export type Loop = 'cluster' | 'applications'

export interface Source extends Kind {
  /** A label that the objects must have, with or without a value. Empty for all objects. */
  readonly selector: string
  /** Returns the object's cluster as `namespace/name`, which is the key of the index. */
  readonly clusterOf: (object: LiveObject) => string | undefined
  /** The loops that run when an object changes. Other changes are found by the periodic check. */
  readonly wakes: readonly Loop[]
}

function within({ metadata }: LiveObject, name: string | undefined): string | undefined {
  return name === undefined ? undefined : `${metadata.namespace}/${name}`
}

function labelled(kind: Kind, label: string, wakes: readonly Loop[]): Source {
  const clusterOf = (object: LiveObject) => within(object, object.metadata.labels?.[label])
  return { ...kind, selector: label, clusterOf, wakes }
}

function naming(kind: Kind, loop: Loop): Source {
  const clusterOf = (object: LiveObject): string => {
    const other = loop === 'applications' ? textAt(object, 'spec', 'clusterNamespace') : undefined
    return `${other ?? object.metadata.namespace}/${textAt(object, 'spec', 'cluster') ?? ''}`
  }
  return { ...kind, selector: '', clusterOf, wakes: [loop] }
}

function readByName(kind: Kind, selector: string): Source {
  return { ...kind, selector, clusterOf: () => undefined, wakes: [] }
}

/** The sources that are watched in each namespace of the operator. */
export const SOURCES: readonly Source[] = [
  {
    ...KINDS.cluster,
    selector: '',
    clusterOf: object => within(object, object.metadata.name),
    wakes: ['applications', 'cluster'],
  },
  naming(KINDS.user, 'applications'),
  naming(KINDS.znode, 'applications'),
  naming(KINDS.pool, 'cluster'),
  naming(KINDS.backup, 'cluster'),
  labelled(KINDS.pod, Label.backupOf, ['cluster']),
  ...[KINDS.statefulSet, KINDS.pod, KINDS.claim, KINDS.service, KINDS.configMap].map(kind =>
    labelled(kind, Label.cluster, ['cluster']),
  ),
  // Other people's budgets matter too, because they may select our pods.
  { ...labelled(KINDS.budget, Label.cluster, ['cluster']), selector: '' },
  labelled(KINDS.networkPolicy, Label.cluster, ['cluster']),
  ...[KINDS.account, KINDS.revision, KINDS.deployment, KINDS.job].map(kind =>
    labelled(kind, Label.cluster, []),
  ),
  readByName(KINDS.configMap, Label.application),
]

export const OWN_SECRETS: Source = readByName(KINDS.secret, `${Label.managedBy}=${FIELD_MANAGER}`)

export const NODES: Source = readByName(KINDS.node, '')

/** Drops the large parts of an object that the operator never reads. */
export function slim(object: LiveObject): LiveObject {
  const full: LiveObject['metadata'] & { readonly managedFields?: unknown } = object.metadata
  const { managedFields: _managedFields, ...metadata } = full
  if (object.kind !== KINDS.node.kind) return { ...object, metadata }
  const conditions = [conditionOf(object, 'Ready') ?? {}]
  const status = { conditions, addresses: listAt(object, 'status', 'addresses') }
  return { ...object, metadata: { ...metadata, namespace: '', annotations: {} }, status }
}
