/**
 * Local and zonal volumes tie a voter to certain nodes. This module finds out which nodes those
 * are, and explains the problem if none of them is ready.
 */
import { unless } from '../../lib/kubernetes/errors.ts'
import type { Json } from '../api/crd.ts'
import { KINDS } from '../api/kinds.ts'
import { listAt, textAt } from '../api/read.ts'
import { matchesNode } from '../api/selectors.ts'
import { ZONE_LABEL } from '../desired/labels.ts'
import type { KubeApi, LiveObject } from '../ports/kube-api.ts'
import { isDown } from './closing.ts'

/** A volume that no ready node can mount. */
interface StrandedVolume {
  readonly claim: string
  /** The volume can be mounted only on nodes whose label `key` has one of the `values`. */
  readonly key: string
  readonly values: readonly string[]
  /** Whether any node with a matching label still exists. If so, none of those nodes is ready. */
  readonly hasNodes: boolean
}

interface VolumeTie {
  /** The `nodeSelectorTerms` of the volume. Empty if every node can mount it. */
  readonly terms: readonly Json[]
  readonly stranded?: StrandedVolume | undefined
}

/**
 * Patterns for the labels that name a node or a zone. Storage drivers have labels of their own,
 * such as `topology.topolvm.io/node`.
 */
const NODE_KEY = /(hostname|node|nodename|nodeid)$/i
const ZONE_KEY = /zone$/i

/**
 * Reads for each claim which nodes can mount its volume. A claim that has no volume yet can get one
 * anywhere.
 */
export function observeVolumeTies(
  kube: KubeApi,
  claims: readonly LiveObject[],
): Promise<readonly VolumeTie[]> {
  return Promise.all(
    claims.map(async claim => {
      const name = textAt(claim, 'spec', 'volumeName')
      if (name === undefined) return { terms: [] }
      const terms = termsOf(await kube.get({ ...KINDS.volume, namespace: '', name }))
      const stranded = await unless('Forbidden', findStranded(kube, claim.metadata.name, terms))
      return { terms, stranded }
    }),
  )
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
  if (nodes.some(node => !isDown(node))) return undefined
  const values = [...new Set(places.flatMap(place => place.values))]
  return { claim, key: first.key, values, hasNodes: nodes.length > 0 }
}

/**
 * Returns the most specific requirement of a node selector term. It prefers a requirement that
 * names a node, then one that names a zone, then any other.
 */
function narrowest(term: Json): Pick<StrandedVolume, 'key' | 'values'> | undefined {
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

/**
 * Explains why a voter's volume can't be mounted, and what to do. The caller puts the voter's name
 * and a colon in front of the text. The text suggests deleting the volume only if there is a
 * leader. Without a leader, the volume may hold writes that the other members lack.
 */
export function strandedText(
  volume: StrandedVolume,
  { metadata: { name, namespace } }: LiveObject,
  claims: readonly LiveObject[],
  hasLeader: boolean,
): string {
  const [place, kind] = describePlace(volume)
  const cause = `the volume of its PVC ${volume.claim} ${place}`
  if (!hasLeader) {
    return `${cause}. Bring the ${kind} back, and don't delete the PVC while there is no leader (docs/troubleshooting/quorum-lost.md)`
  }
  const kubectl = `kubectl -n ${namespace} delete`
  const names = claims.map(claim => claim.metadata.name).join(' ')
  return `${cause}. If the ${kind} won't come back, give the voter a new volume, and it will copy the data from the others: ${kubectl} pvc ${names} --wait=false && ${kubectl} pod ${name}`
}

function describePlace({ key, values, hasNodes }: StrandedVolume): readonly [string, string] {
  const names = values.join(' or ')
  if (NODE_KEY.test(key)) {
    return [
      `is on the node ${names}, which ${hasNodes ? 'is not ready' : 'no longer exists'}`,
      'node',
    ]
  }
  return ZONE_KEY.test(key)
    ? [`is in the zone ${names}, which has no ready node`, 'zone']
    : [`needs a node with the label ${key}=${names}, and no such node is ready`, 'node']
}
