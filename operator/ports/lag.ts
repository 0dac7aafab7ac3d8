/** Compares how up to date members are. */
import { counterOf } from '../../lib/wire/ids.ts'
import type { MemberAnswer } from './ensemble-api.ts'

/**
 * Whether a member lacks transactions that the leader had. The caller must query the leader first,
 * so that writes between the two queries don't make the member seem behind.
 *
 * Returns false until there has been a write in the leader's epoch, because followers don't report
 * a new epoch before its first write.
 */
export function isBehind({ zxid }: MemberAnswer, leader: MemberAnswer): boolean {
  return counterOf(leader.zxid) > 0 && zxid < leader.zxid
}
