/** Works out what the user has to do next in a migration, and builds the command for it. */

import { ACCEPTABLE_OBSTACLES, type ObstacleName } from '../../client/migration/obstacles.ts'
import { printSettings } from '../../client/migration/settings.ts'
import { omitUndefined } from '../../lib/base/omit-undefined.ts'
import { kubectlCommand, patchCluster } from '../api/kubectl.ts'
import type { ZkCluster } from '../api/objects.ts'
import type { NextStep, ObstacleStatus } from '../api/types.ts'
import { clientHost } from '../desired/names.ts'
import { copySettings } from '../desired/old-settings.ts'
import type { DesiredInput } from '../desired/settings.ts'
import { joinWithAnd, knownVoters, voterPods } from '../plan/context.ts'
import { quorumSize, servingLeader } from '../plan/gate.ts'
import type { Step } from '../plan/steps.ts'
import type { ObservedMigration, ObservedState, OldMember } from '../ports/observed.ts'
import {
  addSuperUser,
  admitNewMembers,
  cleanUpCommands,
  deleteOldEnsembleCommand,
  enableSettings,
  KEEP_SERVICE_VALUES,
  ON_DELETE_PATCH,
  replaceProbe,
  restoreProbe,
  setValues,
  takeOverServices,
} from './commands.ts'
import { giveUpStep } from './give-up.ts'
import type { OldPod, OldWorkload } from './old-ensemble.ts'
import {
  goneMembers,
  isObstacleAccepted,
  missingSettings,
  OLD_ADDRESS_MS,
  reachedStage,
} from './progress.ts'
import { staticServers, zooServers } from './static-servers.ts'

interface Situation {
  readonly observed: ObservedState
  readonly migration: ObservedMigration
  readonly input: DesiredInput
  readonly obstacles: readonly ObstacleStatus[]
  /** The step that the operator takes in this reconciliation. */
  readonly step: Step
}

/**
 * Returns the user's next step. It is undefined while the operator is working, or if the spec has
 * no `migrateFrom`.
 */
export function nextStep(now: Situation): NextStep | undefined {
  const { observed, migration, obstacles } = now
  const wanted = observed.cluster.spec.migrateFrom?.stage
  if (wanted === undefined) return undefined
  const old = typeof migration.workload === 'string' ? undefined : migration.workload
  const reached = reachedStage(observed, migration)
  // The user may want to abandon the migration, which deletes the new members. Suggest that step
  // only while an old member is the leader. If a new member leads, the new members may have the
  // only copy of the data.
  const givesUp =
    wanted === 'Check' && reached === 'Shadow' && servingLeader(observed)?.old !== undefined
  const urgent =
    advise(obstacles.find(({ name }) => name === 'TwoEnsembles')) ??
    (old && awaitRestart(now, old)) ??
    (givesUp ? giveUpStep(observed, now.input, old) : undefined) ??
    advise(obstacles.find(({ blocks }) => blocks === 'Shadow'))
  if (urgent !== undefined) return urgent
  if (!migration.hasBegun && now.step.step === 'refused' && now.step.reason === 'NameTaken') {
    const remedy = 'Delete this ZkCluster, and create it with another name.'
    return { description: `${now.step.message}. ${remedy}` }
  }
  const mayBeBlocked =
    reached === 'Check' || has(now, 'NotFollowing') || has(now, 'SettingsUnknown')
  if (old?.isIsolated === true && mayBeBlocked) {
    const description = 'Let the new members and the operator through the old NetworkPolicy.'
    return { description, command: admitNewMembers(old, now.input) }
  }
  return stageStep(now, old)
}

/**
 * Returns the usual next step for the stage that has been reached. It applies when nothing is more
 * urgent.
 */
function stageStep(now: Situation, old: OldWorkload | undefined): NextStep | undefined {
  const { observed, migration, obstacles } = now
  const wanted = observed.cluster.spec.migrateFrom?.stage
  const isForward = wanted === 'Switch' || wanted === 'Finish'
  switch (reachedStage(observed, migration)) {
    case 'Check':
      if (wanted === 'Shadow') return undefined
      return takeSettings(now) ?? setStage(now, 'Shadow', 'Start the new members.')
    case 'Shadow':
      if (wanted === 'Check') return undefined
      return (
        (old && prepareOld(now, old)) ??
        takeSettings(now) ??
        advise(obstacles.find(({ name }) => name !== 'StaticServers')) ??
        awaitNewMembers(observed) ??
        (old && preventSplit(now, old)) ??
        advise(obstacles[0]) ??
        (isForward ? undefined : setStage(now, 'Switch', switchText(observed.cluster)))
      )
    case 'Switch':
      if (!isForward) return undefined
      return (
        (old && (preventSplit(now, old) ?? moveClients(now, old))) ??
        advise(obstacles[0]) ??
        (wanted === 'Finish' ? undefined : setStage(now, 'Finish', FINISH_TEXT))
      )
    default:
      return isForward ? advise(obstacles[0]) : undefined
  }
}

const FINISH_TEXT = 'Remove the old members from the configuration. This cannot be undone.'

function switchText({ spec }: ZkCluster): string {
  const hasLogins = (spec.auth ?? spec.kerberos ?? spec.tls?.clients) !== undefined
  const first = hasLogins ? " First try the clients' logins on them." : ''
  return `Move the votes to the new members.${first} To give up instead, set the stage to Check.`
}

/**
 * Tells the user to wait if a member of the old ensemble is down and one of its pods has just
 * restarted. The member is probably down only because of that restart.
 */
function awaitRestart(now: Situation, { pods }: OldWorkload): NextStep | undefined {
  const { nowMs } = now.observed
  const young = pods.find(
    pod => pod.changedMs !== undefined && nowMs - pod.changedMs < OLD_ADDRESS_MS,
  )
  if (young === undefined || !has(now, 'MemberDown')) return undefined
  return { description: `Wait until ${young.name} has restarted, and all old members serve.` }
}

export function nextStepAfterFinish(cluster: ZkCluster, { workload }: ObservedMigration): NextStep {
  const description = 'Delete the old ensemble, but keep its data for now. Then remove migrateFrom.'
  if (typeof workload === 'string') return { description }
  const left = joinWithAnd(workload.services.map(({ entry }) => `Service ${entry.name}`))
  if (left === '') {
    const deletion = deleteOldEnsembleCommand(workload)
    const command = deletion && `${deletion} && ${cleanUpCommands(workload, cluster)}`
    return { description, ...omitUndefined({ command }) }
  }
  return { description: `If clients use ${left}, add it to extraServices first. ${description}` }
}

function has({ obstacles }: Situation, name: ObstacleName): boolean {
  return obstacles.some(each => each.name === name)
}

/**
 * Explains an obstacle to the migration. Users can override some obstacles by listing them in
 * `migrateFrom.accept`. Users must judge that risk themselves, so the text mentions the field but
 * offers no ready-made command. For `MemberDown`, the obstacle's own message already mentions the
 * field.
 */
function advise(obstacle: ObstacleStatus | undefined): NextStep | undefined {
  if (obstacle === undefined) return undefined
  const { name, message, remedy } = obstacle
  const isAcceptable = name !== 'MemberDown' && ACCEPTABLE_OBSTACLES.some(each => each === name)
  const accept = ` If you are sure that it does no harm, add ${name} to migrateFrom.accept.`
  return { description: `${message} ${remedy}${isAcceptable ? accept : ''}` }
}

function setStage({ observed, step }: Situation, stage: string, description: string): NextStep {
  // If the cluster has a problem, report it instead of suggesting the next stage. Make an exception
  // for `MigrationBlocked`, because it blocks only one particular stage of the migration.
  if (step.step === 'refused' && step.reason !== 'MigrationBlocked') {
    return { description: `First solve this problem: ${step.message}.` }
  }
  return { description, command: patchCluster(observed.cluster, { migrateFrom: { stage } }) }
}

/** Copies the old members' settings, except for those whose obstacle the user has accepted. */
function takeSettings(now: Situation): NextStep | undefined {
  const { observed, migration } = now
  const obstacles: Readonly<Record<string, ObstacleName>> = {
    tickTime: 'Ticks',
    maxSessionTimeout: 'SessionTimeouts',
  }
  const { values } = missingSettings(observed, migration)
  const due = [...values].filter(
    ([key]) => !isObstacleAccepted(observed, obstacles[key] ?? 'Settings'),
  )
  const command = copySettings(observed.cluster, new Map(due))
  if (command === undefined) return undefined
  const description = `Give the new members these settings of the old ones: ${printSettings(due)}.`
  return { description: description.slice(0, TEXT_MAX), command }
}

const TEXT_MAX = 2000

function awaitNewMembers(observed: ObservedState): NextStep | undefined {
  const { length } = voterPods(observed).filter(pod => pod.isReady)
  if (length >= observed.cluster.spec.voters) return undefined
  return { description: 'Wait until the new members are ready.' }
}

/**
 * Returns the next step of preparing the old members: first changing their pod template, then
 * restarting them.
 */
function prepareOld(now: Situation, old: OldWorkload): NextStep | undefined {
  const restart = (): NextStep | undefined =>
    restartNext(now, old, (_member, pod) => pod.needsRestart, 'so that it gets the new settings')
  if (old.layout === 'bitnami') return enableReconfig(now, old) ?? restart()
  if (old.layout !== 'pravega') return undefined
  if (old.isEphemeral) return keepProbe(now, old) ?? confirmPravegaStopped(now)
  if (!has(now, 'PravegaProbe')) return undefined
  // With fewer than three voters, a restart is an outage. Switch works with the probe too.
  if (knownVoters(now.observed).length < 3) return confirmPravegaStopped(now)
  if (old.hasScriptProbe) {
    const description = "First stop pravega's operator. Then replace the probe; no pod restarts."
    return { description, command: replaceProbe(old) }
  }
  return restart() ?? confirmPravegaStopped(now)
}

/**
 * Pravega's pods need their probe if they have no PVC. An empty pod joins as an observer, and only
 * the probe makes it a voter again. So if the probe has been replaced, these steps put it back.
 */
function keepProbe(now: Situation, old: OldWorkload): NextStep | undefined {
  if (!old.hasScriptProbe) {
    const description =
      "Put pravega's probe back. These pods have no PVC, so without it each restart costs a vote. No pod restarts yet."
    return { description, command: restoreProbe(old) }
  }
  const hasLostVote = ({ answer }: OldMember, pod: OldPod): boolean =>
    answer?.role === 'observer' && !pod.hasScriptProbe
  return restartNext(now, old, hasLostVote, 'so that the probe gives it its vote back')
}

function confirmPravegaStopped(now: Situation): NextStep | undefined {
  if (!has(now, 'PravegaProbe')) return undefined
  const { cluster } = now.observed
  const accept = [...(cluster.spec.migrateFrom?.accept ?? []), 'PravegaProbe']
  return {
    description: "Stop pravega's operator if it still runs, and confirm that it stays stopped.",
    command: patchCluster(cluster, { migrateFrom: { accept } }),
  }
}

function enableReconfig(now: Situation, old: OldWorkload): NextStep | undefined {
  const { cluster } = now.observed
  const { variables } = old
  const switches = [
    ['ReconfigOff', 'ZOO_RECONFIG_ENABLED', 'yes'],
    ['SettingsUnknown', 'ZOO_ENABLE_ADMIN_SERVER', 'yes'],
    // In Bitnami's newer images, the AdminServer listens only on the loopback address by default.
    ['SettingsUnknown', 'ZOO_ADMIN_SERVER_ADDRESS', '0.0.0.0'],
  ] as const
  const pairs = switches
    .filter(([obstacle, name]) => has(now, obstacle) && !variables.has(name))
    .map(([, name, value]) => `${name}=${value}`)
  const variable = has(now, 'NoPermission') ? superUserVariable(old) : undefined
  if (pairs.length === 0 && variable === undefined) return undefined
  if (!old.isOnDelete) {
    const purpose = 'Turn off rolling restarts of the old members, which do not wait for a quorum.'
    return setValues(old, purpose, ON_DELETE_PATCH)
  }
  const ownPart =
    has(now, 'NoPermission') && variable === undefined
      ? ' Before they do, see that their flags name a super user, and set migrateFrom.superUserSecret.'
      : ''
  return {
    description: `Let the operator check and reconfigure the old members. No pod restarts yet.${ownPart}`,
    command:
      variable === undefined
        ? enableSettings(old, pairs)
        : addSuperUser(old, cluster, variable, pairs),
  }
}

/**
 * Chooses the environment variable through which the old members get a super user. It must be a
 * variable that their Helm release doesn't set, because Helm would otherwise refuse or undo our
 * change. Returns undefined if the old members may already have a super user, which must never be
 * replaced. That includes the case in which `SERVER_JVMFLAGS` comes from a Secret.
 */
function superUserVariable({ variables }: OldWorkload): string | undefined {
  const mayExist =
    variables.get('SERVER_JVMFLAGS') === '' || [...variables].join().includes('superDigest')
  return mayExist
    ? undefined
    : ['SERVER_JVMFLAGS', 'JDK_JAVA_OPTIONS'].find(name => !variables.has(name))
}

function preventSplit(now: Situation, old: OldWorkload): NextStep | undefined {
  const { observed, migration, input } = now
  const obstacle = staticServers(observed, migration)
  if (obstacle === undefined || isObstacleAccepted(observed, obstacle.name)) return undefined
  const areEnough = observed.cluster.spec.voters >= migration.record.oldVoters.length
  if (old.layout !== 'bitnami' || !areEnough) return advise(obstacle)
  const purpose = 'Keep old pods that restart from forming a second ensemble.'
  const keep = old.services.some(each => each.goesWithRelease) ? KEEP_SERVICE_VALUES : {}
  return setValues(old, purpose, {
    ...ON_DELETE_PATCH,
    ...keep,
    zooServers: zooServers(migration, input),
  })
}

function moveClients(now: Situation, old: OldWorkload): NextStep | undefined {
  if (old.layout === 'bitnami' && old.services.some(each => each.goesWithRelease)) {
    return setValues(old, 'Keep the old Service when its release is removed.', KEEP_SERVICE_VALUES)
  }
  if (old.services.length > 0) {
    const description = 'Hand the old Services over to this cluster. They keep their addresses.'
    return { description, command: takeOverServices(old, now.observed.cluster) }
  }
  if (!has(now, 'ClientsLeft')) return undefined
  const isNear = old.namespace === now.observed.cluster.meta.namespace
  const which = isNear ? 'Clients that name old pods or their headless Service' : 'All clients'
  const address = `${which} need the address ${clientHost(now.input)} first`
  if (old.layout === 'pravega' && old.isEphemeral) {
    // Its start script registers an empty pod with a reconfig, which a new leader refuses.
    const warning = "Don't restart the old pods: they have no PVC, and could not rejoin"
    const rest = 'Finish disconnects the clients that are left, and they connect again'
    return {
      description: `${address}. ${warning}. Then add ClientsLeft to migrateFrom.accept. ${rest}.`,
    }
  }
  const purpose = `so that its clients move. ${address}`
  return restartNext(now, old, ({ answer }) => (answer?.connections ?? 0) > 0, purpose)
}

/**
 * Returns the step that restarts the next pod of the old ensemble. Pods restart one at a time, with
 * the leader last. After each restart there is a pause, because the other members may still have
 * the restarted pod's previous IP address in a DNS cache.
 */
function restartNext(
  { observed, migration }: Situation,
  old: OldWorkload,
  isDue: (member: OldMember, pod: OldPod) => boolean,
  purpose: string,
): NextStep | undefined {
  const gone = goneMembers(observed, migration)
  const all = migration.members
    .filter(({ id }) => !gone.has(id))
    .map(member => ({
      member,
      pod: old.pods.find(({ name }) => member.address?.startsWith(`${name}.`)),
    }))
  const due = all.filter(({ member, pod }) => pod !== undefined && isDue(member, pod))
  const next = due.find(({ member }) => member.answer?.role !== 'leader') ?? due[0]
  if (next?.pod === undefined) return undefined
  const { name } = next.pod
  const { nowMs } = observed
  if (all.some(({ pod }) => nowMs - (pod?.readySinceMs ?? nowMs) < OLD_ADDRESS_MS)) {
    return { description: 'Wait until all old pods have been ready for a minute.' }
  }
  const description = `Restart ${name}, ${purpose}.`
  if (!survivesRestart({ observed, migration }, next.member)) {
    const risk = 'The other voters are no quorum, so the ensemble is down until this pod is back.'
    return { description: `${description} ${risk} Choose the time yourself.` }
  }
  return { description, command: kubectlCommand(old.namespace, 'delete', 'pod', name) }
}

/** Whether the other voters that are serving now are a quorum. */
function survivesRestart(
  { observed, migration }: Pick<Situation, 'observed' | 'migration'>,
  member: OldMember,
): boolean {
  const voters = knownVoters(observed).map(({ id }) => id)
  const others = [...observed.pods, ...migration.members].filter(
    ({ id, answer }) => id !== member.id && voters.includes(id) && answer?.isServing === true,
  )
  return !voters.includes(member.id) || others.length >= quorumSize(voters.length)
}
