/**
 * Limits how many ensembles take the operator's image at once. Read this file first.
 *
 * The planner knows nothing about the limit. A waiting ensemble is planned as if the operator still
 * had the old image, so its repairs and its user's changes go ahead as usual.
 */

import type { UpgradeStatus, ZkClusterStatus } from '../api/types.ts'
import { buildDesiredState, type DesiredState } from '../desired/desired.ts'
import type { OperatorSettings } from '../desired/settings.ts'
import { ageMs, lastCondition } from '../plan/clocks.ts'
import { isInitialized, joinWithAnd, voterPods, voterSetOf } from '../plan/context.ts'
import { desiredInput } from '../plan/facts.ts'
import { planNextStep } from '../plan/plan.ts'
import { backupProblem } from '../plan/recovery/backups.ts'
import { writeOutage } from '../plan/status/health.ts'
import { SETTLED_STEP } from '../plan/steps.ts'
import { areFaultsIgnored, refusedVoters } from '../plan/stops/hidden-faults.ts'
import { servedImage } from '../plan/updates/downgrade.ts'
import { hasUnsupportedTag } from '../plan/updates/unsupported-release.ts'
import { isOlderVersion } from '../plan/updates/versions.ts'
import type { ObservedState } from '../ports/observed.ts'
import { keepTemplates } from './kept-templates.ts'
import { upgradeOrder } from './order.ts'
import type { Request, UpgradeTurn } from './queue.ts'
import type { Place, UpgradeQueue, Writer } from './stored-queue.ts'

/**
 * How long an upgraded ensemble must stay Ready before the next one begins. This catches members
 * that crash soon after they start, and gives Kubernetes time to replace the archiver's pod.
 */
export const PROVEN_MS = 30_000

/** Returns the objects that the ensemble should have now. Without a queue, there is no limit. */
export async function takeUpgradeTurn(
  queue: UpgradeQueue | undefined,
  observed: ObservedState,
  settings: OperatorSettings,
  writer: Writer,
): Promise<{ readonly desired: DesiredState; readonly upgrade?: UpgradeStatus }> {
  const desired = buildDesiredState(desiredInput(observed, settings))
  if (queue === undefined) return { desired }
  const { image } = settings
  const waiting = isPinned(desired) ? undefined : whileWaiting(observed, settings)
  const isDue = waiting !== undefined && waiting.obstacle === undefined
  const request: Request = {
    wanted: isDue ? { image, hadBackups: hasWorkingBackups(observed) } : undefined,
    renew: turn => renewed(observed, desired, turn),
  }
  const order = upgradeOrder(observed.cluster.spec)
  const place = await queue.request(observed.cluster.meta, { ...request, order, writer })
  if (place.hasTurn) {
    return { desired, upgrade: { state: 'Upgrading', image, message: turnText(desired) } }
  }
  if (waiting === undefined) {
    return { desired, upgrade: { state: isPinned(desired) ? 'Pinned' : 'Current', image } }
  }
  const { paused, stopped } = observed.cluster.spec
  const isAside = paused || stopped || observed.migration !== undefined
  const holdsOthers = waiting.obstacle !== undefined && order.isGiven && !isAside
  const others = holdsOthers ? ', and so do those of all ensembles with a higher update.order' : ''
  const message = `the upgrade waits ${waiting.obstacle ?? queueText(place)}${others}`
  return {
    desired: waiting.desired,
    upgrade: { state: 'Waiting', image, message, ...waiting.kept },
  }
}

function turnText(desired: DesiredState): string {
  const { backup, paused, stopped } = desired.input.cluster.spec
  if (isPinned(desired) || paused || stopped) {
    return (
      'other upgrades wait, because this ensemble was pinned, paused or stopped during its own. ' +
      'Undo that, roll the operator back, or install a fixed image'
    )
  }
  const what = backup === undefined ? 'this ensemble stays' : 'this ensemble and its backups stay'
  return `any other upgrades wait until ${what} healthy with the operator's image`
}

function isPinned({ input }: DesiredState): boolean {
  return input.cluster.spec.image !== undefined || input.facts.heldImage !== undefined
}

interface Waiting {
  readonly desired: DesiredState
  readonly kept: Pick<UpgradeStatus, 'keptImage' | 'keptTemplates'>
  /** Why the ensemble doesn't ask for a turn, as the end of a sentence. */
  readonly obstacle: string | undefined
}

/** What the ensemble keeps until its turn. Undefined if it needs no turn. */
function whileWaiting(observed: ObservedState, settings: OperatorSettings): Waiting | undefined {
  const keptImage = imageToKeep(observed, settings.image)
  if (keptImage === undefined) return undefined
  const before = observed.cluster.status.upgrade
  const { desired, hashes } = keepTemplates(
    observed,
    desiredInput(observed, { ...settings, image: keptImage }),
    before?.image === settings.image ? (before.keptTemplates ?? []) : undefined,
  )
  const kept = { keptImage, ...(hashes.length === 0 ? {} : { keptTemplates: hashes }) }
  return { desired, kept, obstacle: obstacleOf(observed, desired) }
}

function imageToKeep(observed: ObservedState, wanted: string): string | undefined {
  const before = observed.cluster.status.upgrade
  if (!isInitialized(observed)) return undefined
  // Only a change of the operator's image begins a wait. Removing spec.image and allowing a
  // downgrade are the user's own changes.
  if (before?.image === wanted && before.state !== 'Waiting') return undefined
  const set = voterSetOf(observed)
  // Prefer the template to the pods, whose image an admission webhook may have rewritten.
  const template = set?.isEdited === true ? undefined : set?.image
  const present = template ?? before?.keptImage ?? voterPods(observed)[0]?.image ?? set?.image
  if (present === undefined || present === wanted) return undefined
  // An ensemble that was stopped for its upgrade from an unsupported release must not wait.
  if (observed.pods.length === 0 && hasUnsupportedTag(present)) return undefined
  return isRepair(observed, present, wanted) ? undefined : present
}

/** Whether the operator's image cancels an earlier upgrade, or replaces one that has failed. */
function isRepair(observed: ObservedState, present: string, wanted: string): boolean {
  const voters = voterPods(observed)
  if (voters.some(pod => pod.isReady && pod.image === wanted)) return true
  if (servedImage(observed) === wanted) return true
  if (lastCondition(observed, 'Degraded')?.status !== 'True') return false
  const isStuck =
    voters.some(pod => pod.isReady && pod.image !== present) &&
    observed.pods.some(pod => !pod.isReady && pod.image === present)
  return isStuck || isOlderVersion(wanted, present)
}

function obstacleOf(observed: ObservedState, desired: DesiredState): string | undefined {
  const { paused, stopped } = observed.cluster.spec
  if (paused || stopped) return `while spec.${paused ? 'paused' : 'stopped'} is true`
  if (observed.migration !== undefined) return 'until the migration has finished'
  const { step, gate } = planNextStep(observed, desired, new Set())
  if (step.step !== 'settled' || !gate.isSettled || writeOutage(observed) !== undefined) {
    return 'until this ensemble is Ready'
  }
  // An ensemble can be Ready although its rollout would be held, and would then block all others.
  const isHeld = refusedVoters(observed).length > 0 && !areFaultsIgnored(observed)
  return isHeld ? 'until all voters of this ensemble may stop' : undefined
}

/**
 * Ends a turn once the image has proved to work. Pinning or pausing an ensemble to rescue it from
 * a bad image doesn't end its turn, because the next ensemble would then get that image.
 */
function renewed(
  observed: ObservedState,
  desired: DesiredState,
  turn: UpgradeTurn,
): UpgradeTurn | undefined {
  const { image } = desired.input.settings
  const { spec } = observed.cluster
  if (turn.image !== image) {
    return isPinned(desired) || spec.paused || spec.stopped ? undefined : { ...turn, image }
  }
  const ready = lastCondition(observed, 'Ready')
  const isProven =
    voterSetOf(observed)?.image === image &&
    ready?.status === 'True' &&
    ageMs(observed, ready) >= PROVEN_MS &&
    (!turn.hadBackups || backupProblem(observed) === undefined) &&
    obstacleOf(observed, desired) === undefined
  return isProven ? undefined : turn
}

const NAMED_MAX = 3

function queueText({ front, earlier, problem }: Place): string {
  if (problem !== undefined) return `because the operator cannot use its queue in ${problem}`
  if (earlier !== undefined) {
    const problem = earlier.isUnwell ? ', which is not healthy enough to begin its own' : ''
    return `for ensembles with a lower update.order, such as ${earlier.name}${problem}`
  }
  if (front.length === 0)
    return 'for other ensembles, first for those with status.upgrade.state: Upgrading'
  const more = front.length > NAMED_MAX ? [`${front.length - NAMED_MAX} more`] : []
  return `for ${joinWithAnd([...front.slice(0, NAMED_MAX), ...more])} to be healthy with the new image`
}

/** Adds the upgrade to a status. Waiting is no problem, so the ensemble stays Ready. */
export function withUpgrade(
  status: ZkClusterStatus,
  upgrade: UpgradeStatus | undefined,
): ZkClusterStatus {
  if (upgrade === undefined) return status
  const summary = status.summary === SETTLED_STEP.message ? upgrade.message : undefined
  return { ...status, upgrade, ...(summary === undefined ? {} : { summary }) }
}

function hasWorkingBackups(observed: ObservedState): boolean {
  return observed.cluster.spec.backup !== undefined && backupProblem(observed) === undefined
}
