/**
 * The fields of AdminServer answers that node/admin writes and `admin-answers.ts` reads. Both sides
 * use these types, so renaming a field on only one side is a compile error.
 */

import type { PeerId } from '../ids.ts'
import type {
  AddressTroubleKind,
  DiskTroubleKind,
  JoinTroubleKind,
  MemoryShortage,
  StayOutKind,
} from './failure-kinds.ts'
import type { RefusalSeriesFields } from './refusals.ts'
import type { CrashFields, RoleLossFields } from './setbacks.ts'

/** The fields of `zabstate`. A member that does not serve omits its id and its last zxid. */
export type ZabStateFields = {
  readonly voting: boolean
  readonly zabstate: string
  readonly myid?: PeerId
  readonly is_leader?: boolean
  readonly quorum_address?: AddressFields
  readonly election_address?: AddressFields
  readonly client_address?: string
  readonly last_zxid?: string
  readonly zab_epoch?: number
  readonly zab_counter?: number
  readonly appointed?: true
  /** The member leads, but accepts no clients because of `leaderServes=no`. */
  readonly only_leads?: true
  readonly refusal?: string
  readonly refusal_kind?: StayOutKind
  /** `refusal` without its advice about `zk recover`, which doesn't apply on Kubernetes. */
  readonly refusal_cause?: string
}

/** An address in the format of Apache's MultipleAddresses. */
export type AddressFields = Readonly<
  Record<string, boolean | string | null | readonly (string | number)[]>
>

/**
 * The extra fields that zkcluster includes in the `zabstate` response while the member has a
 * problem.
 */
export type ProblemFields = {
  split?: string
  /** `split` without its advice, like `refusal_cause`. */
  split_cause?: string
  decision?: string
  set_aside?: readonly string[]
  disk_trouble?: string
  disk_trouble_kind?: DiskTroubleKind
  lost_files?: string
  memory_trouble?: string
  memory_trouble_kinds?: readonly MemoryShortage[]
  join_trouble?: string
  join_trouble_kind?: JoinTroubleKind
  address_trouble?: string
  address_trouble_kind?: AddressTroubleKind
  connection_trouble?: string
  load_trouble?: string
  slow_flush_ms?: number
  lossy_links?: readonly PeerId[]
  refusals?: readonly RefusalSeriesFields[]
  /** Set if the refusals lack their addresses, or `memory_trouble` its cause, for want of a login. */
  needs_login?: true
  crashes?: readonly CrashFields[]
  role_losses?: readonly RoleLossFields[]
}

/** The fields in the answer to the AdminServer's command `disks`. */
export type DisksFields = {
  readonly myid: PeerId
  readonly is_serving: boolean
  readonly is_leader: boolean
  readonly is_conflict: boolean
  readonly refusal: string | null
  readonly split: string | null
  readonly is_chosen: boolean
  readonly is_tree_wrong: boolean
  readonly why_no_recovery: string | null
  readonly token: string
  readonly set_aside: readonly string[]
  readonly voters: readonly PeerId[]
  readonly epoch_recovered: number
  readonly disks: readonly DiskFields[]
}

export type DiskFields = {
  readonly member: PeerId
  readonly znodes: number
  readonly zxid: string
  readonly last_write: string | null
  readonly ensemble_id: string
  readonly report: string
}

/** An entry in the answer to the command `observers`, without the entry's traffic counters. */
export type ObserverFields = {
  readonly sid: PeerId
  readonly remote_socket_address: string
}
