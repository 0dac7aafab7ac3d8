/**
 * Switches TLS between members of a running ensemble on or off, in three rounds of restarts. There
 * is no separate state, because the StatefulSets' templates and the pods show how far the switch
 * has got.
 */

import { MEMBER_TLS_STAGES, type MemberTls } from '../../api/member-tls.ts'
import { names } from '../../desired/names.ts'
import type { ObservedFacts } from '../../desired/settings.ts'
import { tlsSecrets } from '../../desired/tls.ts'
import type { ObservedState, ObservedStatefulSet, PodSetup } from '../../ports/observed.ts'
import { isInitialized, type PlanRule, refusedStep, voterSetOf } from '../context.ts'
import { checkChangeGate } from '../gate.ts'
import { hasForeignSecret } from './certificates.ts'
import { missingSecret } from './tls-secrets.ts'

/**
 * How far a member has got on the way from plaintext (0) to TLS. Members at adjacent stages can
 * connect to each other.
 */
export type SwitchStage = number

const PLAINTEXT: SwitchStage = 0
const REQUIRED: SwitchStage = MEMBER_TLS_STAGES.length

function rankOf(tls: MemberTls | undefined): SwitchStage {
  return tls === undefined ? PLAINTEXT : MEMBER_TLS_STAGES.indexOf(tls.stage) + 1
}

/**
 * Returns the Secret that members should use for TLS with each other, or undefined for plaintext.
 * Certificates that the operator manages aren't used during a migration, because the old ensemble's
 * members can't trust the operator's CA.
 */
function wantedTls({
  cluster,
  migration,
}: ObservedState): Pick<MemberTls, 'secretName'> | undefined {
  const members = cluster.spec.tls?.members
  if (members?.secretName !== undefined) return { secretName: members.secretName }
  return members && !migration ? { secretName: names.managedTls(cluster.meta.name) } : undefined
}

/** Returns the TLS settings that new pods use between members, or undefined for plaintext. */
export function memberTlsOf(observed: ObservedState): MemberTls | undefined {
  const members = wantedTls(observed)
  const seen = setupsInUse(observed).map(each => each.memberTls)
  const isNew = isNewEnsemble(observed)
  // If pods already use a TLS Secret, prefer it to the one in the spec. During a switch back to
  // plaintext, the spec names no Secret, although pods still need one. And if the spec names a
  // different Secret, pods with that Secret might not trust the certificates of the running
  // members.
  const used = seen.find(each => each !== undefined)?.secretName
  const secretName = isNew ? (members?.secretName ?? used) : (used ?? members?.secretName)
  if (secretName === undefined) return undefined
  const goal = goalOf(observed, seen.includes(undefined), secretName)
  const stage =
    MEMBER_TLS_STAGES[nextSwitchStage(observed, each => rankOf(each.memberTls), goal) - 1]
  return stage === undefined ? undefined : { stage, secretName }
}

/**
 * Returns the settings of all pod templates and pods that new pods must be compatible with.
 * Terminating pods are left out, because a recreated cluster may still have many that belonged to
 * the deleted cluster.
 */
export function setupsInUse(observed: ObservedState): readonly PodSetup[] {
  return [...setsInUse(observed), ...observed.pods.filter(pod => !pod.isTerminating)]
}

/**
 * Checks whether the ensemble has yet to be created and no pod is ready. In that case, pods get
 * their final settings at once, instead of being switched in stages.
 */
export function isNewEnsemble(observed: ObservedState): boolean {
  return !isInitialized(observed) && !observed.pods.some(pod => pod.isReady)
}

/**
 * Returns the stage for new pods during a gradual switch to or from TLS or Kerberos between
 * members. `goal` is the stage at which the switch ends.
 */
export function nextSwitchStage(
  observed: ObservedState,
  rank: (setup: PodSetup) => SwitchStage,
  goal: SwitchStage,
): SwitchStage {
  if (isNewEnsemble(observed) || isAlone(observed)) return goal
  const voters = observed.pods.filter(pod => pod.isVoter && !pod.isTerminating)
  const isSettled = (): boolean => checkChangeGate(observed).isSettled
  return nextRank(setupsInUse(observed).map(rank), voters.map(rank), goal, isSettled)
}

/**
 * Returns the StatefulSets that have pods. An empty pool doesn't count, because its template is
 * updated before it gets any pods.
 */
function setsInUse(observed: ObservedState): readonly ObservedStatefulSet[] {
  const voters = voterSetOf(observed)
  return [...observed.sets.values()].filter(set => set === voters || set.replicas > 0)
}

/**
 * Whether the cluster has a single member, both now and in the spec. A single member goes straight
 * to the final stage, because it has no other member to stay compatible with, and each of its
 * restarts is an outage.
 */
function isAlone({ cluster, pools, sets, pods }: ObservedState): boolean {
  const present = [...sets.values()].reduce((sum, set) => sum + set.replicas, 0)
  const isWanted = cluster.spec.voters === 1 && pools.every(each => each.spec.replicas === 0)
  return isWanted && present === 1 && pods.length <= 1
}

/**
 * Returns the stage at which the switch to or from TLS should end. If the TLS Secret is missing,
 * members keep what they use now, whether plaintext or TLS. `secretName` names the Secret that
 * members use now. If the spec names a different Secret, members must return to plaintext before
 * they can use the new one.
 */
function goalOf(observed: ObservedState, usesPlaintext: boolean, secretName: string): SwitchStage {
  const members = wantedTls(observed)
  if (members === undefined) return PLAINTEXT
  const isMissing = missingSecret(observed, tlsSecrets({ members })) !== undefined
  if (isMissing || hasForeignSecret(observed, observed.certificates))
    return usesPlaintext ? PLAINTEXT : REQUIRED
  return members.secretName === secretName ? REQUIRED : PLAINTEXT
}

const STAGE_TEXTS: Readonly<Record<MemberTls['stage'] | 'plaintext', string>> = {
  plaintext: 'members use plaintext only',
  accepted: 'members use plaintext, and accept TLS',
  spoken: 'members use TLS, and accept plaintext',
  required: 'members use TLS only',
}

/**
 * Returns a clause to append to the message about a pod's restart. The clause says how members use
 * TLS after the restart. It starts with a comma, and is empty if the TLS stage doesn't change.
 */
export function tlsRoundText(before: MemberTls | undefined, next: MemberTls | undefined): string {
  const stage = next?.stage ?? 'plaintext'
  return stage === (before?.stage ?? 'plaintext') ? '' : `, with which ${STAGE_TEXTS[stage]}`
}

/**
 * Reports observers that hold up a switch to or from TLS. This happens if their ZkObservers object
 * was deleted but its pods were kept (kubectl delete --cascade=orphan). The operator doesn't
 * restart such observers, so the next stage of the switch never begins. Without this report, the
 * switch would look finished.
 */
export const reportOldObservers: PlanRule = ({ observed, desired }) => {
  const { facts } = desired.input
  const text = STAGE_TEXTS[facts.memberTls?.stage ?? 'plaintext']
  const isWanted = wantedTls(observed) !== undefined
  return waitForOldObservers(observed, text, isWanted, facts, each => each.memberTls?.stage)
}

/**
 * Returns a step that reports orphaned observers if they hold up a switch to or from TLS or
 * Kerberos. Observers are orphaned if their StatefulSet exists but their ZkObservers object was
 * deleted. They hold up the switch if it isn't finished, and they are at a different stage than new
 * pods. Otherwise the result is undefined.
 */
export function waitForOldObservers(
  observed: ObservedState,
  stageText: string,
  isWanted: boolean,
  facts: ObservedFacts,
  stageOf: (setup: ObservedFacts | PodSetup) => string | undefined,
): ReturnType<PlanRule> {
  if (stageOf(facts) === (isWanted ? 'required' : undefined)) return undefined
  const voters = voterSetOf(observed)
  const left = setsInUse(observed).find(
    set => set !== voters && set.controllerUid === undefined && stageOf(set) !== stageOf(facts),
  )
  if (left === undefined) return undefined
  const message = `StatefulSet ${left.name}, which has no ZkObservers: delete it, or create them again`
  return refusedStep('ObserversLeft', `${stageText}; the change waits for ${message}`)
}

/**
 * Returns the stage for new pods. It moves one step towards `goal` when all members have reached
 * the same stage and the ensemble is stable (`isSettled`).
 */
function nextRank(
  seen: readonly SwitchStage[],
  voters: readonly SwitchStage[],
  goal: SwitchStage,
  isSettled: () => boolean,
): SwitchStage {
  if (seen.length === 0) return goal
  const [least, most] = [Math.min(...seen), Math.max(...seen)]
  // Members can be more than one stage apart only if a user has changed a pod template, for example
  // with `kubectl rollout undo`. In that case, use the median of the voters' stages.
  if (most - least > 1) return voters.toSorted((a, b) => a - b)[voters.length >> 1] ?? goal
  if (most > least) return goal >= most ? most : least
  return goal === least || !isSettled() ? least : least + Math.sign(goal - least)
}
