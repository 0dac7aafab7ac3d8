/** Compares the specs of an ensemble and of its pools with the record of the fields in use. */
import {
  type FieldsInUse,
  nextFieldsInUse,
  PARTS,
  PARTS_OF_FIELDS,
  type Part,
} from '../api/fields-in-use.ts'
import { KINDS } from '../api/kinds.ts'
import { canonicalJson } from '../api/manifest.ts'
import { annotationOf, controllerUid, objectAt } from '../api/read.ts'
import { ZK_CLUSTER } from '../api/zk-cluster.ts'
import { ZK_OBSERVERS } from '../api/zk-observers.ts'
import { Annotation } from '../desired/labels.ts'
import type { LiveObject } from '../ports/kube-api.ts'
import type { EndangeredField, ObservedFields } from '../ports/observed.ts'

const PARTS_BY_NAME: Readonly<Record<string, readonly Part[]>> = PARTS_OF_FIELDS

type ProtectedParts = ReadonlyMap<string, readonly Part[] | undefined>

/** `implied` has the fields that this operator fills in itself (desired/creation-defaults.ts). */
export function observeFields(
  cluster: LiveObject,
  pools: readonly LiveObject[],
  ensembleMap: LiveObject | undefined,
  implied: ProtectedParts,
): ObservedFields {
  const stored = ensembleMap && annotationOf(ensembleMap, Annotation.fieldsInUse)
  const before = parse(stored)
  // The pool of `spec.observers` is covered by the cluster's own record.
  const owners = [cluster, ...pools.filter(pool => controllerUid(pool) !== cluster.metadata.uid)]
  const all = owners.map(owner => {
    const record = recordOf(owner, before)
    return [owner, owner === cluster ? withoutImplied(record, implied) : record] as const
  })
  const record = Object.fromEntries(
    all.map(([owner, each]) => [
      owner.metadata.uid,
      owner === cluster ? withImplied(each, implied) : each,
    ]),
  )
  return {
    stored,
    current: canonicalJson(record),
    endangered: all.flatMap(([owner, each]) => endangeredIn(owner, each)),
  }
}

/**
 * Records the implied fields as hidden. An operator that doesn't fill them in then holds their
 * objects, until the user sets the fields or gives them up.
 */
function withImplied({ generation, fields }: FieldsInUse, implied: ProtectedParts): FieldsInUse {
  const hidden = [...implied].flatMap(([path, parts]) =>
    parts === undefined ? [] : [[path, { parts, problem: 'hidden' }] as const],
  )
  return { generation, fields: { ...fields, ...Object.fromEntries(hidden) } }
}

function withoutImplied({ generation, fields }: FieldsInUse, implied: ProtectedParts): FieldsInUse {
  const others = Object.entries(fields).filter(
    ([path, { problem }]) => !(implied.has(path) && problem === 'hidden'),
  )
  return { generation, fields: Object.fromEntries(others) }
}

function parse(text: string | undefined): unknown {
  try {
    return JSON.parse(text ?? '{}')
  } catch {
    return {}
  }
}

function recordOf(owner: LiveObject, before: unknown): FieldsInUse {
  const { uid, generation = 0 } = owner.metadata
  const isCluster = owner.kind === KINDS.cluster.kind
  return nextFieldsInUse(
    {
      schema: isCluster ? ZK_CLUSTER.spec : ZK_OBSERVERS.spec,
      spec: objectAt(owner, 'spec'),
      generation,
      partsOf: name => PARTS_BY_NAME[isCluster ? name : 'observers'] ?? PARTS,
      mayDrop: annotationOf(owner, Annotation.dropFields) === String(generation),
    },
    objectAt(before, uid),
  )
}

function endangeredIn(
  { kind, metadata: { name } }: LiveObject,
  { fields, generation }: FieldsInUse,
): readonly EndangeredField[] {
  return Object.entries(fields).flatMap(([path, { parts, problem }]) => {
    if (problem === undefined) return []
    const known = PARTS.filter(part => parts.includes(part))
    const owner = { kind, name, generation }
    return { owner, path, problem, parts: known.length < parts.length ? PARTS : known }
  })
}
