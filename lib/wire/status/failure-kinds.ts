/**
 * The stable codes that travel beside the sentences of failures (docs/reference/failure-kinds.md).
 * Decisions use these kinds, and sentences are only for people. A released kind keeps its name and
 * its meaning. `apache-sentences.ts` finds the kinds for members that send none.
 */

export interface Failure<Kind extends string> {
  readonly kind: Kind
  readonly text: string
}

/** Reads a kind. One that a later release has added counts as `other`. */
export function kindIn<Kind extends string>(
  kinds: readonly Kind[],
  value: unknown,
): Kind | 'other' | undefined {
  if (typeof value !== 'string' || value === '') return undefined
  return kinds.find(kind => kind === value) ?? 'other'
}

/** Why a connection to a member has failed. */
export const LINK_FAILURES = [
  /** Nothing listens on the port. */
  'refused',
  'timedOut',
  /** There is no route to the address. */
  'unreachable',
  /** DNS doesn't know the name. */
  'unresolved',
  'tls',
  'sasl',
  /** The other side has accepted the connection, and has then ended it. */
  'closed',
  /** The connection opens, but no answer arrives. */
  'silent',
  'wrongMember',
  'foreignProgram',
  'notListed',
  'other',
] as const
export type LinkFailure = (typeof LINK_FAILURES)[number]

/** Why a member that could be reached has been refused, or has refused this member. */
export type HandshakeFailure = Failure<'tls' | 'sasl'>

const LINK_FAILURES_BY_CODE: readonly (readonly [RegExp, LinkFailure])[] = [
  [/^ECONNREFUSED$/, 'refused'],
  [/^(ETIMEDOUT|ABORT_ERR)$/, 'timedOut'],
  [/^E(HOST|NET)(UNREACH|DOWN)$/, 'unreachable'],
  [/^(ENOTFOUND$|EAI_)/, 'unresolved'],
  [/^(ECONNRESET|ECONNABORTED|EPIPE)$/, 'closed'],
  [/^(EPROTO$|ERR_(SSL|TLS|OSSL)_|UNABLE_TO_|INVALID_(CA|PURPOSE)$)|CERT/, 'tls'],
]

/** Classifies an error of a socket, of a name lookup or of TLS by its `code`. */
export function linkFailureOfError(error: unknown): LinkFailure {
  const { code } = Object(error) as { readonly code?: unknown }
  return LINK_FAILURES_BY_CODE.find(([codes]) => codes.test(String(code)))?.[1] ?? 'other'
}

export const DISK_TROUBLES = [
  'lostFiles',
  'full',
  'nearlyFull',
  'hung',
  /** A leader's own disk is fine, but too many voters are out of space. */
  'votersFull',
  'other',
] as const
export type DiskTroubleKind = (typeof DISK_TROUBLES)[number]

export const MEMORY_SHORTAGES = [
  /** The znodes have reached their limit. */
  'tree',
  /** A session gets no new watches. */
  'watches',
  /** Many connections have lowered the limit of the tree. */
  'crowd',
  /** A client was refused or disconnected. */
  'client',
  'other',
] as const
export type MemoryShortage = (typeof MEMORY_SHORTAGES)[number]

/** Why a member won't join with the data on its disk. */
export const STAY_OUT_KINDS = [
  'staysOut',
  'historiesConflict',
  'dataLost',
  'idInUse',
  'other',
] as const
export type StayOutKind = (typeof STAY_OUT_KINDS)[number]

/** Why other members can't connect to a member, whether or not it serves. */
export const ADDRESS_TROUBLES = [
  /** It listens on a loopback address, and the others are on other machines. */
  'loopback',
  /** It can't listen on its own election port or quorum port. */
  'ownPort',
  'other',
] as const
export type AddressTroubleKind = (typeof ADDRESS_TROUBLES)[number]

/** Why a member that wants to join cannot. */
export const JOIN_TROUBLES = [
  'loopback',
  'ownPort',
  'unresolved',
  'tls',
  'sasl',
  'wrongMember',
  'foreignProgram',
  /** The leader's transactions or znodes are larger than its `jute.maxbuffer`. */
  'tooLarge',
  'electionPort',
  'quorumPort',
  /** Its connection to the leader opens, but ends during the synchronisation. */
  'syncEnds',
  /** Its connection to the leader opens, but nothing arrives. */
  'syncSilent',
  /** Its connection to the leader stalls during the synchronisation. */
  'syncStalls',
  /** Its connections work, but each attempt ends for a reason of the protocol. */
  'attemptsEnd',
  'other',
] as const
export type JoinTroubleKind = (typeof JOIN_TROUBLES)[number]
