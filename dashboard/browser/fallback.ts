/**
 * Redirects the browser to another member's dashboard if the member that served this page stays
 * unreachable.
 */

import type { Member } from '../../lib/wire/status/live.ts'
import { fallbackMembers } from '../state/ensemble.ts'
import type { LiveEnsembleState } from '../state/live.ts'
import { parseRoute, urlHashOf } from '../state/route.ts'
import type { Observable } from './observable.ts'

/**
 * How long the page waits before it redirects to another member. A member that merely restarts is
 * back sooner.
 */
const MOVE_AFTER_MS = 3000
const PROBE_MS = 1500

/**
 * The number of active `preventRedirect` calls. While there are any, the page doesn't redirect,
 * because unsaved input would be lost.
 */
let held = 0

/** Prevents the redirect to another member until the returned function is called. */
export function preventRedirect(): () => void {
  held++
  return () => void held--
}

export function dashboardUrlOf({ admin }: Member, hash: string): string {
  return `${admin}/dashboard/${hash}`
}

export function redirectWhenMemberIsLost(live: Observable<LiveEnsembleState>): void {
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
    const { view, path } = parseRoute(location.hash)
    location.assign(dashboardUrlOf(fallback, urlHashOf(view, path, live.value.self)))
  }
}

/**
 * Returns the first of `members` that answers, or undefined if none does. All of them may be
 * unreachable, for example if the browser loaded the page through a port-forward.
 */
async function firstThatAnswers(members: readonly Member[]): Promise<Member | undefined> {
  for (const member of members) {
    try {
      const signal = AbortSignal.timeout(PROBE_MS)
      await fetch(dashboardUrlOf(member, ''), { mode: 'no-cors', cache: 'no-store', signal })
      return member
    } catch {
      // This member is unreachable, so try the next one.
    }
  }
  return undefined
}
