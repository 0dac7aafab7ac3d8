/** Decides the next step. Read this file first. */

import type { DesiredState } from '../desired/desired.ts'
import { beginMigration, migrate, reportLateMigration, reportMigration } from '../migration/plan.ts'
import type { ObservedState } from '../ports/observed.ts'
import { extraServices, reportForeignServices } from './clients/extra-services.ts'
import { memberServices } from './clients/member-services.ts'
import {
  editedObjects,
  hasMembers,
  joinWithAnd,
  type PlanRule,
  setGenerations,
  voterSetOf,
} from './context.ts'
import { type ChangeGate, checkChangeGate } from './gate.ts'
import { checkAdoptedClaims } from './lifecycle/adopt.ts'
import {
  admitClients,
  applyExtraObjects,
  applyPrerequisites,
  applyVoterStatefulSet,
  awaitEarlierCluster,
  awaitFirstQuorum,
  deleteUnboundClaims,
  ensureCredentials,
  haltWhileDeleting,
  haltWhilePaused,
  markStatefulSetInitialized,
  refuseMovedLog,
} from './lifecycle/create.ts'
import { nameTaken, otherNameTaken } from './lifecycle/name-taken.ts'
import { pruneConfigMaps } from './lifecycle/prune.ts'
import { recordDefaults } from './lifecycle/record-defaults.ts'
import { labelObjects } from './lifecycle/spec-labels.ts'
import { reportHeldStop, stopCluster } from './lifecycle/stop.ts'
import {
  applyObserverPools,
  autoscale,
  dynamicObservers,
  observersReady,
} from './observers/observers.ts'
import { afterPendingPodsWithdrawn, awaitRoom } from './placement/room.ts'
import { separateVoters } from './placement/separate-voters.ts'
import { checkArchive, maySkipArchiveCheck } from './recovery/archive-check.ts'
import { endLingeringRestore, restoreBackup, startArchiver } from './recovery/backups.ts'
import { applyRequestedRecovery, awaitDecision, haltDuringSplitBrain } from './recovery/recover.ts'
import { restoreFromVolumeSnapshot } from './recovery/restore.ts'
import { reportRestoredLimit } from './recovery/restored-limit.ts'
import { awaitRestoredPods, awaitRestoredVoters } from './recovery/restored-pods.ts'
import { awaitLogins, reportAuth } from './security/auth.ts'
import {
  awaitCertificates,
  manageCertificates,
  reportCertificates,
} from './security/certificates.ts'
import { manageClientCertificates } from './security/client-certificates.ts'
import { reportObserversWithoutKerberos } from './security/kerberos.ts'
import { reportOldObservers } from './security/member-tls.ts'
import { passwordNeeded, passwordUnknown, whenPasswordKnown } from './security/password.ts'
import { awaitSecrets, secretMissing, whenPodsCanStart } from './security/tls-secrets.ts'
import { SETTLED_STEP, type Step } from './steps.ts'
import { pastHeldDrains, switchDrains } from './stops/budget.ts'
import { despiteSickVoters } from './stops/lagging-voters.ts'
import { refusalOfStep } from './stops/refusals.ts'
import { holdingStep } from './stops/report.ts'
import {
  beginVolumeMove,
  finishVolumeMove,
  reportHeldVolumeMove,
} from './storage/change-storage-class.ts'
import { annotateClaims, markMoves, renewClaimTemplates } from './storage/claim-settings.ts'
import { reportLowDiskSpace } from './storage/disk-space.ts'
import {
  reportDeletedClaims,
  reportHeldRestart,
  reportLostFiles,
  sparingLastCopy,
} from './storage/keep-last-copy.ts'
import { growClaims, recreateStatefulSet, restartToGrow, volumesGrown } from './storage/volumes.ts'
import { reportEndangeredFields, sparingFields } from './updates/endangered-fields.ts'
import { configRefused, reportDowngrade, reportUnsupportedRelease } from './updates/held-values.ts'
import { reportOldCrds, whenStatusWritable } from './updates/old-crds.ts'
import { reportRefusedUpgrade } from './updates/refused-upgrade.ts'
import {
  awaitTemplate,
  handOverOnNodeDrain,
  reportHeldObservers,
  restartOnRequest,
  rollingRestart,
} from './updates/rolling-restart.ts'
import { growVoters, promoteToVoter } from './voters/grow.ts'
import {
  awaitChangingMember,
  lostDisk,
  markServing,
  restartBrokenOnRequest,
  restartUnreadyFirst,
  waitUntilSettled,
} from './voters/repair.ts'
import {
  cleanUpRemovedVoter,
  removeDeadVoter,
  removeDemotedVoter,
  shrinkVoters,
} from './voters/shrink.ts'

interface Options {
  /**
   * Returns true if the planner should skip this rule when the API server refuses the rule's step.
   * Without this option, no later rule runs until the API server accepts the step. That may not
   * happen until the user changes the spec, for example if a storage class can't expand volumes or
   * a port is taken.
   */
  readonly skippable?: (observed: ObservedState) => boolean
}

interface Entry extends Options {
  readonly rule: PlanRule
  readonly runsInMigration: boolean
}

type Rules = Readonly<Record<string, Entry>>

function always(rule: PlanRule, options: Options = {}): Entry {
  return { rule, runsInMigration: true, ...options }
}

/**
 * Turns a rule off during a migration. Use it for rules which assume that every member belongs to
 * this cluster.
 */
function outsideMigration(rule: PlanRule, options: Options = {}): Entry {
  return { rule, runsInMigration: false, ...options }
}

function hasVoterSet(observed: ObservedState): boolean {
  return voterSetOf(observed) !== undefined
}

/** The rules that may stop the operator from changing anything at all. */
const HANDS_OFF: Rules = {
  deleting: always(haltWhileDeleting),
  paused: always(haltWhilePaused),
  checkAdoptedClaims: always(checkAdoptedClaims),
  nameTaken: always(nameTaken),
  beginMigration: always(beginMigration),
}

/** The rules that prepare the disks and objects which members need before they start. */
const PREPARE: Rules = {
  drains: always(switchDrains, { skippable: hasMembers }),
  credentials: always(ensureCredentials),
  certificates: outsideMigration(manageCertificates, { skippable: hasMembers }),
  clientCertificates: always(manageClientCertificates, { skippable: hasMembers }),
  awaitEarlierCluster: always(awaitEarlierCluster),
  labelObjects: always(labelObjects, { skippable: hasMembers }),
  deleteUnboundClaims: always(deleteUnboundClaims),
  refuseMovedLog: always(refuseMovedLog),
  restore: always(restoreFromVolumeSnapshot),
  restoreBackup: always(restoreBackup),
  checkArchive: always(checkArchive, { skippable: maySkipArchiveCheck }),
  foundation: always(applyPrerequisites),
  endLingeringRestore: always(endLingeringRestore, { skippable: hasMembers }),
  recordDefaults: always(recordDefaults, { skippable: hasVoterSet }),
  extras: always(applyExtraObjects, { skippable: hasMembers }),
  awaitSecrets: always(awaitSecrets),
  awaitLogins: always(awaitLogins),
}

/**
 * The rules that create or stop the voters' pods. Later rules run only if the ensemble exists and
 * isn't stopped.
 */
const CREATE: Rules = {
  stop: always(stopCluster),
  voterSet: always(applyVoterStatefulSet, { skippable: hasVoterSet }),
  firstQuorum: always(awaitFirstQuorum),
  markSet: always(markStatefulSetInitialized),
}

/**
 * The rules for Services, observers and the archiver. These don't affect the quorum, so they don't
 * wait for any voter.
 */
const SERVE: Rules = {
  admitClients: always(admitClients, { skippable: hasVoterSet }),
  memberServices: always(memberServices, { skippable: hasVoterSet }),
  extraServices: always(extraServices, { skippable: hasVoterSet }),
  autoscale: outsideMigration(autoscale, { skippable: hasVoterSet }),
  pools: outsideMigration(applyObserverPools, { skippable: hasVoterSet }),
  archiver: outsideMigration(startArchiver, { skippable: hasVoterSet }),
}

/**
 * The rules that repair an ensemble. They don't wait for the ensemble to be settled, because a
 * broken ensemble may never settle without them.
 */
const REPAIR: Rules = {
  awaitRestoredVoters: always(awaitRestoredVoters),
  recover: always(applyRequestedRecovery),
  holdSplit: always(haltDuringSplitBrain),
  cleanUpRemovedVoter: always(cleanUpRemovedVoter),
  shrinkDead: always(whenPasswordKnown(removeDeadVoter)),
  removeDemoted: outsideMigration(whenPasswordKnown(removeDemotedVoter)),
  markServing: always(markServing),
  annotateClaims: always(annotateClaims, { skippable: hasVoterSet }),
  markMoves: always(markMoves, { skippable: hasVoterSet }),
  renewClaimTemplates: always(renewClaimTemplates, { skippable: hasVoterSet }),
  finishMove: outsideMigration(whenPodsCanStart(finishVolumeMove)),
  growClaims: always(growClaims, { skippable: hasVoterSet }),
  restartToGrow: always(whenPodsCanStart(restartToGrow)),
  restartUnreadyFirst: always(whenPodsCanStart(restartUnreadyFirst)),
  restartBrokenOnRequest: always(whenPodsCanStart(restartBrokenOnRequest)),
  lostDisk: always(whenPasswordKnown(lostDisk)),
  migrate: always(whenPasswordKnown(migrate)),
}

/**
 * The rules that wait for the cluster to settle. Later rules can assume that no voter is starting
 * or stopping, and that the check in gate.ts has passed.
 */
const SETTLE: Rules = {
  reportLostFiles: always(reportLostFiles),
  passwordNeeded: always(passwordNeeded),
  awaitDecision: always(awaitDecision),
  awaitRoom: always(awaitRoom),
  oneAtATime: always(awaitChangingMember),
  restartSick: always(
    despiteSickVoters(
      afterPendingPodsWithdrawn(whenPodsCanStart(whenStatusWritable(rollingRestart))),
    ),
  ),
  waitUntilSettled: always(waitUntilSettled),
  awaitCertificates: always(awaitCertificates),
}

/** The rules that change a settled ensemble, one member at a time. */
const CHANGE: Rules = {
  drain: always(whenPasswordKnown(handOverOnNodeDrain)),
  shrink: always(whenPasswordKnown(shrinkVoters)),
  join: outsideMigration(whenPasswordKnown(promoteToVoter)),
  grow: outsideMigration(whenPodsCanStart(growVoters)),
  dynamicObservers: outsideMigration(whenPasswordKnown(dynamicObservers)),
  recreateSet: always(recreateStatefulSet, { skippable: hasVoterSet }),
  awaitRestoredPods: always(awaitRestoredPods),
  roll: always(afterPendingPodsWithdrawn(whenPodsCanStart(whenStatusWritable(rollingRestart)))),
  restartOnRequest: always(afterPendingPodsWithdrawn(whenPodsCanStart(restartOnRequest))),
  awaitTemplate: always(awaitTemplate),
  beginMove: outsideMigration(whenPasswordKnown(whenPodsCanStart(beginVolumeMove))),
  separateVoters: outsideMigration(whenPodsCanStart(separateVoters), { skippable: hasVoterSet }),
  prune: always(pruneConfigMaps),
}

/**
 * These rules change nothing. When no step is left to take, they explain why the cluster still
 * differs from its spec.
 */
const REPORT: Rules = {
  reportDeletedClaims: always(reportDeletedClaims),
  reportEndangeredFields: always(reportEndangeredFields),
  reportOldCrds: always(reportOldCrds),
  reportHeldRestart: outsideMigration(reportHeldRestart),
  volumesGrown: always(volumesGrown),
  secretMissing: always(secretMissing),
  passwordUnknown: always(passwordUnknown),
  otherNameTaken: always(otherNameTaken),
  reportCertificates: always(reportCertificates),
  reportForeignServices: outsideMigration(reportForeignServices),
  reportOldObservers: always(reportOldObservers),
  reportObserversWithoutKerberos: always(reportObserversWithoutKerberos),
  downgrade: always(reportDowngrade),
  reportRefusedUpgrade: always(reportRefusedUpgrade),
  configRefused: always(configRefused),
  reportRestoredLimit: always(reportRestoredLimit),
  reportAuth: always(reportAuth),
  reportLittleRoom: always(reportLowDiskSpace),
  reportHeldMove: outsideMigration(reportHeldVolumeMove),
  reportHeldObservers: outsideMigration(reportHeldObservers),
  observersReady: outsideMigration(observersReady),
  reportHeldStop: always(reportHeldStop),
  reportUnsupportedRelease: always(reportUnsupportedRelease),
  reportLateMigration: always(reportLateMigration),
  reportMigration: always(reportMigration),
}

/**
 * All rules, in order. The first rule that returns a step decides, so the safety of the changes
 * depends on this order.
 */
const RULES = [HANDS_OFF, PREPARE, CREATE, SERVE, REPAIR, SETTLE, CHANGE, REPORT].flatMap(phase =>
  Object.entries(phase),
)

export interface Plan {
  readonly step: Step
  /** Name of the rule that decided. */
  readonly rule: string
  /** True if the planner may move on to later rules in case the API server refuses this step. */
  readonly isSkippable: boolean
  readonly desired: DesiredState
  readonly gate: ChangeGate
}

/** Chooses the next step. `without` has the names of rules to skip. */
export function planNextStep(
  observed: ObservedState,
  desired: DesiredState,
  without: ReadonlySet<string>,
): Plan {
  const world = { observed, desired, gate: checkChangeGate(observed) }
  let held: Plan | undefined
  for (const [name, { rule, runsInMigration, skippable }] of RULES) {
    if (held !== undefined && name in REPORT) return held
    if (without.has(name)) continue
    if (observed.migration !== undefined && !runsInMigration) continue
    const step = sparingLastCopy(observed, sparingFields(observed, rule(world)))
    if (step === undefined) continue
    const isSkippable = skippable?.(observed) === true
    const plan = { rule: name, isSkippable, desired, gate: world.gate }
    const refusal = refusalOfStep(observed, step)
    if (refusal === undefined) {
      return { ...plan, step: pastHeldDrains(observed, withEdits(observed, step)) }
    }
    // After a lasting refusal, the later rules get their turn, because one may have the cure.
    held ??= { ...plan, step: holdingStep(observed, refusal) }
    if (held.step.step === 'wait') return held
  }
  return { step: SETTLED_STEP, rule: 'settled', isSkippable: false, desired, gate: world.gate }
}

/**
 * Adds to an `apply` step the list of objects whose manual edits it will overwrite. A Kubernetes
 * Event then tells the user that the edits are being undone.
 */
function withEdits(observed: ObservedState, step: Step): Step {
  if (step.step !== 'apply') return step
  const checked = { ...step, generations: setGenerations(observed) }
  const edited = editedObjects(observed, step.objects)
  if (edited.length === 0) return checked
  const what = edited.map(({ kind, name }) => `${kind} ${name}`)
  const message = `changes to ${joinWithAnd(what)} are being reverted: edit the ZkCluster instead`
  return { ...checked, edited, message }
}
