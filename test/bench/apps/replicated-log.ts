/**
 * Inserts into replicated ClickHouse tables. The transactions follow `commitPart` in
 * ReplicatedMergeTreeSink and `pullLogsToQueue` in ReplicatedMergeTreeQueue.
 */
import { CreateMode } from '../../../lib/wire/opcodes.ts'
import { type Frame, getFrame, NOTHING, setFrame } from '../load/frames.ts'
import { commit, create, multi, remove, sequence, times, value, watchChildren } from './requests.ts'
import { type Session, stringAt } from './session.ts'
import type { SetUp } from './workload-context.ts'

const REPLICAS = 3
const TABLES_PER_SHARD = 10
/** The log entries, block hashes and parts that a table keeps. */
const KEPT_INSERTS = 100
const CLEANED_TOGETHER = 10
const LOG_ENTRY = value(170)
const PART_HEADER = value(100)
/** The offset of the first result in the reply to a multi. */
const FIRST_RESULT_AT = 9

/** One step inserts a block into every table. Each ClickHouse server has one session. */
export function replicatedLog(shards: number): SetUp {
  return async stage => {
    const servers = await stage.sessions(shards * REPLICAS)
    const tables = times(shards * TABLES_PER_SHARD, number => {
      const first = (number % shards) * REPLICAS
      const path = `${stage.root}/5f2c7a1e-93b4-4d68-a0c7-00${sequence(number)}`
      return new Table(path, servers.slice(first, first + REPLICAS))
    })
    await stage.write(tables.flatMap(table => table.znodes()))
    await Promise.all(tables.map(table => table.watchLog()))
    return () => Promise.all(tables.map(table => table.insert()))
  }
}

class Table {
  readonly #path: string
  readonly #log: string
  readonly #replicas: readonly Session[]
  #inserts = KEPT_INSERTS

  constructor(path: string, replicas: readonly Session[]) {
    this.#path = path
    this.#log = `${path}/log`
    this.#replicas = replicas
  }

  znodes(): Frame[] {
    const shared = ['', '/log', '/blocks', '/block_numbers', '/block_numbers/202601', '/replicas']
    const own = ['', '/queue', '/parts', '/log_pointer']
    return [
      ...shared.map(name => create(this.#path + name)),
      ...this.#replicas.flatMap((_, i) => own.map(name => create(this.#replica(i) + name))),
      ...times(KEPT_INSERTS, number => [
        this.#logEntry(),
        ...this.#records(number).map(path => create(path, PART_HEADER)),
      ]).flat(),
    ]
  }

  watchLog(): Promise<unknown> {
    return Promise.all(this.#replicas.map(session => session.call(watchChildren(this.#log))))
  }

  async insert(): Promise<void> {
    const number = this.#inserts++
    await Promise.all([
      this.#commitPart(number),
      ...this.#replicas.map((_, replica) => this.#pullLog(replica, number)),
    ])
    if (this.#inserts % CLEANED_TOGETHER === 0) await this.#cleanUp()
  }

  async #commitPart(number: number): Promise<void> {
    const replica = number % REPLICAS
    const session = this.#replicas[replica]!
    const prefix = `${this.#path}/block_numbers/202601/block-`
    const lock = create(prefix, NOTHING, CreateMode.ephemeralSequential)
    const block = this.#block(number)
    // Creating and deleting the block's hash checks that this insert is not a duplicate.
    const { head } = await commit(session, multi([lock, create(block), remove(block)]))
    const parts = [
      this.#logEntry(),
      remove(stringAt(head, FIRST_RESULT_AT)),
      create(block, value(20)),
      create(this.#part(replica, number), PART_HEADER),
    ]
    await commit(session, multi(parts))
  }

  async #pullLog(replica: number, number: number): Promise<void> {
    const session = this.#replicas[replica]!
    const own = this.#replica(replica)
    await session.event(this.#log)
    await session.call(getFrame(`${own}/log_pointer`))
    await session.call(watchChildren(this.#log))
    await session.call(getFrame(`${this.#log}/log-${sequence(number)}`))
    const queued = create(`${own}/queue/queue-`, LOG_ENTRY, CreateMode.persistentSequential)
    const pointer = setFrame(`${own}/log_pointer`, Buffer.from(String(number + 1)))
    const { head } = await commit(session, multi([queued, pointer]))
    if (replica !== number % REPLICAS) {
      await commit(session, multi([create(this.#part(replica, number), PART_HEADER)]))
    }
    await session.call(remove(stringAt(head, FIRST_RESULT_AT)))
  }

  async #cleanUp(): Promise<void> {
    const oldest = this.#inserts - KEPT_INSERTS - CLEANED_TOGETHER
    const paths = times(CLEANED_TOGETHER, i => [
      `${this.#log}/log-${sequence(oldest + i)}`,
      ...this.#records(oldest + i),
    ])
    await Promise.all([
      commit(this.#replicas[0]!, multi(paths.flat().map(remove))),
      ...this.#replicas.map(session => session.event(this.#log)),
    ])
    await this.watchLog()
  }

  #logEntry(): Frame {
    return create(`${this.#log}/log-`, LOG_ENTRY, CreateMode.persistentSequential)
  }

  /** The znodes that an insert leaves behind, besides its log entry. */
  #records(number: number): string[] {
    return [this.#block(number), ...times(REPLICAS, replica => this.#part(replica, number))]
  }

  #block(number: number): string {
    return `${this.#path}/blocks/202601_4815162342108151623_271828182${sequence(number)}`
  }

  #part(replica: number, number: number): string {
    return `${this.#replica(replica)}/parts/202601_${number}_${number}_0`
  }

  #replica(replica: number): string {
    return `${this.#path}/replicas/clickhouse-analytics-${replica}`
  }
}
