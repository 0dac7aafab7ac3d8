/** What a member says about itself. `zk`, the dashboard and the operator all start from this. */

import type { PeerId } from '../ids.ts'
import { asNumber, asText, type Raw } from '../untyped.ts'
import type { AdminAnswer } from './admin-answers.ts'
import type { ProblemFields, ZabStateFields } from './admin-fields.ts'
import { parseMode, type SrvrMode } from './srvr.ts'
import { readTroubles, type Troubles } from './troubles.ts'

export interface MemberReport {
  readonly id: PeerId | undefined
  /** Undefined while the member serves no clients. */
  readonly mode: SrvrMode | undefined
  /** True if the member leads, but accepts no clients because of `leaderServes=no`. */
  readonly onlyLeads: boolean
  /** True if the member is in the broadcast phase. A standalone server has no phases. */
  readonly isBroadcasting: boolean
  readonly isVoting: boolean
  /** The last zxid as `0x…` text. */
  readonly zxid: string | undefined
  readonly epoch: number | undefined
  readonly connections: number | undefined
  /** The reason why the member isn't joining the ensemble. */
  readonly refusal: string | undefined
  /** `refusal` without its advice about `zk recover`. */
  readonly refusalCause: string | undefined
  /** Set if `zk recover` has chosen this member's data, and the member still waits for a quorum. */
  readonly decision: string | undefined
  /** `troubles.split` without its advice, and without a full stop. */
  readonly splitCause: string | undefined
  readonly troubles: Troubles
  /** The answers to `zabstate` and `monitor`, for what only one program needs. */
  readonly state: AdminAnswer
  readonly metrics: AdminAnswer
}

/** `ask` runs a command of the member's AdminServer. Returns undefined if an answer is missing. */
export async function collectMemberReport(
  ask: (command: 'zabstate' | 'monitor') => Promise<AdminAnswer | undefined>,
): Promise<MemberReport | undefined> {
  const [zabState, monitor] = await Promise.all([ask('zabstate'), ask('monitor')])
  return zabState && monitor && readMemberReport(zabState, monitor)
}

export function readMemberReport(
  state: Raw<ZabStateFields & ProblemFields & { slow?: unknown }>,
  metrics: AdminAnswer = {},
): MemberReport {
  const refusal = asText(state.refusal)
  const split = asText(state.split)
  return {
    id: asNumber(state.myid),
    mode: parseMode(metrics['server_state']),
    onlyLeads: state.only_leads === true,
    isBroadcasting: state.zabstate === 'broadcast' && state.error === null,
    isVoting: state.voting === true,
    zxid: asText(state.last_zxid),
    epoch: asNumber(state.zab_epoch),
    connections: asNumber(metrics['num_alive_connections']),
    refusal,
    refusalCause: refusal && (asText(state.refusal_cause) ?? refusal),
    decision: asText(state.decision),
    splitCause: split && (asText(state.split_cause)?.replace(/\.$/, '') ?? split),
    troubles: readTroubles(state),
    state,
    metrics,
  }
}
