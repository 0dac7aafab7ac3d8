/**
 * The walk of a subtree: depth first, with many requests in flight. It keeps only the names on the
 * way to the present znodes, so the tree may have any width and depth.
 */
import { ChildList } from './child-list.ts'
import { childOf } from './chroot.ts'
import { hasCode } from './persist.ts'

export interface Entered<T> {
  /** What the walker keeps about the znode until it leaves it. */
  readonly state: T
  readonly children?: ChildList | readonly string[] | undefined
}

export interface Walker<T> {
  /** Reads a znode. `parent` is undefined for the top. Undefined leaves the znode out. */
  enter(path: string, parent: T | undefined): Promise<Entered<T> | undefined>
  /** Called after all descendants have been left. The walk waits for its result. */
  leave?(path: string, state: T, parent: T | undefined): Promise<void> | void
  /** Called while no request is in flight, with the number of znodes so far. It may throw. */
  progress?(count: number): void
  /** The number of znodes that are read at the same time. */
  readonly atOnce?: number
}

const AT_ONCE = 200
/** The total length of all paths that are read at the same time. */
const BATCH_CHARACTERS = 200_000
/** The target for the names of all open lists. */
const NAMES_BYTES: number = 4 << 20
/** Longer paths are rebuilt on demand: together, those of a deep chain can fill a member. */
const KEPT_PATH_LENGTH = 256

/** A znode that was entered and not left yet. */
class Place<T> {
  readonly parent: Place<T> | undefined
  readonly state: T
  /** Undefined after its last child was handed out. */
  names: Iterator<string, undefined> | undefined
  /** Children that were handed out and not left yet. */
  pending = 0
  /** The path if it begins with a slash, else the name. */
  readonly #text: string

  constructor({ path, name, parent }: Next<T>, { state, children }: Entered<T>) {
    this.parent = parent
    this.state = state
    this.names = children instanceof ChildList ? children : children?.values()
    this.#text = parent === undefined || path.length <= KEPT_PATH_LENGTH ? path : name
  }

  get path(): string {
    if (this.#text.startsWith('/')) return this.#text
    const names = [this.#text]
    let above = this.parent!
    for (; !above.#text.startsWith('/'); above = above.parent!) names.push(above.#text)
    return childOf(above.#text, names.reverse().join('/'))
  }
}

interface Next<T> {
  readonly path: string
  readonly name: string
  readonly parent: Place<T> | undefined
}

/** Rejects with the first error of the walker. */
export async function walkSubtree<T>(top: string, walker: Walker<T>): Promise<void> {
  /** Znodes with children that were not handed out yet, the deepest last. */
  const open: Place<T>[] = []
  let count = 0
  let batch: readonly Next<T>[] = [{ path: top, name: '', parent: undefined }]
  while (batch.length > 0) {
    const found = await Promise.all(batch.map(each => walker.enter(each.path, each.parent?.state)))
    for (const [i, next] of batch.entries()) {
      const entered = found[i]
      const { path, parent } = next
      if (entered !== undefined && hasChildren(entered)) {
        open.push(new Place(next, entered))
        continue
      }
      if (entered !== undefined) await walker.leave?.(path, entered.state, parent?.state)
      if (parent !== undefined && --parent.pending === 0) await leaveFinished(parent, walker)
    }
    count += batch.length
    walker.progress?.(count)
    batch = await nextBatch(open, walker)
  }
}

function hasChildren({ children = [] }: Entered<unknown>): boolean {
  return (children instanceof ChildList ? children.listBytes : children.length) > 0
}

async function nextBatch<T>(open: Place<T>[], walker: Walker<T>): Promise<readonly Next<T>[]> {
  const batch: Next<T>[] = []
  let characters = 0
  for (let parent = open.at(-1); parent !== undefined; parent = open.at(-1)) {
    const { names, path } = parent
    for (let name = names?.next().value; name !== undefined; name = names?.next().value) {
      parent.pending++
      batch.push({ path: childOf(path, name), name, parent })
      characters += path.length + name.length
      if (batch.length >= (walker.atOnce ?? AT_ONCE) || characters > BATCH_CHARACTERS) return batch
    }
    if (names instanceof ChildList && names.hasMore && (await readMore(names, path, open))) continue
    open.pop()
    parent.names = undefined
    await leaveFinished(parent, walker)
  }
  return batch
}

/** False if another client has deleted the znode. */
async function readMore<T>(
  list: ChildList,
  path: string,
  open: readonly Place<T>[],
): Promise<boolean> {
  let freeBytes = NAMES_BYTES + list.heldBytes
  for (const { names } of open) if (names instanceof ChildList) freeBytes -= names.heldBytes
  try {
    // The other half remains for the lists below this one.
    await list.readMore(path, freeBytes / 2)
    return true
  } catch (error) {
    if (hasCode(error, 'noNode')) return false
    throw error
  }
}

/** Leaves the znode if all its children were left, and then its ancestors in the same way. */
async function leaveFinished<T>(first: Place<T>, walker: Walker<T>): Promise<void> {
  let place: Place<T> | undefined = first
  for (; place?.pending === 0 && place.names === undefined; place = place.parent) {
    await walker.leave?.(place.path, place.state, place.parent?.state)
    if (place.parent !== undefined) place.parent.pending--
  }
}
