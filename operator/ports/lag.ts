/** Compares how up to date members are. */
import { counterOf } from '../../lib/wire/ids.ts'
import type { MemberAnswer } from './ensemble-api.ts'

/**
 * Whether a member lacks transactions that the leader had. Query the member after the leader, so
 * that writes between the two queries don't make the member seem behind.
 *
 * The result is false until the leader's epoch has a write, because followers don't report a new
 * epoch before that.
 */
export function isBehind({ zxid }: MemberAnswer, leader: MemberAnswer): boolean {
  return counterOf(leader.zxid) > 0 && zxid < leader.zxid
}
