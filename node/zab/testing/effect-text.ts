/**
 * Formats the actions of a member (`Effect`) as text for the tests that use scripted-ensemble.ts.
 */
import { unreachable } from '../../../lib/base/invariant.ts'
import { NO_VOTE, type Notification, SenderState } from '../../../lib/wire/frames/notification.ts'
import { hex, type PeerId } from '../../../lib/wire/ids.ts'
import { packetName } from '../../../lib/wire/records/quorum.ts'
import type { DiskStep, Effect } from '../effects.ts'
import type { LinkId } from '../inputs.ts'

export type DiskJob = Extract<Effect, { do: 'append' | 'persist' | 'settle' }>

const STATE_NAMES = ['looking', 'following', 'leading', 'observing']

export function voteText({ state, leader, zxid, round, peerEpoch }: Notification): string {
  const vote = leader === NO_VOTE ? '(none)' : `(${leader} ${hex(zxid)} e${peerEpoch})`
  const name = state === SenderState.looking ? '' : ` ${STATE_NAMES[state]}`
  return `vote ${vote} r${round}${name}`
}

export function jobText(job: DiskJob, links: ReadonlyMap<LinkId, PeerId>): string {
  if (job.do === 'settle') return `settles${job.reload ? ', reloads' : ''}`
  if (job.do === 'append') {
    const to = job.ackTo === undefined ? '' : `, then ack to ${links.get(job.ackTo)}`
    return `appends ${job.entries.map(entry => hex(entry.zxid)).join(' ')}${to}`
  }
  const steps = job.steps.map(stepText).join(', ')
  const sends = job.thenSend.map(({ link, packet }) => {
    return `${packetName(packet.type)} ${hex(packet.zxid)} to ${links.get(link)}`
  })
  return `persists ${[steps === '' ? 'nothing' : steps, ...sends].join(', then ')}`
}

function stepText(step: DiskStep): string {
  switch (step.step) {
    case 'append':
      return `append ${step.entries.map(entry => hex(entry.zxid)).join(' ')}`
    case 'truncate':
      return `truncate log ${hex(step.log)} tree ${hex(step.tree)}`
    case 'install':
      return `install ${hex(step.zxid)}`
    case 'acceptedEpoch':
    case 'currentEpoch':
      return `${step.step} ${step.epoch}`
    case 'ensembleId':
      return `ensemble ${hex(step.id)}`
    case 'setAside':
      return `set aside, ${step.reason}`
    case 'keepTail':
      return `copy after ${hex(step.after)}`
    case 'config':
      return `config ${step.committed.version.toString(16)} ${step.lastSeen.version.toString(16)}`
    case 'acceptTree':
    case 'lineage':
    case 'refill':
    case 'reset':
      return step.step
    default:
      return unreachable(step)
  }
}

/**
 * Returns the text for an effect that concerns the member's clients or its own state, such as
 * delivering transactions or changing its role. Returns undefined if the effect isn't worth
 * printing.
 */
export function effectText(effect: Effect): string | undefined {
  switch (effect.do) {
    case 'deliver':
    case 'deliverEarly': {
      const how = effect.do === 'deliver' ? 'delivers' : 'delivers early'
      return `${how} ${effect.entries.map(entry => hex(entry.zxid)).join(' ')}`
    }
    case 'become': {
      const leader = effect.leader === undefined ? '' : ` ${effect.leader}`
      return `${effect.role}${leader}: ${effect.reason}`
    }
    case 'serve': {
      const unless = effect.isHistoryWhole ? '' : ', its history not known to be whole'
      return `serves as ${effect.role} in epoch ${effect.epoch}${unless}`
    }
    case 'note': {
      const facts = Object.entries(effect.facts).map(([key, value]) => `${key}=${value}`)
      return effect.event === 'phase' ? undefined : `${effect.event}: ${facts.join(' ')}`
    }
    case 'activate': {
      const { members, version } = effect.membership
      const list = members.map(each => (each.role === 'observer' ? `${each.id}o` : `${each.id}`))
      const how = effect.isProven ? 'activates' : 'hears of'
      return `${how} ${list.join(',')} version ${hex(version)}`
    }
    case 'synced':
      return `sync ${effect.token} is answered`
    default:
      return effect.do
  }
}
