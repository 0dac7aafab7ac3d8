/** The properties of an archive. They use only what a user sees: statuses, restores and objects. */
import { ArchiveError } from '../../../../archive/errors.ts'
import type { PastState } from '../../../../archive/history.ts'
import { ArchiveHistory } from '../../../../archive/io/archive-history.ts'
import { NEWEST_TARGET, type RestoreTarget, timeText } from '../../../../archive/target.ts'
import { hex } from '../../../../lib/wire/ids.ts'
import type { ArchiverStatus } from '../../../../lib/wire/status/archiver-status.ts'
import type { World } from '../../event-scheduler.ts'
import type { Access, Bucket } from './bucket.ts'
import type { SimEnsemble } from './ensemble.ts'
import { trueMs } from './runtime.ts'
import { RETENTION_MS } from './site.ts'

export type Property =
  /** Only the line that owns the archive writes to it. */
  | 'ownership'
  /** The newest state is that of the owner. At a fork, a restore asks. */
  | 'descent'
  /** Nothing of the window, of another line or of a recent predecessor is deleted. */
  | 'retention'
  /** While an archiver is healthy, its newest state can be restored. It reports a lost window. */
  | 'health'
  /** A restore from an archive that lacks an object is whole, or refused. */
  | 'completeness'
  /** Each moment of the status's window restores to the digest that the ensemble had. */
  | 'promises'
  /** The owner's archivers become healthy without a manual step, and expired objects go. */
  | 'progress'

/** A state that must stay restorable. */
interface Due {
  readonly timeline: string | undefined
  readonly target: RestoreTarget
  readonly digest: bigint | undefined
  readonly untilMs: number
}

/** One check of the archiver, and its requests. */
const NOTICED_MS = 70_000

export class Checker {
  /** The first of each property. */
  readonly violations: Map<Property, string> = new Map()
  /** The lines that may write. */
  readonly owners: Set<string> = new Set()
  restores = 0
  readonly #world: World
  readonly #bucket: Bucket
  /** The line of each timeline. */
  readonly #writers = new Map<string, string>()
  #due: Due[] = []
  #damagedMs = 0
  #hasDeleted = false

  constructor(world: World, bucket: Bucket) {
    this.#world = world
    this.#bucket = bucket
  }

  expect(isSo: boolean, property: Property, otherwise: string): void {
    if (isSo || this.violations.has(property)) return
    this.violations.set(property, otherwise)
    this.#world.trace(`VIOLATION of ${property}: ${otherwise}`)
  }

  /** The state, or the refusal. */
  async restore(target: RestoreTarget, timeline?: string): Promise<PastState | string> {
    this.restores++
    const history = new ArchiveHistory(this.#bucket.open(), { timeline }, () => {})
    return await history.stateAt(target).catch((error: unknown) => {
      if (error instanceof ArchiveError) return error.message
      throw error
    })
  }

  /** `line`: of the ensemble that the archiver dials now. */
  onChange(line: string, access: Access, key: string): void {
    const [, timeline] = /^timelines\/([^/]+)/.exec(key) ?? []
    if (timeline === undefined) return
    const writer = this.#writers.get(timeline) ?? line
    this.#writers.set(timeline, writer)
    if (access === 'write')
      this.expect(this.owners.has(writer), 'ownership', `${writer} wrote ${key}`)
    else if (!key.includes('/marks/')) {
      this.expect(writer === line, 'retention', `${line} deleted ${key} of ${writer}`)
      this.#hasDeleted = true
    }
  }

  /** The store itself has broken earlier promises. */
  onDamage(): void {
    this.#due = []
    this.#damagedMs = trueMs()
  }

  /** A successor begins now. */
  keepForOneWindow({ timeline, database }: PastState): void {
    const target = { kind: 'zxid', zxid: database.lastZxid } as const
    const untilMs = trueMs() + RETENTION_MS
    this.#due.push({ timeline, target, digest: database.tree.digest, untilMs })
  }

  /** The newest state must be one of this ensemble, from `zxid` on. */
  async expectNewest(
    property: Property,
    ensemble: SimEnsemble,
    zxid: bigint,
    timeline?: string,
  ): Promise<PastState | undefined> {
    const state = await this.restore(NEWEST_TARGET, timeline)
    const isRight = ensemble.moments.some(
      each => each.zxid >= zxid && each.digest === digestOf(state),
    )
    this.expect(isRight, property, `expected ${hex(zxid)} of ${ensemble.line}: ${textOf(state)}`)
    return isRight && typeof state !== 'string' ? state : undefined
  }

  async checkStatus(ensemble: SimEnsemble, status: ArchiverStatus): Promise<void> {
    const { reason, timeline, lastZxid = 0, restorableFrom, restorableUntil } = status
    this.expect(this.#damagedMs > 0 || !reportsLoss(status), 'health', status.message)
    if (trueMs() < this.#damagedMs + NOTICED_MS) return
    if (reason === 'Archiving')
      await this.expectNewest('health', ensemble, BigInt(lastZxid), timeline)
    const [fromMs, untilMs] = [Date.parse(restorableFrom ?? ''), Date.parse(restorableUntil ?? '')]
    if (!(fromMs <= untilMs)) return
    this.expect(untilMs <= trueMs(), 'promises', `${restorableUntil} is in the future`)
    const { random } = this.#world
    const timeMs = random.pick([fromMs, untilMs, random.between(fromMs, untilMs)])
    const target = { kind: 'time', timeMs } as const
    const digest = ensemble.moments.findLast(each => each.timeMs <= timeMs)?.digest
    const state = await this.restore(target, timeline)
    const isKept = digestOf(state) === digest
    this.expect(isKept, 'promises', `${timeText(timeMs)} gives ${textOf(state)}`)
    if (isKept) this.#due.push({ timeline, target, digest, untilMs: timeMs + RETENTION_MS })
  }

  /** After a deletion, restores what is due. */
  async checkRetention(): Promise<void> {
    this.#due = this.#due.filter(({ untilMs }) => untilMs > trueMs())
    for (const { timeline, target, digest } of this.#hasDeleted ? this.#due : []) {
      const state = await this.restore(target, timeline)
      this.expect(
        digestOf(state) === digest,
        'retention',
        `a state is gone early: ${textOf(state)}`,
      )
    }
    this.#hasDeleted = false
  }
}

export function reportsLoss({ message }: ArchiverStatus): boolean {
  return message.includes('lost before they expired')
}

function digestOf(state: PastState | string): bigint | undefined {
  return typeof state === 'string' ? undefined : state.database.tree.digest
}

function textOf(state: PastState | string): string {
  return typeof state === 'string' ? state : `${hex(state.database.lastZxid)} of ${state.timeline}`
}
