/**
 * The live migration (docs/migrate/live.md). The committed configuration shows how far the
 * migration has come, and each step is a single conditional reconfiguration. So the operator can
 * safely crash at any time.
 */

import { ANY_HOST, type MemberRole, printMember } from '../../lib/wire/config-string.ts'
import type { PeerId } from '../../lib/wire/ids.ts'
import type { MigrateFrom } from '../api/types.ts'
import { voterName } from '../desired/names.ts'
import {
  committedMember,
  hasOldVoters,
  isCommittedVoter,
  joinWithAnd,
  nextJoiningPod,
  type PlanContext,
  type PlanRule,
  reconfigStep,
  refusedStep,
  voterPods,
  voterSetOf,
  waitStep,
} from '../plan/context.ts'
import { checkChangeGate, type OpenGate, problemSuffix } from '../plan/gate.ts'
import type { Step } from '../plan/steps.ts'
import { promoteToVoter } from '../plan/voters/grow.ts'
import { isBehind } from '../ports/lag.ts'
import type { ObservedMember, ObservedMigration, ObservedState } from '../ports/observed.ts'
import { isOldMember } from './desired.ts'
import { MIGRATION_STAGES } from './fields.ts'
import {
  goneMembers,
  isObstacleAccepted,
  OLD_ADDRESS_MS,
  oldMembersNotConnectedTo,
  reachedStage,
  roleSinceMs,
  unacceptedObstacles,
} from './progress.ts'

type Stage = MigrateFrom['stage']

/** Returns the step that reports what blocks this stage, or undefined if nothing does. */
function blocked(
  observed: ObservedState,
  migration: ObservedMigration,
  stage: Stage,
): Step | undefined {
  const found = unacceptedObstacles(observed, migration).filter(
    ({ blocks }) => MIGRATION_STAGES.indexOf(blocks) <= MIGRATION_STAGES.indexOf(stage),
  )
  const [first] = found
  if (first === undefined) return undefined
  const names = joinWithAnd(found.map(({ name }) => name))
  return refusedStep(
    'MigrationBlocked',
    `${stage} waits for ${names}: ${first.message} ${first.remedy}`,
  )
}

/**
 * Delays the creation of the cluster's Kubernetes objects until nothing prevents the new members
 * from following the old ensemble's leader.
 */
export const beginMigration: PlanRule = ({ observed, gate: open }) => {
  const { migration, cluster } = observed
  if (migration === undefined || migration.hasBegun) return undefined
  const stage = cluster.spec.migrateFrom?.stage
  // Refuse to begin a migration at the stage Switch or Finish. Such a spec may be the manifest of a
  // finished migration that a user has applied again, perhaps in another namespace. The addresses
  // in its `migrateFrom.servers` may by now lead to the ZkCluster that replaced the old ensemble.
  // We must not take that cluster over.
  if (stage === 'Switch' || stage === 'Finish') {
    const way = 'expected Check or Shadow first, or no migrateFrom for an empty ensemble'
    return refusedStep('MigrationBlocked', `a migration cannot begin with ${stage}: ${way}`)
  }
  const step =
    blocked(observed, migration, 'Shadow') ??
    (stage === 'Shadow' ? undefined : blocked(observed, migration, 'Switch'))
  if (step !== undefined) return step
  if (observed.committed === undefined) {
    return waitStep('NotSettled', `the old ensemble: ${open.isSettled ? '' : open.message}`)
  }
  if (stage === 'Shadow') return undefined
  return { step: 'settled', message: 'Check: nothing is in the way; the next stage is Shadow' }
}

/**
 * Takes the next step of the migration. This rule runs before the rules that wait for all members,
 * so that a broken pod can't block a rollback.
 */
export const migrate: PlanRule = world => {
  const { observed, desired } = world
  const { migration, cluster } = observed
  const set = voterSetOf(observed)
  if (migration === undefined || set === undefined) return undefined
  if (set.replicas < cluster.spec.voters) {
    const objects = [desired.voterSet(cluster.spec.voters, set.claimSizes)]
    return { step: 'apply', objects, message: 'starting members that follow without a vote' }
  }
  // The user may have removed `migrateFrom` after all old members lost their votes. In that case,
  // act as if the stage were still Switch. The steps of that stage give a new voter its vote back
  // if it has lost its disk.
  const stage = cluster.spec.migrateFrom?.stage ?? (hasOldVoters(observed) ? undefined : 'Switch')
  if (migration.old.secretProblem !== undefined && hasOldVoters(observed)) {
    return blocked(observed, migration, 'Shadow')
  }
  if (stage === undefined || !isComplete(observed, migration)) return undefined
  return stage === 'Switch' || stage === 'Finish'
    ? forward(world, migration, stage)
    : back(observed, migration)
}

/**
 * Checks whether `migration.members` covers every old member in the committed configuration. It may
 * lack a member that has just joined, because the operator hasn't queried that member yet.
 */
function isComplete(
  { committed, cluster }: ObservedState,
  { members }: ObservedMigration,
): boolean {
  const old = committed?.members.filter(member => isOldMember(cluster.meta, member))
  return old?.every(({ id }) => members.some(asked => asked.id === id)) === true
}

/**
 * Moves the votes to the new members. All new members become voters before the old ones lose their
 * votes, so the ensemble never has fewer voters than at the start.
 */
function forward(world: PlanContext, migration: ObservedMigration, stage: Stage): Step | undefined {
  const { observed } = world
  const gone = goneMembers(observed, migration)
  const open = checkChangeGate(observed, gone)
  if (!open.isSettled || voterPods(observed).some(pod => pod.isTerminating)) return undefined
  const members = migration.members.filter(({ id }) => committedMember(observed, id) !== undefined)
  const voting = members.filter(({ id }) => isCommittedVoter(observed, id))
  const joiner = nextJoiningPod(observed)
  // If no old member has a vote any more, let a new voter join right away. The checks below concern
  // old members, and must not hold up the repair of a new voter.
  if (voting.length === 0 && joiner !== undefined) return promoteToVoter({ ...world, gate: open })
  if (voting.length === 0) {
    if (stage !== 'Finish' || blocked(observed, migration, stage) !== undefined) return undefined
    const leaving = members.map(({ id }) => id)
    return reconfigStep(
      open,
      { leaving },
      `Finish: removing ${joinWithAnd(members.map(old => old.name))}`,
    )
  }
  // An old member closes its client connections when its role changes. Its clients then reconnect
  // to the other old members. So change no role until all old members are serving.
  const away = members.find(old => !old.isReady && !gone.has(old.id))
  if (away !== undefined)
    return waitStep('MemberSyncing', `${away.name} does not serve${problemSuffix(away)}`)
  if (blocked(observed, migration, 'Switch') !== undefined) return undefined
  // If the user has declared an old voter gone, take its vote away before a new member gets one.
  // Otherwise the promotion of the new member might find no quorum. It needs a quorum of the new
  // configuration, and neither the gone voter nor the new member counts towards that quorum.
  const dead = voting.find(({ id }) => gone.has(id))
  if (joiner !== undefined && dead === undefined) {
    const [silent] = isObstacleAccepted(observed, 'PodsUnreachable')
      ? []
      : oldMembersNotConnectedTo(joiner, migration)
    if (silent === undefined) return promoteToVoter({ ...world, gate: open })
    // Wait until the old member `silent` has shown that it can reach the joining pod. If that pod
    // isn't ready, return no step instead, so that later rules can deal with the pod.
    const message = `${silent.name} has not shown yet that it reaches ${joiner.name}`
    return joiner.isReady ? waitStep('MemberSyncing', message) : undefined
  }
  if (voterPods(observed).length < observed.cluster.spec.voters) return undefined
  const one = dead ?? voting.find(({ id }) => id !== open.leader.id) ?? open.leader
  const next = dead === undefined && promoteThemselves(observed, migration) ? voting : [one]
  const hasLeader = next.some(({ id }) => id === open.leader.id)
  const early = hasLeader ? awaitAddresses(observed, voterPods(observed)) : undefined
  const change = next.length === 1 ? 'becomes an observer' : 'become observers'
  const message = `Switch: ${joinWithAnd(next.map(({ name }) => name))} ${change}`
  return early ?? withRole(observed, open, next, 'observer', message)
}

/**
 * Whether old pods may have pravega's readiness probe, which turns an observer back into a voter.
 * The probe's reconfig has no login. An old leader accepts it because of `skipACL`, but a new
 * leader refuses it. So such members must all lose their votes in the same reconfiguration, after
 * which only a new member can lead.
 */
function promoteThemselves(observed: ObservedState, { workload }: ObservedMigration): boolean {
  if (typeof workload === 'string') return isObstacleAccepted(observed, 'PravegaProbe')
  return workload.layout === 'pravega' && workload.pods.some(pod => pod.hasScriptProbe)
}

/**
 * Rolls the migration back. First the old voters get their votes back. Then the new members leave.
 * If one of them is the leader, it leaves last.
 */
function back(observed: ObservedState, migration: ObservedMigration): Step | undefined {
  const { cluster, committed } = observed
  const own = committed?.members.filter(member => !isOldMember(cluster.meta, member)) ?? []
  if (own.length === 0) return unmark(observed)
  const isBroken = (id: PeerId): boolean =>
    voterPods(observed).find(pod => pod.id === id)?.answer?.isServing !== true
  const broken = own.map(({ id }) => id).filter(isBroken)
  const gone = goneMembers(observed, migration)
  const open = checkChangeGate(observed, new Set([...broken, ...gone]))
  if (!open.isSettled) return undefined
  const wanted = migration.members.filter(
    ({ id }) => migration.record.oldVoters.includes(id) && !gone.has(id),
  )
  // If no old voter is left, a rollback is impossible, because the ensemble can't do without the
  // new members.
  if (wanted.length === 0)
    return refusedStep('MigrationBlocked', 'no old voter serves for the way back')
  const next = wanted.find(({ id }) => !isCommittedVoter(observed, id))
  if (next !== undefined) {
    if (next.answer === undefined || isBehind(next.answer, open.leader.answer)) {
      return waitStep('MemberSyncing', `${next.name} is not synced yet${problemSuffix(next)}`)
    }
    // `next` is still an observer, so it can't acknowledge the reconfiguration that gives it its
    // vote back. The running voters must form a quorum of the new configuration without it. If they
    // can't, a broken new voter is removed first.
    const present = open.voters.filter(id => !broken.includes(id) && !gone.has(id)).length
    if (2 * present > open.voters.length + 1 || broken.length === 0) {
      return withRole(
        observed,
        open,
        [next],
        'participant',
        `the way back: ${next.name} votes again`,
      )
    }
  }
  const id = broken[0] ?? own.find(each => each.id !== open.leader.id)?.id ?? open.leader.id
  const early = id === open.leader.id ? awaitAddresses(observed, wanted) : undefined
  const message = `the way back: ${voterName(cluster, id)} gives up its vote`
  return early ?? reconfigStep(open, { leaving: [id] }, message)
}

/**
 * Delays a change of leader while one of the possible new leaders has only recently started,
 * because it may have a new IP address. If that member became the leader, Apache members would keep
 * trying its former address for `initLimit` ticks. They would serve no clients during that time.
 */
function awaitAddresses(
  observed: ObservedState,
  successors: readonly ObservedMember[],
): Step | undefined {
  const young = successors.find(pod => {
    const sinceMs = pod.old === undefined ? pod.changedMs : roleSinceMs(observed, pod)
    return observed.nowMs - sinceMs < OLD_ADDRESS_MS
  })
  if (young === undefined) return undefined
  const message = 'so that the old members know its address'
  return waitStep(
    'NotSettled',
    `the leader stays until ${young.name} has served for a minute, ${message}`,
  )
}

/**
 * After a rollback, removes the annotation that marks the PersistentVolumeClaims as holding data.
 * Otherwise a new ZkCluster that uses them would assume that its ensemble already exists.
 */
function unmark(observed: ObservedState): Step | undefined {
  const claims = observed.claims.filter(claim => claim.initialized !== undefined)
  if (claims.length === 0) return undefined
  return {
    step: 'markLeft',
    claims,
    message: 'the way back: the new members follow without a vote',
  }
}

/**
 * Returns the reconfiguration that gives old members a new role. It adds a client address to each
 * member's `server.N` line, because a reconfiguration needs one and the old line may lack it.
 */
function withRole(
  observed: ObservedState,
  open: OpenGate,
  members: readonly ObservedMember[],
  role: MemberRole,
  message: string,
): Step | undefined {
  const joining = members.flatMap(({ id, old }) => {
    const member = committedMember(observed, id)
    if (member === undefined || old === undefined) return []
    const clientAddress = member.clientAddress ?? { host: ANY_HOST, port: old.place.port }
    return `server.${id}=${printMember({ ...member, role, clientAddress })}`
  })
  return joining.length === 0 ? undefined : reconfigStep(open, { joining }, message)
}

/** Reports why the migration takes no further step. It runs after the other migration rules. */
export const reportMigration: PlanRule = ({ observed }) => {
  const { migration, cluster } = observed
  if (migration === undefined) return undefined
  const [wanted, reached] = [cluster.spec.migrateFrom?.stage, reachedStage(observed, migration)]
  if (wanted === undefined) {
    const way = 'no vote moves until it is back'
    return refusedStep(
      'MigrationHeld',
      `spec.migrateFrom is gone, but old members take part: ${way}`,
    )
  }
  if (reached !== (wanted === 'Check' ? 'Shadow' : wanted)) {
    return blocked(observed, migration, wanted) ?? waitStep('NotSettled', `on the way to ${wanted}`)
  }
  if (wanted === 'Check') {
    const message = 'only the old members vote; status.migration.next names the steps to give up'
    return { step: 'settled', message: `Check: ${message}` }
  }
  const next = reached === 'Shadow' ? 'Switch' : 'Finish'
  const names = unacceptedObstacles(observed, migration).map(({ name }) => name)
  const state = reached === 'Shadow' ? 'the new members follow' : 'only the new members vote'
  const way =
    names.length === 0 ? `the next stage is ${next}` : `${next} waits for ${joinWithAnd(names)}`
  return { step: 'settled', message: `${reached}: ${state}; ${way}` }
}

/**
 * Reports `migrateFrom` on an ensemble that already exists. Such an ensemble has its own
 * transaction history, so it can't join another ensemble.
 */
export const reportLateMigration: PlanRule = ({ observed: { migration, cluster } }) => {
  const stage = cluster.spec.migrateFrom?.stage
  if (migration !== undefined || stage === undefined || stage === 'Finish') return undefined
  const message = `migrateFrom.stage is ${stage}, but this ensemble exists and has no old members`
  return refusedStep('MigrationBlocked', `${message}: remove migrateFrom, which has no effect`)
}
