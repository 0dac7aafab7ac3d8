/**
 * Carries out the actions (`Effect`) that the consensus code asks for, using the network, the disk,
 * the timers and the request pipeline.
 */

import { unreachable } from '../../../lib/base/invariant.ts'
import type { Alarm, Clock, Log, Timers } from '../../../lib/base/ports.ts'
import type { Membership } from '../../../lib/wire/config-string.ts'
import { encodeNotification } from '../../../lib/wire/frames/notification.ts'
import { hex } from '../../../lib/wire/ids.ts'
import { encodeClientNote } from '../../../lib/wire/records/client-notes.ts'
import { encodePingNotes, withPingNotes } from '../../../lib/wire/records/ping-notes.ts'
import { LOW_DISK_SPACE, PacketType, type QuorumPacket } from '../../../lib/wire/records/quorum.ts'
import {
  onForwardedPacket,
  onSessionTouches,
  syncConfirmed,
} from '../../pipeline/forwarding/leader.ts'
import { onLeaderAnswer } from '../../pipeline/forwarding/learner.ts'
import { deliverEntry } from '../../pipeline/writes/commit.ts'
import { TreeWriter } from '../../storage/snapshots/tree-stream.ts'
import { quorumPacket } from '../../zab/core.ts'
import type { Effect } from '../../zab/effects.ts'
import type { AlarmName, LinkId } from '../../zab/inputs.ts'
import type { ZabOptions } from '../../zab/options.ts'
import { concernsLeases } from '../clients/leases.ts'
import { type EnsembleParts, memberName, memberOnLink } from '../ensemble-parts.ts'
import { warnOfDroppedLearner } from '../health/dropped-learners.ts'
import type { Network } from '../ports.ts'
import { applyEnsembleConfig } from './config-in-force.ts'

export interface EffectOptions {
  readonly zab: ZabOptions
  readonly network: Network
  /**
   * Returns the oracle's current verdict, and never rejects. It is called only if `zab.hasOracle`
   * is true.
   */
  readonly askOracle: () => Promise<boolean>
  readonly clock: Clock
  readonly timers: Timers
  readonly log: Log
  /** Whether the disk has too little space for more writes. */
  readonly isLowOnSpace: () => boolean
}

interface EffectEvents {
  readonly onRoleChange: () => void
  readonly onRecovered: () => void
}

/**
 * The effects that needn't wait for the `CommitBacklog` to be applied. They are the steady traffic
 * between members, and none of them assumes that the tree is up to date. Before any other effect,
 * such as a change of role or a snapshot for a learner, the backlog is applied in one piece.
 */
const BESIDE_BACKLOG: ReadonlySet<Effect['do']> = new Set([
  'acked',
  'answered',
  'answerPing',
  'append',
  'askOracle',
  'clearAlarm',
  'connect',
  'count',
  'deliver',
  'forwarded',
  'note',
  'notify',
  'remember',
  'send',
  'setAlarm',
  'stopProposing',
  'synced',
  'touch',
])

export class EffectRunner {
  readonly #parts: EnsembleParts
  readonly #options: EffectOptions
  readonly #events: EffectEvents
  readonly #alarms = new Map<AlarmName, Alarm>()
  /**
   * Whether a transaction has been committed while handling the current I/O event
   * (`Pipeline.cycle`).
   */
  #hasCommitted = false
  #isExact = true

  constructor(parts: EnsembleParts, options: EffectOptions, events: EffectEvents) {
    this.#parts = parts
    this.#options = options
    this.#events = events
  }

  /**
   * Whether the tree is exactly the state at its last zxid. While the member is still being
   * synchronised, the tree may contain changes that are newer than that zxid.
   */
  get isExact(): boolean {
    return this.#isExact
  }

  /**
   * Sends the packets that were produced in the current `Pipeline.cycle` (the work for one I/O
   * event). The leader sends proposals before it writes its own log, so that all members write
   * their logs at the same time. The leader also sends commits before it replies to clients. So if
   * a client gets its reply and then reads from another member, it usually sees its own write.
   */
  flush(): void {
    this.#options.network.flush(this.#hasCommitted && this.#parts.peer.canPropose)
    this.#hasCommitted = false
    this.#parts.disk.flush()
  }

  stop(): void {
    for (const alarm of this.#alarms.values()) alarm.cancel()
    this.#parts.passwords.stop()
  }

  execute(effect: Effect): void {
    const { network } = this.#options
    const { pipeline, disk, metrics } = this.#parts
    const { commits } = pipeline
    if (commits.length > 0 && !BESIDE_BACKLOG.has(effect.do)) commits.finish()
    switch (effect.do) {
      case 'notify':
        this.#notify(effect)
        return
      case 'connect':
        this.#parts.join.onCall(effect)
        network.connect(effect)
        return
      case 'send':
        for (const link of effect.to) network.send(link, this.#withNotes(link, effect.packets))
        return
      case 'sendSnapshot':
        this.#sendSnapshot(effect)
        return
      case 'sendHistory':
        network.sendHistory(effect.to, effect.entries)
        return
      case 'close':
        this.#options.log.info('quorum link closed', {
          member: memberName(effect.member),
          at: this.#parts.join.addressOf(effect.link),
          reason: effect.reason,
        })
        if (effect.hasFallenBehind === true)
          warnOfDroppedLearner(this.#options.log, memberName(effect.member), effect.reason)
        this.#parts.leases.closing(effect.link)
        network.close(effect.link)
        this.#parts.shared.onLinkClosed(effect.link)
        this.#parts.passwords.onLinkClosed(effect.link)
        pipeline.whereabouts.onLinkLost(effect.link)
        return
      case 'append':
        metrics.proposed(effect.entries, pipeline.time.wallMs())
        disk.append(effect)
        return
      case 'readLog':
        disk.diffs.read(effect)
        return
      case 'persist':
        disk.persist(effect.token, effect.steps, effect.thenSend)
        return
      case 'deliver':
      case 'deliverEarly':
        this.#hasCommitted = true
        metrics.committed(effect.entries, pipeline.time.wallMs())
        for (const entry of effect.entries) {
          // While a learner is being synchronised, consensus already delivers in pieces.
          if (effect.do === 'deliver' && this.#isExact) commits.add(entry)
          else deliverEntry(pipeline, entry, effect.do === 'deliver')
        }
        return
      case 'remember':
        disk.remember(effect.committed, effect.lineage)
        return
      case 'settle':
        disk.settle(effect.generation, effect.reload)
        return
      case 'setAlarm':
        this.#setAlarm(effect.name, effect.afterMs)
        return
      case 'clearAlarm':
        this.#alarms.get(effect.name)?.cancel()
        this.#alarms.delete(effect.name)
        return
      case 'become':
        this.#become(effect)
        return
      case 'serve':
        this.#serve(effect)
        return
      case 'endReadOnly':
        this.#parts.onChange()
        this.#parts.clients.endReadOnly(effect.reason)
        return
      case 'recovered':
        this.#events.onRecovered()
        return
      case 'stopProposing':
        this.#parts.clients.stopProposing()
        return
      case 'askOracle':
        void this.#askOracle(effect.token)
        return
      case 'forwarded':
        onForwardedPacket(pipeline, effect.link, effect.packet)
        return
      case 'touch':
        onSessionTouches(pipeline, effect.link, effect.touches)
        return
      case 'synced':
        commits.afterwards(() => syncConfirmed(pipeline, effect.token))
        return
      case 'answerPing':
        this.#answerPing(effect)
        return
      case 'answered':
        commits.afterwards(() => onLeaderAnswer(pipeline, effect.packet))
        return
      case 'activate':
        network.reconfigure(effect.membership)
        this.#parts.shared.chooseTreeLimit()
        this.#parts.leases.reconfigured()
        if (effect.isProven) this.#useConfig(effect.membership)
        return
      case 'acked':
        metrics.acked(effect.by, effect.entry, pipeline.time.wallMs())
        return
      case 'count':
        metrics.count(effect)
        return
      case 'note':
        this.#options.log[effect.isWarning === true ? 'warn' : 'info'](effect.event, effect.facts)
        return
      default:
        unreachable(effect)
    }
  }

  #answerPing({ link, zxid }: Extract<Effect, { do: 'answerPing' }>): void {
    const touches = this.#parts.pipeline.sentToLeader.takeTouches()
    const notes = encodePingNotes({
      ...this.#parts.shared.notesForLeader(link),
      ...this.#parts.leases.notesForLeader(),
    })
    notes.push(...this.#parts.pipeline.whereabouts.takeReport().map(encodeClientNote))
    if (this.#options.isLowOnSpace()) notes.push(...LOW_DISK_SPACE)
    const authinfo = notes.length === 0 ? null : notes
    const answer = { ...quorumPacket(PacketType.ping, zxid, touches), authinfo }
    this.#options.network.send(link, [this.#parts.passwords.answering(answer)])
  }

  async #askOracle(token: number): Promise<void> {
    const askedAtMs = this.#options.clock.monotonicMs()
    const mayLeadAlone = await this.#options.askOracle()
    this.#parts.pipeline.cycle(() => {
      this.#parts.input({ on: 'oracle', token, mayLeadAlone })
      if (mayLeadAlone && !this.#parts.isStopped()) this.#parts.leases.confirmedByOracle(askedAtMs)
    })
  }

  #withNotes(link: LinkId, packets: readonly QuorumPacket[]): readonly QuorumPacket[] {
    if (!packets.some(concernsLeases)) return packets
    return packets.map(sent => {
      if (!concernsLeases(sent)) return sent
      const noted = this.#parts.passwords.sending(link, this.#parts.leases.sending(link, sent))
      const isPing = sent.type === PacketType.ping
      return isPing ? withPingNotes(noted, this.#parts.shared.notesForLearner(link)) : noted
    })
  }

  #notify({ notification, to }: Extract<Effect, { do: 'notify' }>): void {
    const content = encodeNotification(notification)
    for (const peer of to) this.#options.network.notify(peer, content)
  }

  #sendSnapshot(effect: Extract<Effect, { do: 'sendSnapshot' }>): void {
    const { to: link, zxid, isCompressed } = effect
    const tree = new TreeWriter(this.#parts.pipeline.database)
    const member = memberOnLink(this.#parts.peer, link)
    this.#options.log.info('sending a snapshot', { member, zxid: hex(zxid), isCompressed })
    this.#options.network.sendSnapshot(link, zxid, tree, isCompressed)
  }

  #setAlarm(name: AlarmName, afterMs: number): void {
    this.#alarms.get(name)?.cancel()
    this.#alarms.set(
      name,
      this.#options.timers.after(afterMs, () => {
        this.#alarms.delete(name)
        this.#parts.input({ on: 'alarm', name })
      }),
    )
  }

  #become({ role, leader, reason, isHandOver }: Extract<Effect, { do: 'become' }>): void {
    const { log, network } = this.#options
    log.info('role', { role, leader, reason })
    this.#parts.onChange()
    this.#parts.join.became(role, reason, isHandOver)
    this.#parts.metrics.became(role)
    this.#parts.shared.became(role)
    this.#events.onRoleChange()
    this.#parts.clients.become(role, reason, isHandOver)
    this.#parts.leases.became(role)
    this.#parts.passwords.became(role)
    if (role !== 'looking') this.#isExact = false
    network.listen(role === 'leading' ? 'quorum' : undefined)
  }

  #serve(effect: Extract<Effect, { do: 'serve' }>): void {
    this.#isExact = true
    if (effect.role === 'leading') this.#parts.leases.established()
    this.#parts.passwords.established()
    this.#parts.disk.serveWith(this.#parts.peer.describe().committedConfig)
    this.#parts.join.served()
    this.#parts.join.roles.joined(effect.epoch)
    this.#parts.metrics.served()
    if (effect.role === 'following' && this.#options.zab.hasObserverMasters) {
      this.#options.network.listen('observerMaster')
    }
    this.#parts.onChange()
    this.#parts.clients.serve(effect)
  }

  #useConfig(membership: Membership): void {
    const { isServing, role } = this.#parts.peer.describe()
    // Until the member serves, its disk may belong to another ensemble, and must stay untouched.
    if (isServing) this.#parts.disk.serveWith(membership)
    this.#parts.onChange()
    applyEnsembleConfig(this.#parts.pipeline, membership, role === 'observing')
  }
}
