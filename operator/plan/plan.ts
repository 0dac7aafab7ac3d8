/** Decides the next step. Read this file first. */

import type { Desired } from '../desired/desired.ts'
import { beginMigration, migrate, reportLateMigration, reportMigration } from '../migration/plan.ts'
import type { Observed } from '../ports/observed.ts'
import { checkAdoptedClaims } from './adopt.ts'
import { awaitLogins, reportAuth } from './auth.ts'
import { archiver, endLingeringRestore, restoreBackup } from './backups.ts'
import { awaitCertificates, certificates, reportCertificates } from './certificates.ts'
import { annotateClaims, markMoves, renewClaimTemplates } from './claim-settings.ts'
import {
  admitClients,
  awaitEarlierCluster,
  credentials,
  deleteUnboundClaims,
  deleting,
  extras,
  firstQuorum,
  foundation,
  markSet,
  paused,
  refuseMovedLog,
  voterSet,
} from './create.ts'
import { reportLittleRoom } from './disk-space.ts'
import { extraServices, reportForeignServices } from './extra-services.ts'
import { type Gate, gate } from './gate.ts'
import { labelObjects } from './given-labels.ts'
import { grow, join } from './grow.ts'
import { configRefused, downgrade } from './held-values.ts'
import { reportObserversWithoutKerberos } from './kerberos.ts'
import { memberServices } from './member-services.ts'
import { reportOldObservers } from './member-tls.ts'
import { beginMove, finishMove, reportHeldMove } from './move.ts'
import { nameTaken, otherNameTaken } from './name-taken.ts'
import { autoscale, dynamicObservers, observersReady, pools } from './observers.ts'
import { reportOldMembers } from './old-members.ts'
import { passwordNeeded, passwordUnknown, whenPasswordKnown } from './password.ts'
import { prune } from './prune.ts'
import { awaitDecision, holdSplit, recover } from './recover.ts'
import {
  lostDisk,
  markServing,
  oneAtATime,
  reportDeletedClaims,
  restartUnreadyFirst,
  waitUntilSettled,
} from './repair.ts'
import { restore } from './restore.ts'
import { awaitRestoredPods, awaitRestoredVoters } from './restored-pods.ts'
import { awaitTemplate, drain, reportHeldObservers, roll } from './roll.ts'
import { afterWithdrawal, awaitRoom } from './room.ts'
import { cleanUpRemovedVoter, removeDemoted, shrink, shrinkDead } from './shrink.ts'
import { SETTLED, type Step } from './steps.ts'
import { reportHeldStop, stop } from './stop.ts'
import { awaitSecrets, secretMissing, whenPodsCanStart } from './tls-secrets.ts'
import { growClaims, recreateSet, restartToGrow, volumesGrown } from './volumes.ts'
import {
  editedObjects,
  hasMembers,
  listed,
  type Rule,
  setGenerations,
  voterSetOf,
} from './world.ts'

interface Options {
  /**
   * Returns true if the planner should skip this rule when the API server refuses the rule's step.
   * Without this option, no later rule runs until the API server accepts the step. That may not
   * happen until the user changes the spec, for example if a storage class can't expand volumes or
   * a port is taken.
   */
  readonly skippable?: (observed: Observed) => boolean
}

interface Entry extends Options {
  readonly rule: Rule
  readonly runsInMigration: boolean
}

type Rules = Readonly<Record<string, Entry>>

function always(rule: Rule, options: Options = {}): Entry {
  return { rule, runsInMigration: true, ...options }
}

/**
 * Turns a rule off during a migration. Use it for rules which assume that every member belongs to
 * this cluster.
 */
function outsideMigration(rule: Rule, options: Options = {}): Entry {
  return { rule, runsInMigration: false, ...options }
}

function hasVoterSet(observed: Observed): boolean {
  return voterSetOf(observed) !== undefined
}

/** The rules that may stop the operator from changing anything at all. */
const HANDS_OFF: Rules = {
  deleting: always(deleting),
  paused: always(paused),
  checkAdoptedClaims: always(checkAdoptedClaims),
  nameTaken: always(nameTaken),
  beginMigration: always(beginMigration),
}

/** The rules that prepare the disks and objects which members need before they start. */
const PREPARE: Rules = {
  credentials: always(credentials),
  certificates: outsideMigration(certificates, { skippable: hasMembers }),
  awaitEarlierCluster: always(awaitEarlierCluster),
  labelObjects: always(labelObjects, { skippable: hasMembers }),
  deleteUnboundClaims: always(deleteUnboundClaims),
  refuseMovedLog: always(refuseMovedLog),
  restore: always(restore),
  restoreBackup: always(restoreBackup),
  foundation: always(foundation),
  endLingeringRestore: always(endLingeringRestore),
  extras: always(extras, { skippable: hasMembers }),
  awaitSecrets: always(awaitSecrets),
  awaitLogins: always(awaitLogins),
}

/**
 * The rules that create or stop the voters' pods. Later rules run only if the ensemble exists and
 * isn't stopped.
 */
const CREATE: Rules = {
  stop: always(stop),
  voterSet: always(voterSet, { skippable: hasVoterSet }),
  firstQuorum: always(firstQuorum),
  markSet: always(markSet),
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
  pools: outsideMigration(pools, { skippable: hasVoterSet }),
  archiver: outsideMigration(archiver, { skippable: hasVoterSet }),
}

/**
 * The rules that repair an ensemble. They don't wait for the ensemble to be settled, because a
 * broken ensemble may never settle without them.
 */
const REPAIR: Rules = {
  awaitRestoredVoters: always(awaitRestoredVoters),
  recover: always(recover),
  holdSplit: always(holdSplit),
  cleanUpRemovedVoter: always(cleanUpRemovedVoter),
  shrinkDead: always(whenPasswordKnown(shrinkDead)),
  removeDemoted: outsideMigration(whenPasswordKnown(removeDemoted)),
  markServing: always(markServing),
  annotateClaims: always(annotateClaims, { skippable: hasVoterSet }),
  markMoves: always(markMoves, { skippable: hasVoterSet }),
  renewClaimTemplates: always(renewClaimTemplates, { skippable: hasVoterSet }),
  finishMove: outsideMigration(whenPodsCanStart(finishMove)),
  growClaims: always(growClaims, { skippable: hasVoterSet }),
  restartToGrow: always(whenPodsCanStart(restartToGrow)),
  restartUnreadyFirst: always(whenPodsCanStart(restartUnreadyFirst)),
  lostDisk: always(whenPasswordKnown(lostDisk)),
  migrate: always(whenPasswordKnown(migrate)),
}

/**
 * The rules that wait for the cluster to settle. Later rules can assume that no voter is starting
 * or stopping, and that the check in gate.ts has passed.
 */
const SETTLE: Rules = {
  passwordNeeded: always(passwordNeeded),
  awaitDecision: always(awaitDecision),
  awaitRoom: always(awaitRoom),
  oneAtATime: always(oneAtATime),
  waitUntilSettled: always(waitUntilSettled),
  awaitCertificates: always(awaitCertificates),
}

/** The rules that change a settled ensemble, one member at a time. */
const CHANGE: Rules = {
  drain: always(whenPasswordKnown(drain)),
  shrink: always(whenPasswordKnown(shrink)),
  join: outsideMigration(whenPasswordKnown(join)),
  grow: outsideMigration(whenPodsCanStart(grow)),
  dynamicObservers: outsideMigration(whenPasswordKnown(dynamicObservers)),
  recreateSet: always(recreateSet, { skippable: hasVoterSet }),
  awaitRestoredPods: always(awaitRestoredPods),
  roll: always(afterWithdrawal(whenPodsCanStart(roll))),
  awaitTemplate: always(awaitTemplate),
  beginMove: outsideMigration(whenPasswordKnown(whenPodsCanStart(beginMove))),
  prune: always(prune),
}

/**
 * These rules change nothing. When no step is left to take, they explain why the cluster still
 * differs from its spec.
 */
const REPORT: Rules = {
  reportDeletedClaims: always(reportDeletedClaims),
  volumesGrown: always(volumesGrown),
  secretMissing: always(secretMissing),
  passwordUnknown: always(passwordUnknown),
  otherNameTaken: always(otherNameTaken),
  reportCertificates: always(reportCertificates),
  reportForeignServices: outsideMigration(reportForeignServices),
  reportOldObservers: always(reportOldObservers),
  reportObserversWithoutKerberos: always(reportObserversWithoutKerberos),
  downgrade: always(downgrade),
  configRefused: always(configRefused),
  reportOldMembers: always(reportOldMembers),
  reportAuth: always(reportAuth),
  reportLittleRoom: always(reportLittleRoom),
  reportHeldMove: outsideMigration(reportHeldMove),
  reportHeldObservers: outsideMigration(reportHeldObservers),
  observersReady: outsideMigration(observersReady),
  reportHeldStop: always(reportHeldStop),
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
  readonly desired: Desired
  readonly gate: Gate
}

/** Chooses the next step. `without` has the names of rules to skip. */
export function plan(observed: Observed, desired: Desired, without: ReadonlySet<string>): Plan {
  const world = { observed, desired, gate: gate(observed) }
  for (const [name, { rule, runsInMigration, skippable }] of RULES) {
    if (without.has(name)) continue
    if (observed.migration !== undefined && !runsInMigration) continue
    const step = rule(world)
    if (step === undefined) continue
    const isSkippable = skippable?.(observed) === true
    return { step: withEdits(observed, step), rule: name, isSkippable, desired, gate: world.gate }
  }
  return { step: SETTLED, rule: 'settled', isSkippable: false, desired, gate: world.gate }
}

/**
 * Adds to an `apply` step the list of objects whose manual edits it will overwrite. A Kubernetes
 * Event then tells the user that the edits are being undone.
 */
function withEdits(observed: Observed, step: Step): Step {
  if (step.step !== 'apply') return step
  const checked = { ...step, generations: setGenerations(observed) }
  const edited = editedObjects(observed, step.objects)
  if (edited.length === 0) return checked
  const what = edited.map(({ kind, name }) => `${kind} ${name}`)
  const message = `changes to ${listed(what)} are being reverted: edit the ZkCluster instead`
  return { ...checked, edited, message }
}
