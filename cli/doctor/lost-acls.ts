/** What `zk doctor` says about znodes that have lost their ACL. */

import type { Finding } from '../../lib/verdicts/findings/finding.ts'
import {
  isLostAcl,
  LOST_ACL_PATHS_MAX,
  LOST_ACL_REMEDY,
  type LostAcls,
  lostAclsText,
  lostZnodesText,
} from '../../lib/wire/lost-acl.ts'
import type { SurveyedZnode } from '../subtree-survey.ts'

/**
 * Checks the field `lost_acls` in a member's answer to the AdminServer command `outlook`. It has
 * the paths only after a login.
 */
export function checkReportedAcls(reported: unknown, member: string): Finding | undefined {
  const { count = 0, paths } = (reported ?? {}) as Partial<LostAcls>
  if (count === 0 || !Array.isArray(paths)) return undefined
  const znodes = lostZnodesText({ count, paths: paths.map(String) })
  return finding(`On ${member}, the ACL of ${znodes} is lost, so only the super user has access.`)
}

/**
 * Finds znodes that have lost their ACL, by looking at each znode as `zk doctor` reads the tree.
 * This check also works with Apache ZooKeeper and with earlier zkcluster releases.
 */
export class LostAclCheck {
  readonly #lost = { count: 0, paths: [] as string[] }
  #hasEmptyList = false

  znode({ acl, path }: Pick<SurveyedZnode, 'acl' | 'path'>): void {
    if (!isLostAcl(acl)) return
    this.#hasEmptyList ||= acl.length === 0
    if (this.#lost.count++ < LOST_ACL_PATHS_MAX) this.#lost.paths.push(path)
  }

  findings(): readonly Finding[] {
    if (this.#lost.count === 0) return []
    if (!this.#hasEmptyList) return [finding(lostAclsText(this.#lost))]
    return [
      finding(
        `The ACL of ${lostZnodesText(this.#lost)} is lost, and this server gives every client full access. ` +
          'With zkcluster, only the super user has access, so repair this before you switch.',
      ),
    ]
  }
}

function finding(text: string): Finding {
  return { level: 'problem', check: 'lost-acl', text, remedy: LOST_ACL_REMEDY }
}
