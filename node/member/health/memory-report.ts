/** Tells administrators when memory is short, and which subtree or client is the cause. */
import { formatBytes } from '../../../lib/base/amounts.ts'
import type { Log } from '../../../lib/base/ports.ts'
import type { Failure, MemoryShortage } from '../../../lib/wire/status/failure-kinds.ts'
import { watchesText } from '../../pipeline/memory/offenders.ts'
import type { Pipeline } from '../../pipeline/pipeline.ts'
import { largestSubtree, type Subtree } from '../../tree/largest-subtree.ts'

/**
 * A memory shortage ends only when usage drops below this fraction of the limit. Otherwise usage
 * that hovers around the limit would flood the log.
 */
const LOW_WATERMARK = 0.95
const TREE_REMEDY =
  "give the voters more memory, or delete znodes that their application no longer needs. Run zk du outside the member's container to find them"
const CLIENT_REMEDY =
  'correct or restart the client, or give this member more memory. If many watchers fall behind at once, slow down the writer, or spread them over more members'

export class MemoryReport {
  readonly #pipeline: Pipeline
  readonly #log: Log
  #isTreeFull = false
  /** The largest subtree, or undefined while the search for it is running. */
  #largest: Subtree | undefined = undefined
  #ofClients: Failure<MemoryShortage> | undefined = undefined

  constructor(pipeline: Pipeline, log: Log) {
    this.#pipeline = pipeline
    this.#log = log
  }

  /** Describes the memory shortage that the last check found. Undefined if there was none. */
  get problem(): string | undefined {
    const texts = [this.#ofClients?.text, this.#isTreeFull ? this.#treeText() : undefined]
    return texts.filter(text => text !== undefined).join('; ') || undefined
  }

  /** The kinds of the shortages that `problem` describes. */
  get shortages(): readonly MemoryShortage[] {
    const kinds = [this.#ofClients?.kind, this.#isTreeFull ? ('tree' as const) : undefined]
    return kinds.filter(kind => kind !== undefined)
  }

  check(): void {
    const { database, limits, memory } = this.#pipeline
    const isNewLimit = memory.followLimit()
    if (isNewLimit) {
      this.#log.info('the memory limit has changed', { limitBytes: memory.shares.limitBytes })
    }
    const mustReview = isNewLimit || limits.heldBack.size > 0 || !memory.canReviewWait
    if (mustReview) this.#pipeline.cycle(() => memory.review())
    const [wasTreeFull, hadClient] = [this.#isTreeFull, this.#ofClients !== undefined]
    const fullBytes = memory.tree.bytes * (wasTreeFull ? LOW_WATERMARK : 1)
    this.#isTreeFull = database.tree.footprintBytes >= fullBytes
    this.#ofClients = this.#shortageOfClients()
    if (this.#ofClients !== undefined && !hadClient)
      this.#report(this.#ofClients.text, CLIENT_REMEDY)
    if (this.#isTreeFull && !wasTreeFull) this.#reportTree()
    if ((wasTreeFull || hadClient) && this.problem === undefined) {
      this.#log.info('there is free memory again')
    }
  }

  #shortageOfClients(): Failure<MemoryShortage> | undefined {
    const watches = this.#watchesText()
    if (watches !== undefined) return { kind: 'watches', text: watches }
    const crowd = this.#crowdText()
    if (crowd !== undefined) return { kind: 'crowd', text: crowd }
    const { latest, isLatestOfWatches } = this.#pipeline.memory.offenders
    if (latest === undefined) return undefined
    return { kind: isLatestOfWatches ? 'watches' : 'client', text: latest }
  }

  #reportTree(): void {
    const { database, ports } = this.#pipeline
    const steps = this.#search()
    this.#largest = undefined
    ports.slices.run(() => {
      if (!database.tree.isDiscarded && !ports.slices.take(steps).isLast) return true
      this.#report(this.#treeText(), TREE_REMEDY)
      return false
    })
  }

  *#search(): Generator<string> {
    this.#largest = yield* largestSubtree(this.#pipeline.database.tree)
  }

  #report(reason: string, remedy: string): void {
    const { limitBytes } = this.#pipeline.memory.shares
    this.#log.error('memory is short', { reason, limitBytes, remedy })
  }

  #treeText(): string {
    const { database, memory, role } = this.#pipeline
    const { bytes, ofOthers, ownBytes } = memory.tree
    const other = ofOthers?.member === undefined ? 'a voter' : `member ${ofOthers.member}`
    const has = `${bytes === ownBytes ? 'this member' : other} has memory for ${formatBytes(bytes)}`
    const beside = bytes === ownBytes && memory.tree.isLowered ? ' beside its many clients' : ''
    const { path = '/', part = 1 } = this.#largest ?? {}
    const cause = path === '/' ? '' : ` (about ${Math.round(part * 100)} % for ${path})`
    const { footprintBytes } = database.tree
    const isHeard = role !== 'learner' || (ofOthers?.bytes ?? Infinity) <= bytes
    const refusal = `writes that add data ${footprintBytes < bytes ? 'will soon be' : 'are'} refused`
    const result = isHeard ? refusal : 'it may run out of memory'
    return `the tree needs ${formatBytes(footprintBytes)}${cause}, and ${has}${beside}: ${result}`
  }

  #crowdText(): string | undefined {
    const { connections, memory, watches } = this.#pipeline
    if (!this.#isTreeFull || !memory.tree.isLowered) return undefined
    const byAddress = [...Map.groupBy(connections, ({ remote }) => remote.address)]
    const [address, most = []] = byAddress.sort(([, a], [, b]) => b.length - a.length)[0] ?? []
    return (
      `${connections.size} connections (${most.length} from ${address}) with ` +
      `${formatBytes(watches.heldBytes)} of watches have lowered the limit of the tree`
    )
  }

  #watchesText(): string | undefined {
    const { connections, memory, watches } = this.#pipeline
    if (watches.heldBytes < memory.watchesMaxBytes || connections.size === 0) return undefined
    const largest = [...connections].reduce((a, b) => (b.watchBytes() > a.watchBytes() ? b : a))
    return memory.admitsWatch(largest, 0) ? undefined : watchesText(largest)
  }
}
