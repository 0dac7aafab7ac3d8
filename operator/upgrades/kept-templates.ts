/**
 * A new operator may build other pod templates, or another zoo.cfg, from the same spec. A waiting
 * ensemble must not restart for that, but it must restart for a user's change.
 *
 * To tell the two apart, the operator records a hash of each existing template together with the
 * one that it would build, when the wait begins. The existing template is kept until that hash
 * changes. After that, the pods get the new template with their old image, like pinned ensembles.
 */
import { contentHash, type Manifest, objectKeyOf, shortKey } from '../api/manifest.ts'
import type { ZkObservers } from '../api/objects.ts'
import { objectAt, textAt } from '../api/read.ts'
import { buildDesiredState, type DesiredState } from '../desired/desired.ts'
import { Annotation } from '../desired/labels.ts'
import { names } from '../desired/names.ts'
import type { DesiredInput } from '../desired/settings.ts'
import { lastCondition } from '../plan/clocks.ts'
import { outdatedManifests, voterSetOf } from '../plan/context.ts'
import type { ObservedState, ObservedStatefulSet } from '../ports/observed.ts'

/** The voters, a pool or the archiver. */
interface Workload {
  readonly hash: string
  readonly wanted: readonly Manifest[]
  readonly set?: ObservedStatefulSet
  readonly pool?: ZkObservers | undefined
}

/**
 * Returns the objects of a waiting ensemble, and the hashes to record. `recorded` is undefined if
 * the wait is just beginning.
 */
export function keepTemplates(
  observed: ObservedState,
  input: DesiredInput,
  recorded: readonly string[] | undefined,
): { readonly desired: DesiredState; readonly hashes: readonly string[] } {
  const plain = buildDesiredState(input)
  const all = workloadsOf(observed, plain)
  const hashes = recorded ?? changedByOperator(observed, all).map(each => each.hash)
  const kept = all.filter(each => hashes.includes(each.hash))
  if (kept.length === 0) return { desired: plain, hashes }
  const keptTemplates = new Map([
    ...kept.flatMap(({ set }) => (set ? [[set.name, set.template] as const] : [])),
    ...(input.facts.keptTemplates ?? []),
  ])
  const keepsArchiver = kept.some(each => each.set === undefined)
  const facts = { ...input.facts, keptTemplates, keepsArchiver }
  return { desired: buildDesiredState({ ...input, facts }), hashes }
}

function workloadsOf(observed: ObservedState, desired: DesiredState): readonly Workload[] {
  const ofSet = (set: ObservedStatefulSet, wanted: Manifest, pool?: ZkObservers): Workload => {
    // This operator couldn't recreate a deleted zoo.cfg for the old template.
    const prefix = names.config(observed.cluster.meta.name, '')
    const hasConfig = set.configMaps.some(
      name => name.startsWith(prefix) && observed.objects.has(`ConfigMap/${name}`),
    )
    const hash = contentHash([set.template, objectAt(wanted, 'spec', 'template'), hasConfig])
    return { hash, wanted: [wanted], set, pool }
  }
  const voters = voterSetOf(observed)
  const archiver = desired.archiver.map(wanted => {
    const found = observed.objects.get(shortKey(objectKeyOf(wanted)))
    return [wanted, found?.applied, found?.isEdited]
  })
  return [
    ...(voters ? [ofSet(voters, desired.voterSet(voters.replicas, voters.claimSizes))] : []),
    ...desired.pools.flatMap(({ pool: { resource }, set: build }) => {
      const set = observed.sets.get(names.pool(resource.meta.name))
      return set ? [ofSet(set, build(set.replicas), resource)] : []
    }),
    { hash: contentHash(archiver), wanted: desired.archiver },
  ]
}

/**
 * Returns the workloads that are outdated only because the operator is new. If the previous
 * operator may have left a change undone, that change comes first.
 */
function changedByOperator(observed: ObservedState, all: readonly Workload[]): readonly Workload[] {
  const { meta, spec, status } = observed.cluster
  const isApplied =
    status.observedGeneration === meta.generation &&
    lastCondition(observed, 'ConfigurationApplied')?.reason !== 'TemplateOld'
  if (!isApplied || observed.zooCfg === undefined || all.some(hasRestartDue)) return []
  // ConfigurationApplied only covers the voters' template.
  const mayOthersLag = spec.paused || lastCondition(observed, 'Ready')?.reason === 'Apply'
  return all.filter(({ wanted, set, pool }) => {
    if (mayOthersLag && set?.name !== names.voters(meta.name)) return false
    if (pool !== undefined && pool.status.observedGeneration !== pool.meta.generation) return false
    const found = wanted.map(each => observed.objects.get(shortKey(objectKeyOf(each))))
    const isIntact = found.every(each => each !== undefined && each.isEdited !== true)
    return isIntact && outdatedManifests(observed, wanted).length > 0
  })
}

/** The annotations of a pod template that can change while the spec stays the same. */
const RESTART_CAUSES: readonly string[] = [
  Annotation.credentials,
  Annotation.restartAsked,
  Annotation.memberTls,
  Annotation.clientTls,
  Annotation.auth,
  Annotation.memberKerberos,
]

function hasRestartDue({ set, wanted: [wanted] }: Workload): boolean {
  if (set === undefined) return false
  const next = objectAt(wanted, 'spec', 'template', 'metadata', 'annotations')
  const present = objectAt(set.template, 'metadata', 'annotations')
  return RESTART_CAUSES.some(key => textAt(present, key) !== textAt(next, key))
}
