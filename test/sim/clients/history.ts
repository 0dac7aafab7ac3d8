/** What clients asked and saw. Properties are checked against this, and never against a reply's sender. */
import type { PeerId } from '../../../lib/wire/ids.ts'
import type { Stat } from '../../../lib/wire/records/data.ts'

export type Kind =
  | 'set'
  | 'read'
  | 'children'
  | 'create'
  | 'createEphemeral'
  | 'delete'
  | 'multi'
  | 'sync'

/** An obstacle to a write, which every state of the ensemble has. */
export type Obstacle =
  | 'the znode is missing'
  | 'no znode has this version'
  | 'the znode has children'
  | 'the znode exists'

export interface Question {
  readonly client: number
  readonly session: bigint
  /** Grows with each question of the client. */
  readonly order: number
  readonly kind: Kind
  /** As asked; of a sequential znode without its number. */
  readonly path: string
  /** Written value. No value is written twice. */
  readonly value?: string | undefined
  /** The version that the znode must have. */
  readonly expected?: number | undefined
  /** Why it cannot succeed. */
  readonly mustFail?: Obstacle | undefined
  /** The client has the rights of an administrator. */
  readonly isSuper: boolean
  /** The read follows a `sync` on the same connection, for which a quorum was asked. */
  readonly isSynced?: boolean | undefined
  /** The newest write that any client knew to be acknowledged at the time of the question. */
  readonly known: bigint
  readonly askedAtMs: number
  /** The member that was asked, if it was the leader. */
  readonly leader: PeerId | undefined
}

export interface Answer extends Question {
  /** Undefined: the connection was lost, and the outcome is unknown. */
  readonly error: number | undefined
  /** The zxid of the transaction for a write, of the member's tree for a read. */
  readonly zxid: bigint
  /** The path of a sequential znode, with its number. */
  readonly madePath?: string | undefined
  /** Read value. */
  readonly data?: string | undefined
  readonly stat?: Stat | undefined
  /**
   * The zxid of the reply that set the client's watch on this znode, if no event has arrived since
   * then.
   */
  readonly watchedSince?: bigint | undefined
}

/** What the body of a reply says. */
export type Reply = Pick<Answer, 'error' | 'data' | 'stat' | 'madePath'>

/** Names each field, so that all answers have one shape: twenty properties read each of them. */
export function answerTo(
  question: Question,
  reply: Reply,
  zxid: bigint,
  isSuper: boolean,
  watchedSince: bigint | undefined,
): Required<Answer> {
  return {
    client: question.client,
    session: question.session,
    order: question.order,
    kind: question.kind,
    path: question.path,
    value: question.value,
    expected: question.expected,
    mustFail: question.mustFail,
    isSynced: question.isSynced,
    known: question.known,
    askedAtMs: question.askedAtMs,
    leader: question.leader,
    error: reply.error,
    data: reply.data,
    stat: reply.stat,
    madePath: reply.madePath,
    zxid,
    isSuper,
    watchedSince,
  }
}

export function isWrite({ kind }: Question): boolean {
  return kind !== 'read' && kind !== 'children' && kind !== 'sync'
}

export interface Witness {
  onAnswer(answer: Answer): void
  /**
   * A session is over. `isClosed`: a member confirmed that the client has closed it. Otherwise a
   * member did not know it any more.
   */
  onSessionEnd(session: bigint, isClosed: boolean): void
}
