/**
 * Visits every znode of a subtree, and sums up each subtree in it. It keeps only the child lists
 * on the way to the present znodes, so the tree may have any size.
 */

import { childOf } from '../client/chroot.ts'
import type { Job } from '../client/subtree/job.ts'
import { unlessSkipped } from '../client/subtree/job.ts'
import type { Stat } from '../lib/wire/records/data.ts'
import { plainUtf8Bytes } from '../lib/wire/utf8.ts'

export interface Size {
  readonly znodes: number
  /** Paths and values, as the metric `approximate_data_size` counts. */
  readonly bytes: number
}

export interface SeenZnode {
  readonly path: string
  readonly stat: Stat
  /** The length of a reply with its children and its stat, which `jute.maxbuffer` limits. */
  readonly listBytes: number
}

export interface SeenSubtree extends Size {
  readonly path: string
  /** 0 for the top. */
  readonly depth: number
  /** Of the subtrees of its children that have children, the most znodes and the most bytes. */
  readonly largestPart: Size
}

export interface Visitor {
  znode(znode: SeenZnode): void
  /** Called after all znodes in the subtree. */
  subtree?(subtree: SeenSubtree): void
}

interface Listing {
  readonly stat: Stat
  readonly children: readonly string[]
}

/** Reply header, number of names, stat. */
const LIST_HEAD_BYTES: number = 16 + 4 + 68
const AT_ONCE = 200

export function utf8Length(text: string): number {
  return /^[ -~]*$/.test(text) ? text.length : plainUtf8Bytes(text).length
}

class Place implements SeenSubtree {
  readonly path: string
  readonly parent: Place | undefined
  readonly depth: number
  readonly largestPart = { znodes: 0, bytes: 0 }
  znodes = 0
  bytes = 0
  children: readonly string[] = []
  /** Children that were handed out, and that are summed up. */
  taken = 0
  summed = 0

  constructor(path: string, parent: Place | undefined) {
    this.path = path
    this.parent = parent
    this.depth = parent === undefined ? 0 : parent.depth + 1
  }
}

class Survey {
  readonly top: Place
  readonly #visitor: Visitor
  /** Znodes with children that were not handed out yet, the deepest last. */
  readonly #open: Place[] = []

  constructor(path: string, visitor: Visitor) {
    this.top = new Place(path, undefined)
    this.#visitor = visitor
  }

  /** The next znodes to read. Empty at the end, if all earlier ones were given to `found`. */
  take(): readonly Place[] {
    const places: Place[] = []
    while (places.length < AT_ONCE) {
      const parent = this.#open.at(-1)
      if (parent === undefined) break
      places.push(new Place(childOf(parent.path, parent.children[parent.taken++]!), parent))
      if (parent.taken === parent.children.length) this.#open.pop()
    }
    return places
  }

  /** `listing` is undefined for a znode that is gone or cannot be read. */
  found(place: Place, listing: Listing | undefined): void {
    if (listing !== undefined) {
      const { stat, children } = listing
      place.children = children
      place.znodes = 1
      place.bytes = utf8Length(place.path) + stat.dataLength
      const listBytes = children.reduce((sum, name) => sum + 4 + utf8Length(name), LIST_HEAD_BYTES)
      this.#visitor.znode({ path: place.path, stat, listBytes })
    }
    if (place.children.length > 0) this.#open.push(place)
    else this.#sumUp(place)
  }

  #sumUp(leaf: Place): void {
    for (let place = leaf; ; ) {
      const { parent, znodes, bytes } = place
      place.children = []
      if (znodes > 0) this.#visitor.subtree?.(place)
      if (parent === undefined) return
      parent.znodes += znodes
      parent.bytes += bytes
      if (znodes > 1) {
        const { largestPart } = parent
        largestPart.znodes = Math.max(largestPart.znodes, znodes)
        largestPart.bytes = Math.max(largestPart.bytes, bytes)
      }
      if (++parent.summed < parent.children.length) return
      place = parent
    }
  }
}

/** One request for each znode. Rejects with ZkError if the top cannot be read. */
export async function surveyServer(job: Job, path: string, visitor: Visitor): Promise<Size> {
  const survey = new Survey(path, visitor)
  survey.found(survey.top, await job.zk.getChildren(path))
  let count = 1
  for (let places = survey.take(); places.length > 0; places = survey.take()) {
    const listings = await Promise.all(
      places.map(({ path }) => unlessSkipped(job, path, job.zk.getChildren(path))),
    )
    for (const [i, place] of places.entries()) survey.found(place, listings[i])
    count += places.length
    job.progress('reading', count, undefined)
  }
  return survey.top
}

/** The same for a tree in memory. */
export function surveyTree(list: (path: string) => Listing, path: string, visitor: Visitor): Size {
  const survey = new Survey(path, visitor)
  for (let places: readonly Place[] = [survey.top]; places.length > 0; places = survey.take()) {
    for (const place of places) survey.found(place, list(place.path))
  }
  return survey.top
}
