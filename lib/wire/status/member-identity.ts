/** The line of the four-letter word `admp` in which a member says who it is and whom it counts. */
import type { PeerId } from '../ids.ts'
import { readMemberList, type VoterList, voterListFields } from '../voter-list.ts'
import { srvrField } from './srvr.ts'

const FIELD = 'Member'

export interface MemberIdentity {
  readonly id: PeerId
  readonly list: VoterList
}

export function identityLine({ id, list }: MemberIdentity): string {
  return `${FIELD}: ${JSON.stringify({ id, ...voterListFields(list) })}\n`
}

/** Returns undefined for a standalone server, and for Apache's. */
export function readIdentity(answer: string): MemberIdentity | undefined {
  try {
    const found = readMemberList(JSON.parse(srvrField(answer, FIELD) ?? 'null'))
    return found && { id: found[0], list: found[1] }
  } catch {
    return undefined
  }
}
