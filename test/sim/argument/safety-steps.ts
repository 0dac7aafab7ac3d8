/**
 * The steps of docs/internals/safety.md. A wrong step does harm only if a crash, a partition and an
 * election follow in the right order, so the argument's conclusion alone would hardly ever fail.
 * `Promises` and `OnDisks` check that the messages of steps 1, 2, 5 and 6 follow the disk.
 */
import { counterOf, epochOf } from '../../../lib/wire/ids.ts'
import { PacketType, type QuorumPacket, readAckEpoch } from '../../../lib/wire/records/quorum.ts'
import { configOfTxn } from '../../../node/zab/membership/membership-tracker.ts'
import type { PeerDescription } from '../../../node/zab/peer-description.ts'
import { zxidsIn } from '../machine/durable-history.ts'
import { listOf } from '../machine/files.ts'
import type { LogFacts, Machine } from '../machine/machine.ts'
import type { Property } from '../properties/property.ts'
import { Violation } from '../violation.ts'
import { Ledger } from './ledger.ts'
import {
  type Claim,
  hiddenGap,
  lostAcknowledgement,
  show,
  unvouchedHistory,
  wrongQuorums,
} from './restarted-member.ts'

/** What is known about one member. */
interface Account {
  /**
   * Whether the argument's assumptions hold for its disk. After a wrong disk, they hold again once
   * the member serves. After a recovery, they hold as soon as it has joined.
   */
  isTrusted: boolean
  /** Whether it has acknowledged or proposed the history of the newest recovery. */
  hasJoined: boolean
  /** Its newest acknowledgement to its present leader. */
  acked: bigint
  /** The newest commit that it has acknowledged. */
  owed: bigint
  starts: number
  /** The zxid of its newest snapshot that may have hidden a configuration. */
  hiddenUpTo: bigint
}

export class SafetySteps implements Property {
  readonly name = 'each step of the safety argument'
  checks = 0
  #ledger = new Ledger()
  readonly #accounts = new Map<Machine, Account>()
  #machines: readonly Machine[] = []
  #isFirstHistory = true
  /** The epoch of each recovery, and the member that it chose. */
  readonly #recoveries = new Map<number, Machine>()
  /** Epochs up to this one are from before the newest recovery. */
  #recoveredEpoch = 0
  /** The epochs whose leaders have the history of the newest recovery. */
  readonly #recoveryEpochs = new Set<number>()
  #problem: string | undefined = undefined

  onLog(
    machine: Machine,
    event: string,
    { epoch, kind, leader, phase, role, zxid }: LogFacts,
  ): void {
    // Without ANCESTRY, a snapshot can hide a configuration (safety.md "Where the argument ends").
    const isSnapshot = event === 'sync' && kind === 'snap' && leader !== undefined
    if (isSnapshot && this.#machines.some(({ isApache }) => isApache)) {
      this.#accountOf(machine).isTrusted = false
      this.#accountOf(machine).hiddenUpTo = BigInt(String(zxid))
    }
    if (event === 'recovers') {
      this.forget()
      this.#recoveredEpoch = Number(epoch)
      this.#recoveries.set(Number(epoch), machine)
    }
    if (event === 'phase' && phase === 'entering') this.#onEntering(machine, Number(epoch))
    if (event === 'phase' && phase === 'established') this.#ledger.establish(Number(epoch))
    const peer = event === 'role' && role === 'looking' ? machine.peer : undefined
    if (peer?.phase === 'looking' && this.#hasOwnQuorums(machine, peer)) {
      this.refresh()
      this.#expect(machine, this.#wrongQuorums(machine, peer))
    }
  }

  onSend(machine: Machine, { data, type, zxid }: QuorumPacket): void {
    const account = this.#accountOf(machine)
    if (type === PacketType.ack) {
      const isOfHistory = counterOf(zxid) === 0
      const initial = this.#ledger.epochs.get(machine.peer?.epoch ?? -1)?.initial ?? 0n
      if (isOfHistory && this.#recoveryEpochs.has(epochOf(zxid))) this.#join(machine)
      const acked = isOfHistory ? initial : zxid
      if (acked > account.acked) account.acked = acked
    } else if (type === PacketType.ackEpoch && data !== null) {
      this.#settle(account)
      account.acked = 0n
      this.#onPromise(machine, { epoch: readAckEpoch(data), last: zxid })
    } else if (type === PacketType.commitAndActivate || type === PacketType.informAndActivate) {
      if (this.#ledger.reconfigs.has(zxid)) this.#ledger.commit(zxid)
    } else if (type === PacketType.proposal && data !== null && configOfTxn(data) !== undefined) {
      this.#noteReconfig(machine)
    }
  }

  afterEvent(machines: readonly Machine[]): void {
    this.#machines = machines
    for (const machine of machines) this.#watch(machine)
    if (this.#problem !== undefined) throw new Violation(this.name, this.#problem)
  }

  onFileChange(machine: Machine): void {
    this.#noteReconfig(machine)
  }

  forget(): void {
    this.#ledger = new Ledger()
    this.#isFirstHistory = false
    this.#recoveredEpoch = 0
    this.#recoveryEpochs.clear()
    this.#accounts.clear()
  }

  /** Catches up with commits that no member has applied to its tree yet. */
  refresh(): void {
    for (const machine of this.#machines) {
      const { peer } = machine
      if (peer?.isServing === true && this.#ledger.epochs.has(peer.epoch)) {
        this.#ledger.commit(peer.delivered)
      }
    }
  }

  /** Returns what is wrong with `copy`, which has started with the files of `machine`. */
  judgeCopy(machine: Machine, copy: Machine, claim: Claim | undefined): string | undefined {
    const { peer } = copy
    if (peer === undefined) return undefined
    this.checks++
    const account = this.#accountOf(machine)
    this.#settle(account)
    const ledger = this.#ledger
    const isTrusted = this.#isTrusted(machine)
    const isOwing = claim !== undefined && (isTrusted || (machine.isHarmed && machine.isEmptied))
    const problem =
      this.#undecidedVoters(machine, copy, peer) ??
      (isOwing ? lostAcknowledgement(ledger, claim, account.owed) : undefined)
    if (problem !== undefined || !isTrusted) return problem
    const logs = listOf(copy.volume, 'log').map(path => copy.volume.find(path))
    return (
      (claim && unvouchedHistory(ledger, claim, peer.acceptedEpoch)) ??
      this.#wrongQuorums(machine, peer) ??
      this.#lostLine(machine, copy) ??
      hiddenGap(
        ledger,
        logs.flatMap(file => [...zxidsIn(file)]),
      )
    )
  }

  #wrongQuorums(machine: Machine, peer: PeerDescription): string | undefined {
    const newest = this.#ledger.newestReconfigIn(peer.lastLogged)?.config.version
    const isHidden = newest !== undefined && newest <= this.#accountOf(machine).hiddenUpTo
    return isHidden ? undefined : wrongQuorums(this.#ledger, peer)
  }

  /** A member can't start without its server line, which only its removal may take from it. */
  #lostLine(machine: Machine, copy: Machine): string | undefined {
    if (!this.#isFirstHistory || copy.config.restoredLines === 0) return undefined
    return machine.config.restoredLines < this.#ledger.removalsOf(machine.id)
      ? undefined
      : 'has lost its server line, although no reconfig has removed it'
  }

  /** The voters of a recovery needn't overlap the former ones, so its decision must come first. */
  #undecidedVoters(machine: Machine, copy: Machine, peer: PeerDescription): string | undefined {
    const epoch = Number(peer.committedConfig.version >> 32n)
    if (this.#recoveries.get(epoch) !== machine || epoch !== this.#recoveredEpoch) return undefined
    if (this.#ledger.epochs.size > 0) return undefined
    return recoveryOn(copy) === epoch
      ? undefined
      : `counts the voters of recovery ${epoch} without its decision`
  }

  /** Steps 1, 3 and 7, for a leader that has the promises of a quorum. */
  #onEntering(machine: Machine, epoch: number): void {
    const { peer } = machine
    if (peer === undefined || epoch <= this.#recoveredEpoch) return
    if (recoveryOn(machine) === this.#recoveredEpoch) {
      this.#recoveryEpochs.add(epoch)
      this.#join(machine)
    }
    this.refresh()
    const ledger = this.#ledger
    const { committed } = ledger
    if (this.#areAllTrusted(machine)) {
      const rival = ledger.epochs.get(epoch)?.leader
      if (rival !== undefined) this.#expect(machine, `enters epoch ${epoch}, like member ${rival}`)
      // The promises of a leader may have been delayed for longer than another epoch has lasted.
      const isLate =
        Number(committed >> 32n) > epoch || [...ledger.epochs.keys()].some(each => each > epoch)
      const lacks = !isLate && ledger.contains(peer.lastLogged, committed) === false
      this.#expect(machine, lacks ? `enters epoch ${epoch} without ${show(committed)}` : undefined)
    }
    if (this.#hasOwnQuorums(machine, peer)) this.#expect(machine, this.#wrongQuorums(machine, peer))
    const initial = peer.lastLogged
    const committedBefore = ledger.contains(initial, committed) === true ? committed : 0n
    ledger.epochs.set(epoch, { leader: machine.id, initial, committedBefore })
  }

  /** Steps 2 and 3: a promise that counts tells the leader how far the voter's history reaches. */
  #onPromise(machine: Machine, { epoch, last }: Claim): void {
    const { peer } = machine
    if (epoch === -1 || last === -1n || peer?.role !== 'following') return
    // Only the zxid 0 makes an Apache leader send a snapshot.
    if (this.#machines.some(({ isApache }) => isApache)) return
    if (!this.#areAllTrusted(machine)) return
    this.refresh()
    const ledger = this.#ledger
    // If the member lacks the newest commit, other voters stop a leader that lacks it too.
    const hasNewest = ledger.contains(peer.lastLogged, ledger.committed) === true
    const isHidden = hasNewest && ledger.contains(last, ledger.committed) === false
    const problem = `promises with ${show(last)}, and has ${show(ledger.committed)}`
    this.#expect(machine, isHidden ? problem : undefined)
  }

  /** Step 6: a reconfig starts from the newest committed one. */
  #noteReconfig(machine: Machine): void {
    const { peer } = machine
    if (peer === undefined) return
    const { committedConfig: before, lastSeenConfig: config } = peer
    const ledger = this.#ledger
    const isOwn = ledger.epochs.get(Number(config.version >> 32n))?.leader === machine.id
    const isReconfig = config.version > before.version && (config.version & 0xffff_ffffn) !== 0n
    if (!isOwn || !isReconfig || ledger.reconfigs.has(config.version)) return
    this.refresh()
    const former = ledger.newestReconfigIn(config.version)?.config.version
    ledger.reconfigs.set(config.version, { config, before })
    const isNext = former === undefined || (former === before.version && ledger.isCommitted(former))
    this.#expect(machine, isNext ? undefined : `proposes a reconfig beside ${show(former)}`)
  }

  #watch(machine: Machine): void {
    const account = this.#accountOf(machine)
    const isWrong = machine.isHarmed || machine.hasRot
    if (account.starts !== machine.starts) {
      this.#settle(account)
      account.acked = 0n
      if (isWrong) account.isTrusted = false
      if (isWrong && !machine.isEmptied) account.owed = 0n
      account.starts = machine.starts
    }
    const { serving } = machine
    if (serving === undefined || serving.pipeline.role === 'readOnly') return
    const { lastZxid } = serving.pipeline.database
    if (lastZxid <= this.#ledger.committed && (account.isTrusted || isWrong)) return
    if (!this.#ledger.epochs.has(machine.peer?.epoch ?? -1)) return
    if (!isWrong) account.isTrusted = true
    this.#ledger.commit(lastZxid)
  }

  /** Moves what has been committed of the member's acknowledgements to what it owes. */
  #settle(account: Account): void {
    const { committed } = this.#ledger
    const [low, high] =
      account.acked < committed ? [account.acked, committed] : [committed, account.acked]
    if (low > account.owed && this.#ledger.contains(high, low) === true) account.owed = low
  }

  #isTrusted(machine: Machine): boolean {
    return !machine.isHarmed && !machine.hasRot && this.#accountOf(machine).isTrusted
  }

  /**
   * A member that hasn't joined a recovery has acknowledged nothing of its history. So its disk
   * doesn't matter to those that have, even if it never returns.
   */
  #areAllTrusted(checked: Machine): boolean {
    const { hasJoined } = this.#accountOf(checked)
    return this.#machines.every(
      each => this.#isTrusted(each) || (hasJoined && !this.#accountOf(each).hasJoined),
    )
  }

  /** The recovery's history has replaced whatever was wrong with the member's disk. */
  #join(machine: Machine): void {
    const account = this.#accountOf(machine)
    if (account.hasJoined) return
    account.hasJoined = true
    account.isTrusted = true
    machine.isHarmed = false
  }

  /** Another member's report of a configuration can be wrong, and counts only provisionally. */
  #hasOwnQuorums(machine: Machine, peer: PeerDescription): boolean {
    return this.#isTrusted(machine) && !peer.hasUnprovenVoters
  }

  #accountOf(machine: Machine): Account {
    let account = this.#accounts.get(machine)
    if (account === undefined) {
      account = {
        isTrusted: this.#isFirstHistory,
        hasJoined: false,
        acked: 0n,
        owed: 0n,
        starts: -1,
        hiddenUpTo: 0n,
      }
      this.#accounts.set(machine, account)
    }
    return account
  }

  #expect({ id }: Machine, problem: string | undefined): void {
    this.checks++
    if (problem !== undefined) this.#problem ??= `member ${id} ${problem}`
  }
}

/** The epoch of the newest recovery in the member's history. */
function recoveryOn({ id, server }: Machine): number | undefined {
  return server?.ensemble?.disks().get(id)?.recovery?.epoch
}
