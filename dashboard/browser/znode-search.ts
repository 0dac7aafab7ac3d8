/** Finds znodes by name in the whole tree. The search reports progress, and can be stopped. */

import { childOf } from '../../client/chroot.ts'
import type { ZkClient } from '../../client/client.ts'
import { hasCode } from '../../client/persist.ts'
import { messageOf } from '../state/fault.ts'
import { Store } from './store.ts'

export interface Search {
  readonly words: string
  readonly isRunning: boolean
  /** The matching paths, in the order in which they were found. */
  readonly found: readonly string[]
  /** Number of names that were compared. */
  readonly seen: number
  /** Number of folders without read permission. */
  readonly hidden: number
  /** Why the search ended early. */
  readonly fault: string | undefined
}

/** Few requests at a time, so that the member can serve its other clients. */
const AT_ONCE = 32
const FOUND_MAX = 1000
const SEEN_MAX = 2_000_000
const TELL_MS = 150

export class ZnodeSearch {
  readonly search: Store<Search>
  readonly #zk: ZkClient
  readonly #wanted: string
  readonly #folders: string[] = ['/']
  #isStopped = false

  constructor(zk: ZkClient, words: string) {
    this.#zk = zk
    this.#wanted = words.toLowerCase()
    this.search = new Store<Search>({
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
    this.#isStopped = true
  }

  async #walk(): Promise<void> {
    const found: string[] = []
    let [seen, hidden, toldAtMs] = [0, 0, 0]
    let fault: string | undefined
    const tell = (isRunning: boolean): void => {
      const { words } = this.search.value
      this.search.set({ words, isRunning, found: [...found], seen, hidden, fault })
    }
    const look = async (path: string): Promise<void> => {
      try {
        const { children } = await this.#zk.getChildren(path)
        seen += children.length
        for (const name of children) {
          this.#folders.push(childOf(path, name))
          // A folder may have 100,000 matches, and the page cannot draw so many links.
          if (found.length >= FOUND_MAX) continue
          if (name.toLowerCase().includes(this.#wanted)) found.push(childOf(path, name))
        }
      } catch (error) {
        if (hasCode(error, 'noAuth')) hidden++
        else if (!hasCode(error, 'noNode')) fault ??= messageOf(error)
      }
    }
    while (this.#folders.length > 0 && !this.#isStopped && fault === undefined) {
      await Promise.all(this.#folders.splice(-AT_ONCE).map(look))
      if (found.length >= FOUND_MAX) fault ??= `These are the first ${FOUND_MAX}: be more precise.`
      if (seen >= SEEN_MAX) fault ??= 'There are too many znodes to look at all.'
      if (performance.now() - toldAtMs < TELL_MS) continue
      toldAtMs = performance.now()
      tell(true)
    }
    tell(false)
  }
}
