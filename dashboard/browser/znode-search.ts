/** Finds znodes by name in the whole tree. The search reports progress, and can be stopped. */

import { childPathOf } from '../../client/chroot.ts'
import type { ZkClient } from '../../client/client.ts'
import { hasErrorCode } from '../../client/retry.ts'
import { type EnteredZnode, walkSubtree } from '../../client/walk.ts'
import { faultText } from '../state/faults.ts'
import { Observable } from './observable.ts'

export interface SearchState {
  readonly words: string
  readonly isRunning: boolean
  /** The matching paths, in the order in which they were found. */
  readonly found: readonly string[]
  /** Number of names that were compared. */
  readonly seen: number
  /** The number of znodes whose children the user has no permission to read. */
  readonly hidden: number
  /** Why the search ended early. */
  readonly fault: string | undefined
}

/**
 * The search sends only this many requests at a time, so that the member can still serve its other
 * clients.
 */
const AT_ONCE = 32
const FOUND_MAX = 1000
const SEEN_MAX = 2_000_000
const PUBLISH_MS = 150
const STOPPED = 'You have stopped the search, so there may be more matches.'

export class ZnodeSearch {
  readonly search: Observable<SearchState>
  readonly #zk: ZkClient
  readonly #wanted: string
  readonly #stop = new AbortController()

  constructor(zk: ZkClient, words: string) {
    this.#zk = zk
    this.#wanted = words.toLowerCase()
    this.search = new Observable<SearchState>({
      words,
      isRunning: true,
      found: [],
      seen: 0,
      hidden: 0,
      fault: undefined,
    })
    void this.#walk()
  }

  stop(): void {
    this.#stop.abort()
  }

  async #walk(): Promise<void> {
    const found: string[] = []
    let [seen, hidden, publishedAtMs] = [0, 0, 0]
    let fault: string | undefined
    const publish = (isRunning: boolean): void => {
      const { words } = this.search.value
      this.search.set({ words, isRunning, found: [...found], seen, hidden, fault })
    }
    const enter = async (path: string): Promise<EnteredZnode<null> | undefined> => {
      try {
        const { children } = await this.#zk.getChildren(path, { signal: this.#stop.signal })
        seen += children.length
        for (const name of children) {
          // Stop at the limit even within one znode's children. There may be 100,000 matches among
          // them, and the page can't draw that many links.
          if (found.length >= FOUND_MAX) break
          if (name.toLowerCase().includes(this.#wanted)) found.push(childPathOf(path, name))
        }
        return { state: null, children }
      } catch (error) {
        if (hasErrorCode(error, 'noAuth')) hidden++
        else if (!hasErrorCode(error, 'noNode')) throw error
        return undefined
      }
    }
    const progress = (): void => {
      this.#stop.signal.throwIfAborted()
      if (found.length >= FOUND_MAX)
        throw new Error(`Showing the first ${FOUND_MAX} matches. Try a more specific search.`)
      if (seen >= SEEN_MAX) throw new Error('The search stopped because there are too many znodes.')
      if (performance.now() - publishedAtMs < PUBLISH_MS) return
      publishedAtMs = performance.now()
      publish(true)
    }
    try {
      await walkSubtree('/', { enter, progress, atOnce: AT_ONCE })
    } catch (error) {
      fault = this.#stop.signal.aborted ? STOPPED : faultText(error)
    }
    publish(false)
  }
}
