/**
 * Local and zonal volumes tie a voter to certain nodes. This module finds out which nodes those
 * are, and explains the problem if none of them is ready.
 */
import { ignoreKubeError } from '../../lib/kubernetes/errors.ts'
import type { Json } from '../api/crd.ts'
import { KINDS } from '../api/kinds.ts'
import { listAt, textAt } from '../api/read.ts'
import { matchesNode } from '../api/selectors.ts'
import { ZONE_LABEL } from '../desired/labels.ts'
import type { KubeApi, LiveObject } from '../ports/kube-api.ts'
import { isNodeDown } from './closing-nodes.ts'

/** A volume that no ready node can mount. */
export interface StrandedVolume {
  readonly claim: string
  /**
   * Where the volume is, as the rest of a sentence: `is in the zone a, which has no ready node`.
   */
  readonly place: string
  readonly kind: 'node' | 'zone'
}

/** A volume can be mounted only on nodes whose label `key` has one of the `values`. */
interface Requirement {
  readonly key: string
  readonly values: readonly string[]
}

/**
 * Patterns for the labels that name a node or a zone. Storage drivers have labels of their own,
 * such as `topology.topolvm.io/node`.
 */
const NODE_KEY = /(hostname|node|nodename|nodeid)$/i
const ZONE_KEY = /zone$/i

/**
 * Finds a claim whose volume no ready node can mount. A claim that has no volume yet can get one
 * anywhere. Returns undefined too if the operator isn't allowed to read volumes or nodes.
 */
export async function observeStrandedVolumes(
  kube: KubeApi,
  claims: readonly LiveObject[],
): Promise<StrandedVolume | undefined> {
  const found = claims.map(async claim => {
    const name = textAt(claim, 'spec', 'volumeName')
    if (name === undefined) return undefined
    const terms = termsOf(await kube.get({ ...KINDS.volume, namespace: '', name }))
    return await findStranded(kube, claim.metadata.name, terms)
  })
  return (await ignoreKubeError('Forbidden', Promise.all(found)))?.find(each => each !== undefined)
}

/** Returns a test of whether a node can mount all of these claims' volumes. */
export async function observeMountingNodes(
  kube: KubeApi,
  claims: readonly LiveObject[],
): Promise<(node: LiveObject) => boolean> {
  const bound = claims.flatMap(claim => textAt(claim, 'spec', 'volumeName') ?? [])
  const volumes = await Promise.all(
    bound.map(name => kube.get({ ...KINDS.volume, namespace: '', name })),
  )
  return node => volumes.every(volume => matchesNode(termsOf(volume), node.metadata))
}

/**
 * The node selector terms of a volume. Old volumes have their zones in a label instead of a node
 * affinity.
 */
function termsOf(volume: LiveObject | undefined): readonly Json[] {
  const terms = listAt(volume, 'spec', 'nodeAffinity', 'required', 'nodeSelectorTerms')
  const zones = volume?.metadata.labels?.[ZONE_LABEL]
  if (terms.length > 0 || zones === undefined) return terms
  return [{ matchExpressions: [{ key: ZONE_LABEL, operator: 'In', values: zones.split('__') }] }]
}

/**
 * Describes the volume if no ready node can mount it. A Kubernetes cluster may have thousands of
 * nodes, so this function fetches only the nodes that have a label which the volume requires, such
 * as its zone.
 */
async function findStranded(
  kube: KubeApi,
  claim: string,
  terms: readonly Json[],
): Promise<StrandedVolume | undefined> {
  const places = terms.flatMap(term => narrowest(term) ?? [])
  const [first] = places
  if (first === undefined || places.length < terms.length) return undefined
  const selectors = places.flatMap(({ key, values }) => values.map(value => `${key}=${value}`))
  const found = await Promise.all(selectors.map(each => kube.list(KINDS.node, '', each)))
  const nodes = found.flat().filter(node => matchesNode(terms, node.metadata))
  if (nodes.some(node => !isNodeDown(node))) return undefined
  const values = [...new Set(places.flatMap(place => place.values))]
  return { claim, ...describePlace({ key: first.key, values }, nodes.length > 0) }
}

/**
 * Returns the most specific requirement of a node selector term. It prefers a requirement that
 * names a node, then one that names a zone, then any other.
 */
function narrowest(term: Json): Requirement | undefined {
  const all = listAt(term, 'matchExpressions')
    .filter(each => textAt(each, 'operator') === 'In')
    .map(each => ({
      key: textAt(each, 'key') ?? '',
      values: listAt(each, 'values').filter(value => typeof value === 'string'),
    }))
  const named = (pattern: RegExp): (typeof all)[number] | undefined =>
    all.find(({ key }) => pattern.test(key))
  return named(NODE_KEY) ?? named(ZONE_KEY) ?? all[0]
}

/** `hasNodes` says whether any node with a matching label still exists. */
function describePlace(
  { key, values }: Requirement,
  hasNodes: boolean,
): Omit<StrandedVolume, 'claim'> {
  const names = values.join(' or ')
  if (NODE_KEY.test(key)) {
    const state = hasNodes ? 'is not ready' : 'no longer exists'
    return { place: `is on the node ${names}, which ${state}`, kind: 'node' }
  }
  return ZONE_KEY.test(key)
    ? { place: `is in the zone ${names}, which has no ready node`, kind: 'zone' }
    : {
        place: `needs a node with the label ${key}=${names}, and no such node is ready`,
        kind: 'node',
      }
}
