/**
 * Walks a subtree depth first, with many requests in flight. It keeps only the child lists along
 * the paths that it is currently visiting, so the tree may have any width and depth.
 */
import { ChildNameReader } from './child-list.ts'
import { childPathOf } from './chroot.ts'
import { hasErrorCode } from './retry.ts'

export interface EnteredZnode<T> {
  /** The walker's own data about the znode, which is kept until the walk leaves the znode. */
  readonly state: T
  readonly children?: ChildNameReader | readonly string[] | undefined
}

export interface SubtreeVisitor<T, Known = never> {
  /**
   * Reads something about each znode of a large batch, which `enter` then gets as `known`. That takes
   * much less CPU time than a request in `enter`, so the walk then keeps several batches in flight.
   */
  readBatch?: ((paths: readonly string[]) => Promise<readonly Known[]>) | undefined
  /** Reads a znode. `parent` is undefined for the top. Returning undefined skips the znode. */
  enter(
    path: string,
    parent: T | undefined,
    known: Known | undefined,
  ): Promise<EnteredZnode<T> | undefined>
  /**
   * Called for each znode after all of its descendants have been left. If it returns a promise, the
   * walk waits for that promise.
   */
  leave?(path: string, state: T, parent: T | undefined): Promise<void> | void
  /**
   * Called after each batch of znodes. `count` is the number of znodes visited so far. The callback
   * may throw to end the walk, which then waits for the requests in flight.
   */
  progress?(count: number): void
  /** The number of znodes in a batch. */
  readonly atOnce?: number
}

const AT_ONCE = 200
/** How many batches are in flight, so that a slow link doesn't cost a round trip for each. */
const BATCHES_AT_ONCE = 4
/** A smaller batch isn't worth the round trip of `readBatch`. */
const LARGE_BATCH = 16
/** The limit for the total length of the paths that are read at the same time. */
const BATCH_CHARACTERS = 200_000
/** The total memory for the child names that the walk holds at one time. */
const NAMES_BYTES: number = 4 << 20
/**
 * The walk stores a znode's full path only up to this length. For a longer path it stores only the
 * last component, and rebuilds the path when needed. The full paths of deeply nested znodes could
 * take a lot of memory, and the process may share its memory limit with a member.
 */
const KEPT_PATH_LENGTH = 256
/** Every this many levels, a long path is stored too, so that rebuilding one takes few steps. */
const KEPT_LEVELS = 32

/** A znode that the walk has entered and not yet left. */
class Place<T> {
  readonly parent: Place<T> | undefined
  readonly state: T
  /** The children still to visit, or undefined once the last one has been started. */
  names: Iterator<string, undefined> | undefined
  /** The number of children that have been started but not finished. */
  pending = 0
  /**
   * The znode's full path, which begins with a slash, or only its name (see `KEPT_PATH_LENGTH`).
   */
  readonly #text: string
  readonly #level: number

  constructor({ path, name, parent }: Next<T>, { state, children }: EnteredZnode<T>) {
    this.parent = parent
    this.state = state
    this.names = children instanceof ChildNameReader ? children : children?.values()
    this.#level = parent === undefined ? 0 : parent.#level + 1
    this.#text = this.#level % KEPT_LEVELS === 0 || path.length <= KEPT_PATH_LENGTH ? path : name
  }

  get path(): string {
    if (this.#text.startsWith('/')) return this.#text
    const names = [this.#text]
    let above = this.parent!
    for (; !above.#text.startsWith('/'); above = above.parent!) names.push(above.#text)
    return childPathOf(above.#text, names.reverse().join('/'))
  }
}

interface Next<T> {
  readonly path: string
  readonly name: string
  readonly parent: Place<T> | undefined
}

/** Walks the subtree at `top`. Rejects with the first error that the walker throws. */
export async function walkSubtree<T, Known = never>(
  top: string,
  walker: SubtreeVisitor<T, Known>,
): Promise<void> {
  /** The znodes that still have unvisited children, with the deepest last. */
  const open: Place<T>[] = []
  const flights = [enterAll([{ path: top, name: '', parent: undefined }], walker)]
  let count = 0
  try {
    for (let flight = flights.shift(); flight !== undefined; flight = flights.shift()) {
      const found = await flight.found
      for (const [i, next] of flight.batch.entries()) {
        const entered = found[i]
        const { path, parent } = next
        if (entered !== undefined && hasChildren(entered)) {
          open.push(new Place(next, entered))
          continue
        }
        const leaving = entered && walker.leave?.(path, entered.state, parent?.state)
        if (leaving !== undefined) await leaving
        if (parent !== undefined && --parent.pending === 0) await leaveFinished(parent, walker)
      }
      count += found.length
      walker.progress?.(count)
      // Every batch can open hundreds of lists, so read ahead only while few are open.
      const readsAhead =
        walker.readBatch !== undefined &&
        open.length <= BATCHES_AT_ONCE * AT_ONCE &&
        heldBytes(open) < NAMES_BYTES
      while (flights.length < (readsAhead ? BATCHES_AT_ONCE : 1)) {
        const batch = await nextBatch(open, walker)
        if (batch.length === 0) break
        flights.push(enterAll(batch, walker))
      }
    }
  } finally {
    await Promise.allSettled(flights.map(({ found }) => found))
  }
}

interface Flight<T> {
  readonly batch: readonly Next<T>[]
  readonly found: Promise<readonly (EnteredZnode<T> | undefined)[]>
}

function enterAll<T, Known>(
  batch: readonly Next<T>[],
  walker: SubtreeVisitor<T, Known>,
): Flight<T> {
  const enter = (known: readonly Known[] = []): Flight<T>['found'] =>
    Promise.all(batch.map(({ path, parent }, i) => walker.enter(path, parent?.state, known[i])))
  const reading =
    batch.length < LARGE_BATCH ? undefined : walker.readBatch?.(batch.map(({ path }) => path))
  const found = reading?.then(enter) ?? enter()
  // A failure is reported when it is this batch's turn.
  found.catch(() => {})
  return { batch, found }
}

function heldBytes<T>(open: readonly Place<T>[]): number {
  let bytes = 0
  for (const { names } of open) if (names instanceof ChildNameReader) bytes += names.heldBytes
  return bytes
}

function hasChildren({ children = [] }: EnteredZnode<unknown>): boolean {
  return (children instanceof ChildNameReader ? children.listBytes : children.length) > 0
}

async function nextBatch<T>(
  open: Place<T>[],
  walker: Pick<SubtreeVisitor<T>, 'atOnce' | 'leave'>,
): Promise<readonly Next<T>[]> {
  const batch: Next<T>[] = []
  let characters = 0
  for (let parent = open.at(-1); parent !== undefined; parent = open.at(-1)) {
    const { names, path } = parent
    for (let name = names?.next().value; name !== undefined; name = names?.next().value) {
      parent.pending++
      batch.push({ path: childPathOf(path, name), name, parent })
      characters += path.length + name.length
      if (batch.length >= (walker.atOnce ?? AT_ONCE) || characters > BATCH_CHARACTERS) return batch
    }
    if (names instanceof ChildNameReader && names.hasMore && (await readMore(names, path, open)))
      continue
    open.pop()
    parent.names = undefined
    await leaveFinished(parent, walker)
  }
  return batch
}

/** Reads the next part of a child list. Returns false if another client has deleted the znode. */
async function readMore<T>(
  list: ChildNameReader,
  path: string,
  open: readonly Place<T>[],
): Promise<boolean> {
  const freeBytes = NAMES_BYTES + list.heldBytes - heldBytes(open)
  try {
    // Leave half of the budget for the lists of deeper znodes.
    await list.readMore(path, freeBytes / 2)
    return true
  } catch (error) {
    if (hasErrorCode(error, 'noNode')) return false
    throw error
  }
}

/** Leaves the znode if all its children are finished, and then does the same for its ancestors. */
async function leaveFinished<T>(
  first: Place<T>,
  walker: Pick<SubtreeVisitor<T>, 'leave'>,
): Promise<void> {
  let place: Place<T> | undefined = first
  for (; place?.pending === 0 && place.names === undefined; place = place.parent) {
    await walker.leave?.(place.path, place.state, place.parent?.state)
    if (place.parent !== undefined) place.parent.pending--
  }
}
