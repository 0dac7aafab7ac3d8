/** Moves the page to another member if its own member does not come back. */

import type { Member } from '../../lib/wire/live.ts'
import { fallbackMembers } from '../state/ensemble.ts'
import type { Live } from '../state/live.ts'
import { hashOf, routeOf } from '../state/route.ts'
import type { Store } from './store.ts'

/**
 * How long the page waits before it moves to another member. A restart takes less time than this.
 */
const MOVE_AFTER_MS = 3000
const PROBE_MS = 1500

/**
 * Counts the reasons to stay on this member, because unsaved input would be lost if the page moved.
 */
let held = 0

/** Keeps the page here until the returned function is called. */
export function holdPage(): () => void {
  held++
  return () => void held--
}

export function addressAt({ admin }: Member, hash: string): string {
  return `${admin}/dashboard/${hash}`
}

export function moveWhenLost(live: Store<Live>): void {
  let alarm: ReturnType<typeof setTimeout> | undefined
  live.listen(({ link }) => {
    if (link !== 'lost') {
      clearTimeout(alarm)
      alarm = undefined
    } else alarm ??= setTimeout(() => void tryToMove(), MOVE_AFTER_MS)
  })
  const tryToMove = async (): Promise<void> => {
    const fallback = held > 0 ? undefined : await firstThatAnswers(fallbackMembers(live.value))
    if (live.value.link !== 'lost') return
    if (fallback === undefined || held > 0) {
      alarm = setTimeout(() => void tryToMove(), MOVE_AFTER_MS)
      return
    }
    const { view, path } = routeOf(location.hash)
    location.assign(addressAt(fallback, hashOf(view, path, live.value.self)))
  }
}

/**
 * Returns the first other member that answers, or undefined if none does, as behind a port-forward.
 */
async function firstThatAnswers(members: readonly Member[]): Promise<Member | undefined> {
  for (const member of members) {
    try {
      const signal = AbortSignal.timeout(PROBE_MS)
      await fetch(addressAt(member, ''), { mode: 'no-cors', cache: 'no-store', signal })
      return member
    } catch {
      // Try the next one.
    }
  }
  return undefined
}
