/**
 * Starts a cluster on the existing PersistentVolumeClaims of an Apache ensemble (`spec.adoptFrom`).
 * The user may create the ZkCluster while the old ensemble is still serving. That way, mistakes are
 * reported before the old ensemble is stopped.
 */

import {
  DIGEST_ALGORITHM_KEY,
  DIGEST_NOT_COPYABLE_REASON,
  jvmFlagOf,
} from '../../../client/migration/settings.ts'
import { VOTERS_MAX } from '../../../lib/kubernetes/zk-cluster.ts'
import { KINDS } from '../../api/kinds.ts'
import { type ObjectKey, shortKey } from '../../api/manifest.ts'
import { Label } from '../../desired/labels.ts'
import { names, podName, volumeName } from '../../desired/names.ts'
import {
  copySettings,
  lostSettingsText,
  settingsLostInAdoption,
} from '../../desired/old-settings.ts'
import { securityContext } from '../../desired/pod.ts'
import type { ObservedClaim, ObservedState } from '../../ports/observed.ts'
import type { PlanContext } from '../context.ts'
import {
  hasMembers,
  joinWithAnd,
  ownerOfName,
  type PlanRule,
  refusedStep,
  waitStep,
} from '../context.ts'
import { quorumSize } from '../gate.ts'
import { refuseMovedLog } from './create.ts'

/**
 * Checks whether the cluster still has to adopt the PersistentVolumeClaims of an old ensemble. That
 * is the case if no member has started, and no ZkCluster has used any of the claims. A cluster that
 * is being restored has no claims to adopt.
 */
function isAboutToAdopt(observed: ObservedState): boolean {
  const { cluster, claims, startList } = observed
  const { adoptFrom, restore, storage } = cluster.spec
  if (hasMembers(observed) || startList !== undefined) return false
  if (claims.length === 0)
    return (
      adoptFrom !== undefined && restore === undefined && storage.data.restoreFrom === undefined
    )
  return claims.some(isAdopted) && claims.every(each => isAdopted(each) || isUnused(each))
}

function isAdopted({ initialized }: ObservedClaim): boolean {
  return initialized === 'adopted'
}

function isUnused({ initialized, leftAt, restored }: ObservedClaim): boolean {
  return initialized === undefined && leftAt === undefined && restored === undefined
}

/**
 * Returns the keys under which to look for the old ensemble's pods and PersistentVolumeClaims. The
 * keys include claims with ordinals beyond `spec.voters`. If such a claim exists, the old ensemble
 * had more servers than the spec asks for.
 */
export function adoptionKeys(observed: ObservedState): readonly ObjectKey[] {
  if (!isAboutToAdopt(observed)) return []
  const { meta, spec } = observed.cluster
  const { namespace } = meta
  return Array.from({ length: VOTERS_MAX + 1 }, (_, ordinal) => {
    const pod = podName(names.voters(meta.name), ordinal)
    const claims = (['data', 'log'] as const).map(each => names.claim(volumeName(spec, each), pod))
    const keys = claims.map(name => ({ ...KINDS.claim, namespace, name }))
    if (ordinal >= spec.voters) return keys
    return spec.adoptFrom === undefined ? [] : [{ ...KINDS.pod, namespace, name: pod }, ...keys]
  }).flat()
}

export const checkAdoptedClaims: PlanRule = world => {
  const { observed } = world
  if (!isAboutToAdopt(observed)) return undefined
  const surplus = surplusClaimsProblem(observed)
  if (surplus !== undefined) return refusedStep('ClaimInTheWay', surplus)
  if (observed.cluster.spec.adoptFrom === undefined) return undefined
  const message =
    claimLabelProblem(observed) ??
    missingClaimsProblem(observed) ??
    claimDeletionRisk(observed) ??
    permissionProblem(world)
  if (message !== undefined) return refusedStep('ClaimInTheWay', message)
  const settings = settingsMismatch(observed)
  return settings === undefined ? refuseMovedLog(world) : refusedStep('SettingsDiffer', settings)
}

/**
 * Reports a claim whose files belong to another user, so that the members couldn't write to them.
 * If the spec has any init container, we assume that it fixes the ownership and report nothing.
 * Members check the files again before they write.
 */
function permissionProblem({
  observed: { cluster, predecessor },
  desired,
}: PlanContext): string | undefined {
  const claim = predecessor?.claimWithFixedOwner
  if (predecessor === undefined || claim === undefined) return undefined
  const own = securityContext(desired.input)['runAsUser']
  const hasInit = (cluster.spec.pod.initContainers ?? []).length > 0
  if (typeof own !== 'number' || own === 0 || own === predecessor.user || hasInit) return undefined
  const what = `the volume of claim ${claim} ignores fsGroup, and its files belong to user ${predecessor.user}`
  return `${what}, not ${own}: see docs/migrate/volumes.md#files-of-another-user`
}

function settingsMismatch({ cluster, predecessor }: ObservedState): string | undefined {
  if (predecessor === undefined) return undefined
  const lost = settingsLostInAdoption(predecessor.settings, cluster.spec)
  const names = lostSettingsText(lost)
  if (names === '') return undefined
  const problem = `the adoption would lose these settings of the old servers: ${names}`
  const command = copySettings(cluster, lost.values)
  const where = 'in your manifest or Helm values'
  if (command !== undefined) return `${problem}. Add them ${where}, or run: ${command}`
  if (!lost.values.has(DIGEST_ALGORITHM_KEY)) {
    return `${problem}. Add them ${where}: to config, or as -D flags to JVMFLAGS in pod.env`
  }
  return `${problem}. ${DIGEST_NOT_COPYABLE_REASON} Then confirm it with ${jvmFlagOf([DIGEST_ALGORITHM_KEY, 'SHA1'])} in JVMFLAGS of pod.env`
}

function claimLabelProblem({ cluster: { meta }, sameNamed }: ObservedState): string | undefined {
  const found = [...sameNamed.values()].filter(each => each.kind === KINDS.claim.kind)
  if (found.length === 0) return undefined
  const claims = found.map(each => each.name).join(' ')
  const way = `kubectl -n ${meta.namespace} label pvc ${claims} ${Label.cluster}=${meta.name}`
  return `only claims with the cluster's label are adopted: ${way}`
}

const OLD_SIZE = 'set voters to the number of servers that the old ensemble has'

/**
 * Reports a PersistentVolumeClaim whose ordinal is too high for the number of voters in the spec.
 * Either the spec has too few voters, or the claim is left over from a server that was removed.
 * Adopting the wrong set of disks is dangerous, because the members could form a quorum that lacks
 * some writes.
 */
function surplusClaimsProblem({ cluster, claims, sameNamed }: ObservedState): string | undefined {
  const { voters } = cluster.spec
  const unlabelled = [...sameNamed.values()].filter(each => each.kind === KINDS.claim.kind)
  const claim = [...unlabelled, ...claims]
    .map(({ name }) => name)
    .find(name => Number(name.split('-').at(-1)) >= voters)
  if (claim === undefined) return undefined
  const way = `${OLD_SIZE}, or delete the claim if its server was removed earlier`
  return `claim ${claim} exists, but voters is ${voters}: ${way}`
}

function missingClaimsProblem({
  cluster: { meta, spec },
  claims,
}: ObservedState): string | undefined {
  const { length } = claims.filter(each => each.volume === 'data' && isAdopted(each))
  if (length >= quorumSize(spec.voters)) return undefined
  if (length > 0) {
    return `only ${length} of ${spec.voters} voters would have data: ${OLD_SIZE}, and raise it after the adoption`
  }
  const first = names.claim('data', podName(names.voters(meta.name), 0))
  const way =
    "give the ZkCluster the old StatefulSet's name and namespace, or omit adoptFrom for a new ensemble"
  return `there is no claim ${first} to adopt: ${way}`
}

/**
 * Reports claims that would be deleted along with the old ensemble's objects, which the user is
 * about to delete.
 */
function claimDeletionRisk({ cluster, claims }: ObservedState): string | undefined {
  const owned = claims.find(each => each.ownerUid !== undefined)
  if (owned !== undefined) {
    const way = 'set its persistentVolumeClaimRetentionPolicy.whenDeleted to Retain'
    return `claim ${owned.name} would be deleted with the old StatefulSet: ${way}`
  }
  const listedByPravega = claims.filter(each => each.hasUidLabel === true).map(each => each.name)
  if (cluster.spec.adoptFrom === 'Pravega' && listedByPravega.length > 0) {
    const way = `kubectl -n ${cluster.meta.namespace} label pvc ${listedByPravega.join(' ')} app- uid-`
    return `pravega's operator may delete claims that have its labels: ${way}`
  }
  if (cluster.spec.storage.whenDeleted === 'Retain') return undefined
  return 'the way back would delete the claims: set storage.whenDeleted to Retain until the cluster is ready'
}

/**
 * Waits until the objects of the old ensemble are gone. While they exist, this function returns a
 * `wait` step rather than a refusal. A `wait` step makes the operator check more often, so it
 * continues soon after the objects are deleted. `needed` has the keys of all objects that this
 * cluster needs.
 */
export function awaitOldEnsemble(
  observed: ObservedState,
  needed: readonly ObjectKey[],
): ReturnType<PlanRule> {
  if (observed.cluster.spec.adoptFrom === undefined || !isAboutToAdopt(observed)) return undefined
  const left = needed.filter(key => ownerOfName(observed, key) === 'other').map(shortKey)
  if (left.length === 0) return undefined
  const kept = left.filter(key => observed.sameNamed.get(key)?.isKeptByHelm === true)
  if (kept.length > 0 && observed.predecessor !== undefined) {
    const way = "remove the annotation helm.sh/resource-policy from the old release's values"
    return refusedStep(
      'NameTaken',
      `${joinWithAnd(kept)} would outlast helm uninstall, and no member could start: ${way}`,
    )
  }
  const message = `the claims can be adopted; members start when these are gone: ${joinWithAnd(left)}`
  return waitStep('OldEnsembleExists', message)
}
