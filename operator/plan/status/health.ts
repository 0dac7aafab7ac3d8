/** Finds the problems that keep clients from writing, or voters from stopping. */
import { EnsembleFacts } from '../../../lib/verdicts/ok-to-stop/facts.ts'
import { judgeStops } from '../../../lib/verdicts/ok-to-stop/verdict.ts'
import { isQuorum } from '../../../lib/wire/quorum-rule.ts'
import { KINDS } from '../../api/kinds.ts'
import { kubectlCommand } from '../../api/kubectl.ts'
import { MEMBER_CONTAINER_NAME } from '../../api/limits.ts'
import { Annotation } from '../../desired/labels.ts'
import { names, podName } from '../../desired/names.ts'
import type { ObservedPod, ObservedState } from '../../ports/observed.ts'
import { lastCondition } from '../clocks.ts'
import { isInitialized, isStopping, knownVoters, voterPods } from '../context.ts'
import type { Step } from '../steps.ts'
import { drainHold } from '../stops/budget.ts'
import { strandedVoters } from '../stops/connections.ts'
import { stopEvidence } from '../stops/evidence.ts'
import { briefFaultText, diskSentences, faultsText, podNamesOf } from '../stops/fault-text.ts'
import {
  areFaultsIgnored,
  lastingSince,
  refusedVoters,
  unprovenVoters,
} from '../stops/hidden-faults.ts'
import { moveAdvice, overrideAdvice, releaseCommand } from '../stops/ways-out.ts'
import type { Problem } from './finding.ts'

/** Reports that the voters' disks keep the ensemble from committing any write. */
export function writeOutage(observed: ObservedState): Problem | undefined {
  if (!isInitialized(observed) || isStopping(observed)) return undefined
  const evidence = stopEvidence(observed)
  const facts = new EnsembleFacts(evidence)
  const full = facts.rule.voters.filter(id => facts.canLog(id) === false)
  if (full.length === 0) return undefined
  const { canCommit, hasQuorum } = judgeStops(evidence)
  // An election isn't the fault of a full disk, as long as the other disks are enough.
  const couldCommit = !hasQuorum && isQuorum(facts.rule, id => !full.includes(id))
  if (canCommit || couldCommit) return undefined
  const volumes = full.length === 1 ? 'its volume' : 'their volumes'
  // A voter whose volume is completely full can't even record a session or a new leader.
  const effect = hasQuorum ? 'writes fail' : 'there is no quorum, and reads and writes fail'
  return {
    reason: 'CannotWrite',
    message: `${effect}. ${diskSentences(observed, full).join('. ')}`,
    brief: `${effect}, because ${podNamesOf(observed, full)} cannot write to ${volumes}`,
    isOutage: true,
    explainsAbsence: !hasQuorum && observed.pods.every(({ answer }) => answer !== undefined),
  }
}

/** An observer's memory doesn't limit writes, and neither does that of a voter that is joining. */
export function fullTree(observed: ObservedState): Problem | undefined {
  const voters = knownVoters(observed)
  const full = voterPods(observed).filter(
    pod => pod.answer?.isTreeFull === true && voters.some(({ id }) => id === pod.id),
  )
  const limitOf = ({ answer }: ObservedPod): number => answer?.memoryLimitBytes ?? 0
  if (full.length === 0) return undefined
  const least = Math.min(...full.map(limitOf))
  const smallest = full.flatMap(pod => (limitOf(pod) === least ? [pod.id] : []))
  const brief = `the data has reached the memory limit of ${podNamesOf(observed, smallest)}, so writes that add data fail`
  const remedy =
    'Reads, deletes and locks still work. Raise spec.resources.limits.memory or delete znodes, as described in docs/troubleshooting/memory.md'
  return { reason: 'OutOfMemory', message: `${brief}. ${remedy}`, brief }
}

export function closedRoot({ cluster, isEarlierRootClosed }: ObservedState): Problem | undefined {
  const { meta, spec } = cluster
  if (isEarlierRootClosed !== true || spec.stopped) return undefined
  const kubectl = (...words: readonly string[]): string => kubectlCommand(meta.namespace, ...words)
  const secret = kubectl('get', 'secret', names.secret(meta.name), '-o=jsonpath={.data.digest}')
  const exec = kubectl('exec', podName(names.voters(meta.name), 0), '-c', MEMBER_CONTAINER_NAME)
  const open = `${exec} -- env ZK_AUTH="digest:$(${secret} | base64 -d)" zk setAcl $znode world:anyone:cdrwa`
  const hasLogins = (spec.auth ?? spec.kerberos) !== undefined
  const brief = `/ is still closed by an earlier ZkCluster${hasLogins ? '' : ', and nobody has a login'}`
  const message = `${brief}. To keep it closed, set auth.closeRoot again, and create the users. To open it to all clients: for znode in / /zookeeper /zookeeper/quota; do ${open}; done`
  return { reason: 'RootClosed', message, brief }
}

/** The status describes the budget as it is, which isn't always what the operator wants. */
function areDrainsHeldAfter(observed: ObservedState, step: Step | undefined): boolean {
  const name = names.voters(observed.cluster.meta.name)
  const { kind } = KINDS.budget
  const isWritten =
    step?.step === 'apply'
      ? step.objects.some(object => object.kind === kind && object.metadata.name === name)
      : step?.step === 'remove' && step.object.kind === kind && step.object.name === name
  return isWritten ? drainHold(observed) !== undefined : observed.areDrainsHeld === true
}

/** Reports the voters that may not stop, the drains that are held, and the ways out of both. */
export function heldStops(
  observed: ObservedState,
  doneStep: Step | undefined,
  areDisksNamed: boolean,
): Problem | undefined {
  const areDrainsHeld = areDrainsHeldAfter(observed, doneStep)
  const refused = lastingSince(observed) === undefined ? [] : refusedVoters(observed)
  if (refused.length === 0 && !areDrainsHeld) return undefined
  const reasons = refused.flatMap(verdict => verdict.reasons)
  const stranded = strandedVoters(observed)
  const untold = reasons.filter(
    ({ kind, member }) =>
      !(kind === 'disk' && areDisksNamed) &&
      !(kind === 'down' && stranded?.pods.some(({ id }) => id === member) === true),
  )
  const drains = drainsReport(observed, areDrainsHeld, refused.length > 0)
  const sentences = [
    refused.length > 0 &&
      `${podNamesOf(
        observed,
        refused.map(({ id }) => id),
      )} may not stop.`,
    faultsText(observed, untold),
    stranded !== undefined &&
      `${podNamesOf(
        observed,
        stranded.pods.map(({ id }) => id),
      )} cannot rejoin while ${stranded.leader.name} leads.`,
    drains.sentence,
  ]
  const commands = [
    moveAdvice(observed, areDrainsHeld),
    drains.release,
    refused.length > 0 && drainHold(observed)?.kind !== 'lastCopy' && overrideAdvice(observed),
  ]
  const message = [...sentences, commands.filter(Boolean).join('; ').replace('; To ', '; to ')]
    .filter(Boolean)
    .join(' ')
  const cause = refused.length > 0 ? briefFaultText(observed, reasons) : undefined
  const because = areDisksNamed ? '' : `, because ${drains.cause ?? cause}`
  return {
    reason: 'UnsafeToStop',
    message: message.charAt(0).toLowerCase() + message.slice(1),
    isHarmless: refused.length === 0 || isOnlyPlannedWork(observed),
    brief: `${areDrainsHeld ? 'drains are held' : 'it is unsafe to stop some voters'}${because}`,
    explainsAbsence:
      refused.length > 0 && observed.pods.every(pod => pod.isReady || stranded?.pods.includes(pod)),
  }
}

/**
 * Five voters tolerate one full disk, but while a second voter restarts, no third one may stop.
 * That is the normal cost of a rollout or a drain, so it must not trigger an alert.
 */
function isOnlyPlannedWork(observed: ObservedState): boolean {
  return (
    unprovenVoters(observed).length > 0 &&
    strandedVoters(observed) === undefined &&
    lastCondition(observed, 'Degraded')?.status !== 'True'
  )
}

interface DrainsReport {
  readonly sentence?: string
  /** Why drains are held, if they are. */
  readonly cause?: string
  readonly release?: string
}

function drainsReport(
  observed: ObservedState,
  areHeld: boolean,
  isFaultNamed: boolean,
): DrainsReport {
  const { paused } = observed.cluster.spec
  const hold = drainHold(observed)
  const obstacle = paused ? 'spec.paused is true' : 'the operator has not updated the budget'
  if (!areHeld) {
    if (hold !== undefined) return { sentence: `Drains are not held, because ${obstacle}.` }
    if (!areFaultsIgnored(observed)) return {}
    const what = paused ? 'Drains' : 'Restarts and drains'
    return {
      sentence: `${what} go ahead anyway, because of the annotation ${Annotation.ignoreFaultsSince}.`,
    }
  }
  if (hold?.kind === 'lastCopy') {
    return { cause: hold.cause, sentence: 'Drains are held until the data is safe.' }
  }
  if (hold === undefined || paused) {
    const risk = isFaultNamed ? ', at the risk of an outage' : ''
    return {
      cause: hold?.cause ?? obstacle,
      sentence: `Drains are held, and stay so while ${obstacle}.`,
      release: `To release them${risk}: ${releaseCommand(observed)}`,
    }
  }
  const waited = podNamesOf(observed, unprovenVoters(observed))
  const sentence =
    hold.kind === 'fault'
      ? 'Drains are held until this is repaired.'
      : `Drains are held until all voters have been ready for 15 seconds, because ${waited} may still have an earlier fault.`
  return { cause: hold.cause, sentence }
}
