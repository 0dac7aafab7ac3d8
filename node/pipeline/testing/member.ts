/**
 * A test member that has only the request pipeline and a database, without sockets or a disk. The
 * test decides when transactions become durable. Test clients record everything that they receive.
 * The member checks that it never reveals a change before that change is durable.
 */

import { failInvariant, invariant } from '../../../lib/base/invariant.ts'
import { makeMetrics } from '../../../lib/base/metrics.ts'
import type { Alarm, Clock, Hash, Log } from '../../../lib/base/ports.ts'
import { TestRandom } from '../../../lib/base/testing/random.ts'
import { TimeSlicer } from '../../../lib/base/time-slicer.ts'
import type { Zxid } from '../../../lib/wire/ids.ts'
import { Reader } from '../../../lib/wire/reader.ts'
import { readTxn, writeTxn } from '../../../lib/wire/records/txn.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import type { ClientSasl } from '../../auth/sasl.ts'
import { AuthSchemes, saslScheme } from '../../auth/schemes.ts'
import type { Config } from '../../config/config.ts'
import { parseZooCfg } from '../../config/zoo-cfg.ts'
import { Database } from '../../tree/database.ts'
import { TREE_OPTIONS } from '../../tree/testing/model.ts'
import { fixedMemory } from '../memory/system-memory.ts'
import { Pipeline } from '../pipeline.ts'
import type { PipelinePorts, ProposalPort } from '../ports.ts'
import type { WriteRequest } from '../requests/request.ts'
import { expireSessions } from '../sessions/expiry.ts'
import { PIPELINE_STAGES } from '../stages.ts'
import { deliverUpTo } from '../writes/commit.ts'
import { TestClient } from './client.ts'
import { PUBLIC_PASSWORDS } from './passwords.ts'

/** Keys of zoo.cfg. */
export type Keys = Readonly<Record<string, string | number | boolean>>

const KEYS: Keys = {
  dataDir: '/data',
  clientPort: 2181,
  tickTime: 2000,
  maxClientCnxns: 0,
  enforceQuota: true,
  extendedTypesEnabled: true,
}
const SERVERS = [1, 2, 3, 4, 5].map(id => `server.${id}=host${id}:2888:3888;2181`)

/**
 * The path of a fake JAAS file that defines one user. Tests pass it as
 * `java.security.auth.login.config`.
 */
export const JAAS_PATH = '/jaas.conf'
const JAAS =
  'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_bob="secret"; };'

/**
 * A cache of configurations, because parsing one takes longer than many of the tests that create a
 * member.
 */
const configs = new Map<string, Config>()

/** Returns a configuration with these keys. If `serverId` is omitted, the member is standalone. */
export function testConfig(keys: Keys = {}, serverId?: number): Config {
  const entries = Object.entries({ ...KEYS, ...keys }).map(
    ([name, value]) => [name, String(value)] as const,
  )
  const ensemble = serverId === undefined ? [] : ['initLimit=10', 'syncLimit=5', ...SERVERS]
  const text = [...entries.map(entry => entry.join('=')), ...ensemble].join('\n')
  const name = `${serverId} ${text}`
  let config = configs.get(name)
  if (config === undefined) {
    // Some keys are only valid as properties of the JVM.
    const systemProperties = new Map(entries)
    const readFile = (path: string): string | undefined =>
      path === JAAS_PATH ? JAAS : serverId?.toString()
    config = parseZooCfg({ text, path: undefined, systemProperties, readFile })
    configs.set(name, config)
  }
  return config
}

export const NO_LOG: Log = {
  trace: () => {},
  debug: () => {},
  info: () => {},
  warn: () => {},
  error: () => {},
}

/**
 * A fake hash for digest authentication. Tests only need different credentials to give different
 * ids.
 */
const COUNTING_HASH: Hash = {
  digest: (_algorithm, bytes) => {
    let sum = 7
    for (const byte of bytes) sum = Math.imul(sum, 31) + byte
    return new Writer().int(sum).copy()
  },
}

export class TestClock implements Clock {
  nowMs = 5000
  wallMs(): number {
    return 1_795_348_607_645 + this.nowMs
  }
  monotonicMs(): number {
    return this.nowMs
  }
}

/** Timers that only fire when `ring` is called. */
class TestTimers {
  #alarms: { callback: () => void }[] = []

  after(_ms: number, callback: () => void): Alarm {
    const alarm = { callback }
    this.#alarms.push(alarm)
    return { cancel: () => (alarm.callback = () => {}) }
  }

  /** Fires all alarms that are set. */
  ring(): void {
    const alarms = this.#alarms
    this.#alarms = []
    for (const alarm of alarms) alarm.callback()
  }
}

/**
 * An in-memory transaction log. It serializes and keeps each proposal, and counts how many have
 * been flushed.
 */
class TestLog implements ProposalPort {
  readonly entries: WriteRequest[] = []
  /**
   * The number of entries that have been flushed. An entry can't become durable before it is
   * flushed.
   */
  flushedCount = 0
  #newest: Zxid

  constructor(newest: Zxid) {
    this.#newest = newest
  }

  propose(request: WriteRequest): number {
    const { txn } = request
    invariant(txn.zxid > this.#newest, 'transactions are proposed in the order of their zxids')
    this.#newest = txn.zxid
    const writer = new Writer()
    writeTxn(writer, txn)
    request.bytes = writer.copy()
    this.entries.push(request)
    return writer.length
  }

  flush(): void {
    this.flushedCount = this.entries.length
  }
}

export interface TestMemberSettings {
  readonly config?: Keys
  /** The member's id in an ensemble. Without it, the member is standalone. */
  readonly serverId?: number
  readonly hash?: Hash
  readonly superDigest?: string
  readonly sasl?: ClientSasl
  readonly seed?: number
  readonly ports?: Partial<PipelinePorts>
  readonly database?: Database
}

export class TestMember {
  readonly clock: TestClock = new TestClock()
  readonly timers: TestTimers = new TestTimers()
  readonly database: Database
  readonly pipeline: Pipeline
  readonly log: TestLog
  readonly clients: TestClient[] = []
  /** The number of transactions that are durable and delivered. */
  durableCount = 0
  durableZxid: Zxid
  #nextPort = 40_000

  constructor(settings: TestMemberSettings = {}) {
    const config = testConfig(settings.config, settings.serverId)
    const { extendedTypes } = config.features
    this.database = settings.database ?? new Database({ ...TREE_OPTIONS, extendedTypes })
    this.durableZxid = this.database.lastZxid
    this.log = new TestLog(this.database.lastZxid)
    const schemes = new AuthSchemes({
      hash: settings.hash ?? COUNTING_HASH,
      digestEnabled: true,
      digestAlgorithm: 'SHA1',
      superDigest: settings.superDigest,
      ensembleNames: undefined,
      skipAcl: false,
      sasl: settings.sasl,
    })
    if (settings.sasl !== undefined) schemes.add(saslScheme(undefined))
    const ports: PipelinePorts = {
      clock: this.clock,
      timers: this.timers,
      random: new TestRandom(settings.seed ?? 1),
      log: NO_LOG,
      memory: fixedMemory(2 ** 33),
      passwords: PUBLIC_PASSWORDS,
      fourLetterWord: word => (word === 'ruok' ? ['imok'] : undefined),
      slices: new TimeSlicer(settings.ports?.clock ?? this.clock, this.timers),
      ...settings.ports,
    }
    const metrics = makeMetrics()
    this.pipeline = new Pipeline(
      PIPELINE_STAGES,
      this.database,
      config,
      schemes,
      metrics,
      this.log,
      ports,
    )
    this.pipeline.isServing = true
  }

  /** A connection that has sent nothing yet. */
  open(address: string = '127.0.0.1', isSecure: boolean = false): TestClient {
    const client = new TestClient(this, address, this.#nextPort++, isSecure)
    this.clients.push(client)
    return client
  }

  /** A client with a session. */
  connect(timeoutMs: number = 10_000): TestClient {
    const client = this.open()
    client.attach({ timeOut: timeoutMs })
    this.settle()
    invariant(client.session !== undefined, 'the session is there when its transaction is durable')
    return client
  }

  get isFlushed(): boolean {
    return this.log.flushedCount === this.log.entries.length
  }

  get undelivered(): number {
    return this.log.entries.length - this.durableCount
  }

  /**
   * Makes the next `count` transactions durable, and hands them to the pipeline as one committed
   * batch.
   */
  durable(count: number = this.undelivered): void {
    invariant(this.isFlushed, 'what a turn proposes is flushed at its end')
    const upTo = Math.min(this.log.entries.length, this.durableCount + count)
    const last = this.log.entries[upTo - 1]
    if (upTo === this.durableCount || last === undefined) return
    this.durableCount = upTo
    this.durableZxid = last.zxid
    deliverUpTo(this.pipeline, last.zxid)
  }

  /** Runs until nothing is in flight. */
  settle(): void {
    while (this.undelivered > 0) this.durable()
  }

  /** Drops the durable log, for a test that measures memory. */
  forgetLog(): void {
    this.log.entries.splice(0, this.durableCount)
    this.log.flushedCount -= this.durableCount
    this.durableCount = 0
  }

  /** Advances the clock, and expires the sessions that have timed out. */
  advance(ms: number): void {
    this.clock.nowMs += ms
    expireSessions(this.pipeline)
  }

  /**
   * Checks that replaying the durable log entries rebuilds the tree that the member serves. Returns
   * the number of entries replayed.
   */
  checkRecovery(): number {
    const again = new Database({ ...this.database.tree.options, hashSeed: 99 })
    const { entries } = this.log
    for (let i = 0; i < this.durableCount; i++) {
      const txn = readTxn(new Reader(entries[i]!.bytes, 2 ** 31 - 1))
      again.apply(txn)
      const promised = txn.digest
      if (promised !== null && BigInt.asUintN(64, promised.treeDigest) !== again.tree.digest) {
        failInvariant('the digest in the log is that of the tree', { zxid: txn.zxid })
      }
    }
    const { tree } = this.database
    invariant(again.tree.digest === tree.digest, 'a replayed log gives the same tree')
    invariant(again.tree.nodeCount === tree.nodeCount, 'a replayed log gives as many znodes')
    invariant(again.lastZxid === this.database.lastZxid, 'a replayed log gives the same zxid')
    invariant(again.sessions.size === this.database.sessions.size, 'and as many sessions')
    return this.durableCount
  }

  /** Checks that no request is counted as outstanding once nothing is in flight. */
  checkQuiet(): void {
    invariant(this.undelivered === 0, 'settle first')
    const { proposed, checks } = this.pipeline
    const { outstanding, heldBack } = this.pipeline.limits
    invariant(outstanding === 0, 'no request is outstanding', () => ({ outstanding }))
    invariant(proposed.length === 0, 'no write is queued')
    invariant(checks.changes.size === 0, 'no change is pending')
    invariant(heldBack.size === 0, 'no request is held back')
  }
}
