/** Lets the watchdog tell local users what the AdminServer would tell them too, and no more. */
import { identityFields } from '../../admin/diagnostics.ts'
import type { Server } from '../../server.ts'
import type { Watchdog } from './watchdog.ts'

const REVIEW_MS = 1000

/** A stuck member can't check any rights, so the watchdog is told whenever the answer changes. */
export function describeToWatchdog(
  watchdog: Watchdog,
  { config, view }: Server,
  secret: string,
): void {
  if (config.admin.needClientAuth) return
  let wasOpen: boolean | undefined
  const review = (): void => {
    const isOpen = view.hasRight('readAll', {})
    if (isOpen === wasOpen) return
    wasOpen = isOpen
    const identity = JSON.stringify(identityFields(view))
    watchdog.describe({ identity, logSecret: isOpen ? undefined : secret })
  }
  review()
  setInterval(review, REVIEW_MS).unref()
}
