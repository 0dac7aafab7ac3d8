/**
 * Pages for health probes. The AdminServer's commands always return status 200, and probes check
 * only the status. Requests come every few seconds and are never logged.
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
 * Facts about a pod: its id, its snapshot size and free disk space, and the hash of its settings.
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

/** Returns the health page at a path, or undefined if there is none. */
export function healthPage(
  path: string,
  view: Pick<
    AdminView,
    'isServing' | 'isWithdrawn' | 'mode' | 'lastProcessedZxid' | 'quorum' | 'certificate'
  >,
  pod: PodFacts | undefined,
): HealthPage | undefined {
  switch (path) {
    // The process is alive. That is true even without a quorum, because a restart wouldn't help.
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
        // Earlier versions ignore the subtrees of users.
        confinesUsers: pod.loginRevision && true,
        // The operator replaces a CA in steps, and waits until all members have loaded each.
        certificates: view.certificate('members')?.fingerprints,
        // The operator's DNS may work while a NetworkPolicy blocks that of the members.
        failedLookups: failedLookups(),
        ...pod.space(),
        ...pod.migration?.(),
      }
      return { status: 200, body: `${JSON.stringify(facts)}\n` }
    }
    default:
      return undefined
  }
}
