/**
 * Pages for health probes. Probes check only the HTTP status, so they can't use the AdminServer's
 * commands, which always return 200. Requests for these pages come every few seconds, and are never
 * logged.
 */
import { hex } from '../../../lib/wire/ids.ts'
import type { AdminView } from '../../admin/view.ts'
import type { DiskSpace } from '../disk/disk-space.ts'
import { failedLookups } from '../net/member-lookup.ts'

interface HealthPage {
  readonly status: number
  readonly body: string
}

/**
 * Information about a pod: its member id, its snapshot size and free disk space, and the hash of
 * its settings.
 */
export interface PodFacts {
  readonly id: number
  readonly settings: () => string | undefined
  /** The revision of the JAAS file that is in force. */
  readonly loginRevision?: () => number | undefined
  readonly space: () => DiskSpace | undefined
  /** What the operator needs to know during a migration. */
  readonly migration?: () => object
}

export const HEALTH_PATHS = ['/live', '/ready', '/pod'] as const

/** Returns the health page at a path, or undefined if there is none. */
export function healthPage(
  path: string,
  view: Pick<
    AdminView,
    'isServing' | 'isWithdrawn' | 'mode' | 'lastProcessedZxid' | 'quorum' | 'certificate'
  >,
  pod: PodFacts | undefined,
): HealthPage | undefined {
  switch (HEALTH_PATHS.find(known => known === path)) {
    // The process is alive. The probe succeeds even without a quorum, because restarting the member
    // wouldn't bring the quorum back.
    case '/live':
      return { status: 200, body: '{"live": true}\n' }
    // The member serves clients as part of a quorum. A read-only member isn't ready.
    case '/ready': {
      const isReady = view.isServing() && view.mode() !== 'read-only' && !view.isWithdrawn()
      return { status: isReady ? 200 : 503, body: `{"ready": ${isReady}}\n` }
    }
    // This page works without a quorum too, because an administrator then needs to know which disk
    // has the newest data.
    case '/pod': {
      if (pod === undefined) return undefined
      const zxid = hex(view.lastProcessedZxid())
      const seen = view.quorum()?.lastSeenVersion
      const facts = {
        id: pod.id,
        zxid,
        lastSeenConfig: seen === undefined ? null : hex(seen),
        settings: pod.settings() ?? null,
        loginRevision: pod.loginRevision?.(),
        // Tells the operator that this member restricts users to their subtrees, which earlier
        // versions don't.
        confinesUsers: pod.loginRevision && true,
        // Tells the operator that it needn't use the client port (net/super-user-sessions.ts).
        hasSuperUserSessions: true,
        // The operator replaces a CA in steps, and after each step waits until all members have
        // loaded the new certificates.
        certificates: view.certificate('members')?.fingerprints,
        // Report the member's failed DNS lookups. The operator can't detect them itself, because
        // its own lookups may work while a NetworkPolicy blocks those of the members.
        failedLookups: failedLookups(),
        ...pod.space(),
        ...pod.migration?.(),
      }
      return { status: 200, body: `${JSON.stringify(facts)}\n` }
    }
    case undefined:
      return undefined
  }
}
