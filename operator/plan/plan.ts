/** Decides the next step. Read this file first. */
import type { Desired } from '../desired/desired.ts'
import type { Observed } from '../ports/observed.ts'
import { checkAdoptedClaims } from './adopt.ts'
import { awaitLogins, reportAuth } from './auth.ts'
import { archiver, restoreBackup } from './backups.ts'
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
import { type Gate, gate } from './gate.ts'
import { grow, join } from './grow.ts'
import { reportLittleRoom } from './head-room.ts'
import { configRefused, downgrade } from './held-values.ts'
import { reportObserversWithoutKerberos } from './kerberos.ts'
import { memberServices } from './member-services.ts'
import { reportOldObservers } from './member-tls.ts'
import { beginMigration, migrate, reportLateMigration, reportMigration } from './migrate.ts'
import { beginMove, finishMove, reportHeldMove } from './move.ts'
import { nameTaken, otherNameTaken } from './name-taken.ts'
import { autoscale, dynamicObservers, observersReady, pools } from './observers.ts'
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
import { awaitTemplate, drain, roll } from './roll.ts'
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

type Rules = Readonly<Record<string, Rule>>

/** Reasons to change nothing at all. */
const HANDS_OFF: Rules = { deleting, paused, checkAdoptedClaims, nameTaken, beginMigration }

/** Disks and objects that members need before they start. */
const PREPARE: Rules = {
  credentials,
  awaitEarlierCluster,
  deleteUnboundClaims,
  refuseMovedLog,
  restore,
  restoreBackup,
  foundation,
  extras,
  awaitSecrets,
  awaitLogins,
}

/** The voters' pods. After this phase the ensemble exists, and is not stopped. */
const CREATE: Rules = { stop, voterSet, firstQuorum, markSet }

/** Services, observers and the archiver do not affect the quorum, so they wait for no voter. */
const SERVE: Rules = { admitClients, memberServices, autoscale, pools, archiver }

/** Steps that an ensemble needs to become settled, so they cannot wait until it is. */
const REPAIR: Rules = {
  recover,
  holdSplit,
  cleanUpRemovedVoter,
  shrinkDead: whenPasswordKnown(shrinkDead),
  removeDemoted: whenPasswordKnown(removeDemoted),
  markServing,
  annotateClaims,
  markMoves,
  renewClaimTemplates,
  finishMove: whenPodsCanStart(finishMove),
  growClaims,
  restartToGrow: whenPodsCanStart(restartToGrow),
  restartUnreadyFirst: whenPodsCanStart(restartUnreadyFirst),
  lostDisk: whenPasswordKnown(lostDisk),
  migrate: whenPasswordKnown(migrate),
}

/** After this phase no voter is starting or stopping, and the gate is open. */
const SETTLE: Rules = { passwordNeeded, awaitDecision, oneAtATime, waitUntilSettled }

/** Changes of a settled ensemble, one member at a time. */
const CHANGE: Rules = {
  drain: whenPasswordKnown(drain),
  shrink: whenPasswordKnown(shrink),
  join: whenPasswordKnown(join),
  grow: whenPodsCanStart(grow),
  dynamicObservers: whenPasswordKnown(dynamicObservers),
  recreateSet,
  roll: whenPodsCanStart(roll),
  awaitTemplate,
  beginMove: whenPasswordKnown(whenPodsCanStart(beginMove)),
  prune,
}

/** Why the cluster differs from its spec although no step is left. These rules change nothing. */
const REPORT: Rules = {
  reportDeletedClaims,
  volumesGrown,
  secretMissing,
  passwordUnknown,
  otherNameTaken,
  reportOldObservers,
  reportObserversWithoutKerberos,
  downgrade,
  configRefused,
  reportAuth,
  reportLittleRoom,
  reportHeldMove,
  observersReady,
  reportHeldStop,
  reportLateMigration,
  reportMigration,
}

/** The first rule that returns a step decides, and their order makes the changes safe. */
const RULES = [HANDS_OFF, PREPARE, CREATE, SERVE, REPAIR, SETTLE, CHANGE, REPORT].flatMap(phase =>
  Object.entries(phase),
)

/**
 * The API server may refuse the calls of these rules until the spec changes, for example because
 * a storage class cannot expand or a port is taken. Once members exist, later rules do not
 * depend on them.
 */
const SKIPPED_WHEN_REFUSED: ReadonlySet<string> = new Set([
  'extras',
  'voterSet',
  'admitClients',
  'memberServices',
  'autoscale',
  'pools',
  'archiver',
  'annotateClaims',
  'markMoves',
  'renewClaimTemplates',
  'growClaims',
  'recreateSet',
])

/** These rules wait until a migration is over: they take every member for one of this cluster. */
const AFTER_MIGRATION: ReadonlySet<string> = new Set([
  'autoscale',
  'pools',
  'archiver',
  'removeDemoted',
  'join',
  'grow',
  'dynamicObservers',
  'beginMove',
  'finishMove',
  'reportHeldMove',
  'observersReady',
])

export function isSkippedWhenRefused({ rule }: Plan, observed: Observed): boolean {
  const isReady = rule === 'extras' ? hasMembers(observed) : voterSetOf(observed) !== undefined
  return SKIPPED_WHEN_REFUSED.has(rule) && isReady
}

export interface Plan {
  readonly step: Step
  /** Name of the rule that decided. */
  readonly rule: string
  readonly desired: Desired
  readonly gate: Gate
}

/** `without`: names of rules to skip. */
export function plan(observed: Observed, desired: Desired, without: ReadonlySet<string>): Plan {
  const world = { observed, desired, gate: gate(observed) }
  for (const [name, rule] of RULES) {
    if (without.has(name)) continue
    if (observed.migration !== undefined && AFTER_MIGRATION.has(name)) continue
    const step = rule(world)
    if (step === undefined) continue
    return { step: withEdits(observed, step), rule: name, desired, gate: world.gate }
  }
  return { step: SETTLED, rule: 'settled', desired, gate: world.gate }
}

/** Edits of objects that the operator owns are undone, and an event reports it. */
function withEdits(observed: Observed, step: Step): Step {
  if (step.step !== 'apply') return step
  const checked = { ...step, generations: setGenerations(observed) }
  const edited = editedObjects(observed, step.objects)
  if (edited.length === 0) return checked
  const what = edited.map(({ kind, name }) => `${kind} ${name}`)
  const why = `changes to ${listed(what)} are undone: the ZkCluster decides`
  return { ...checked, edited, why }
}
