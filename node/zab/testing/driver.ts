/** Drives one role of one member input by input, and describes its reactions in a line of text. */

import type { Membership } from '../../../lib/wire/config-string.ts'
import type { Notification } from '../../../lib/wire/frames/notification.ts'
import { SenderState } from '../../../lib/wire/frames/notification.ts'
import type { PeerId, Zxid } from '../../../lib/wire/ids.ts'
import { counterOf, epochOf, makeZxid, NO_ZXID } from '../../../lib/wire/ids.ts'
import type { QuorumPacket } from '../../../lib/wire/records/quorum.ts'
import {
  encodeLearnerInfo,
  LEARNER_PROTOCOL_VERSION,
  PacketType,
  ProtocolFeature,
  packetName,
} from '../../../lib/wire/records/quorum.ts'
import { PeerCore, quorumPacket } from '../core.ts'
import type { Effect } from '../effects.ts'
import type { DurableState, LinkId, RoleInput } from '../inputs.ts'
import { AlarmName } from '../inputs.ts'
import type { ZabOptions } from '../options.ts'
import { DEFAULT_ZAB_OPTIONS } from '../options.ts'
import { membership } from './configs.ts'
import { emptyState } from './state.ts'

export const TXN: Uint8Array = new Uint8Array(32)

/**
 * Returns the `PeerCore` of member 1, whose log holds the transactions 1:1 and 1:2 (epoch:counter).
 * A tick is one second, initLimit is 10 and syncLimit is 5.
 */
export function coreOf(
  options: Partial<ZabOptions> = {},
  config: Membership = membership(3, 1),
  state: Partial<DurableState> = {},
): PeerCore {
  const entries = [1, 2].map(n => ({ zxid: makeZxid(1, n), bytes: TXN }))
  const last = makeZxid(1, 2)
  const log = { lastLogged: last, delivered: last, recent: { base: NO_ZXID, entries } }
  const disk = { ...emptyState(1), ...log, committed: makeZxid(1, 1), ...state }
  const all = {
    ...DEFAULT_ZAB_OPTIONS,
    me: 1,
    tickTimeMs: 1000,
    features: ProtocolFeature.handOver,
  }
  return new PeerCore({ ...all, ...options }, disk, config, config)
}

export function infoOf(
  id: PeerId,
  rest: Partial<Parameters<typeof encodeLearnerInfo>[0]> = {},
): Uint8Array {
  return encodeLearnerInfo({
    serverId: BigInt(id),
    protocolVersion: LEARNER_PROTOCOL_VERSION,
    configVersion: 0n,
    features: ProtocolFeature.handOver,
    ensembleId: 0n,
    ...rest,
  })
}

export class Driver<R extends { on(input: RoleInput): void }> {
  readonly core: PeerCore
  readonly role: R
  readonly #effects: Effect[] = []

  constructor(core: PeerCore, role: R) {
    this.core = core
    this.role = role
  }

  /**
   * Runs `act` and describes its effects, as in `COMMIT 2:1 to 2, deliver 2:1`. Timers, log
   * messages and metrics are left out.
   */
  during(act: () => void): string {
    const effects = this.core.beginStep()
    act()
    this.#effects.push(...effects)
    const words = effects.flatMap(wordsOf)
    const departure = this.core.takeDeparture()
    if (departure?.reload === true) words.push('reload')
    if (departure !== undefined)
      words.push(departure.next === undefined ? 'leave' : `leave for ${departure.next}`)
    return words.join(', ')
  }

  on(input: RoleInput): string {
    return this.during(() => this.role.on(input))
  }

  from(link: LinkId, type: keyof typeof PacketType, at?: Zxid, data?: Uint8Array): string {
    return this.on({ on: 'packets', link, packets: [quorumPacket(PacketType[type], at, data)] })
  }

  alarm(name: AlarmName): string {
    return this.on({ on: 'alarm', name })
  }

  persisted(): string {
    return this.on({ on: 'persisted', token: this.last('persist').token })
  }

  last<K extends Effect['do']>(kind: K): Extract<Effect, { do: K }> {
    return this.#effects.findLast(each => each.do === kind) as Extract<Effect, { do: K }>
  }

  /**
   * Returns the number of ticks until the role's effects include `reaction`, or undefined if that
   * doesn't happen within 30 ticks.
   */
  ticksUntil(reaction: string, everyHalfTick?: () => unknown): number | undefined {
    for (let ticks = 0.5; ticks <= 30; ticks += 0.5) {
      if (this.alarm('tick').includes(reaction)) return ticks
      everyHalfTick?.()
    }
    return undefined
  }
}

function wordsOf(effect: Effect): readonly string[] {
  if (effect.do === 'send')
    return effect.packets.map(each => `${textOf(each)} to ${effect.to.join(' ')}`)
  if (effect.do === 'connect')
    return [`${effect.isProof ? 'probe' : 'connect'} ${effect.to} ${effect.port}`]
  if (effect.do === 'persist') {
    const sent = effect.thenSend.map(each => `then ${textOf(each.packet)}`)
    return [['write', ...effect.steps.map(({ step }) => step), ...sent].join(' ')]
  }
  if ('entries' in effect) return [effect.do + effect.entries.map(placeOf).join('')]
  if ('link' in effect) return [`${effect.do} ${effect.link}`]
  return ['note', 'count', 'acked', 'setAlarm', 'clearAlarm'].includes(effect.do) ? [] : [effect.do]
}

function textOf(sent: QuorumPacket): string {
  return packetName(sent.type) + placeOf(sent)
}

function placeOf({ zxid }: { readonly zxid: Zxid }): string {
  const place = [epochOf(zxid), counterOf(zxid)].join(':')
  return zxid < 0n ? '' : ` ${place}`
}

/**
 * Builds a vote for `leader`, as an Apache member sends it in the first election round. The
 * candidate has the same history as the member that `coreOf` creates.
 */
export function voteFor(
  leader: PeerId,
  state: keyof typeof SenderState = 'looking',
  rest: Partial<Notification> = {},
): Notification {
  const vote = { leader: BigInt(leader), zxid: makeZxid(1, 2), round: 1n, peerEpoch: 1n }
  return {
    ...vote,
    state: SenderState[state],
    version: 2,
    config: undefined,
    ensembleId: 0n,
    ...rest,
  }
}
