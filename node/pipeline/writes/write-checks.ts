import type { Log } from '../../../lib/base/ports.ts'
import type { Membership } from '../../../lib/wire/config-string.ts'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import type { PeerId, SessionId } from '../../../lib/wire/ids.ts'
import { Reader } from '../../../lib/wire/reader.ts'
import type { Acl, Id } from '../../../lib/wire/records/data.ts'
import { mayAccess } from '../../auth/acl.ts'
import { AclFixer } from '../../auth/acl-fixer.ts'
import type { AuthSchemes } from '../../auth/schemes.ts'
import type { Config } from '../../config/config.ts'
import {
  LOCAL_OWNER,
  type Session,
  type SessionTracker,
  UNKNOWN_OWNER,
} from '../../sessions/tracker.ts'
import type { DataTree } from '../../tree/data-tree.ts'
import { TreeGrowth } from '../memory/tree-growth.ts'
import type { TreeLimit } from '../memory/tree-limit.ts'
import type { NamespaceTraffic } from '../observe/namespace-traffic.ts'
import { PendingChanges } from './pending-changes.ts'

/** What a leader knows of its ensemble. */
export interface EnsembleState {
  readonly committed: Membership
  readonly lastSeen: Membership
  /** Members that are synchronised with the leader, itself included. */
  readonly synced: ReadonlySet<PeerId>
}

/** The client or member that asks for a write. */
export interface Requester {
  readonly sessionId: SessionId
  /** The session, if the caller already knows it, which saves a lookup. */
  readonly session?: Session | undefined
  readonly ids: readonly Id[]
  /** True if the member itself makes the request, so that no session is checked. */
  readonly isInternal: boolean
  /**
   * The link of the learner that forwarded the request, or LOCAL_OWNER for a client of this member
   * (sessions/tracker.ts).
   */
  readonly owner: number
}

/** The limits of the member and of its sessions that can refuse a write. */
interface WriteLimits {
  readonly tree: TreeLimit
  readonly sessions: { ephemeralRefusal(checks: WriteChecks, session: SessionId): ErrorCode }
}

/** Holds the state and the rules that all write operations use to check their requests. */
export class WriteChecks {
  readonly changes: PendingChanges
  readonly growth: TreeGrowth
  readonly tree: DataTree
  readonly schemes: AuthSchemes
  readonly acls: AclFixer
  readonly tracker: SessionTracker
  readonly config: Config
  /**
   * The reader for the records of write requests. The bytes that it reads are never overwritten, so
   * it can return views of them instead of copies.
   */
  readonly reader: Reader
  /**
   * The error for an unknown session. A standalone server says that it is unknown, and an ensemble
   * that it has expired.
   */
  readonly #unknownSession: ErrorCode
  readonly #traffic: NamespaceTraffic
  readonly #limits: WriteLimits
  /** Returns what the leader knows about its ensemble, or undefined on a standalone server. */
  readonly ensembleState: () => EnsembleState | undefined

  constructor(
    tree: DataTree,
    schemes: AuthSchemes,
    tracker: SessionTracker,
    config: Config,
    traffic: NamespaceTraffic,
    limits: WriteLimits,
    ensembleState: () => EnsembleState | undefined,
    log: Log,
  ) {
    this.ensembleState = ensembleState
    this.changes = new PendingChanges(tree)
    this.growth = new TreeGrowth(tree, this.changes, limits.tree)
    this.tree = tree
    this.schemes = schemes
    this.acls = new AclFixer(schemes, config.limits.maxBufferBytes, log)
    this.tracker = tracker
    this.config = config
    this.reader = new Reader(undefined, config.limits.maxFieldBytes, true)
    this.#traffic = traffic
    this.#limits = limits
    this.#unknownSession =
      config.quorum === undefined ? ErrorCode.unknownSession : ErrorCode.sessionExpired
  }

  /**
   * Checks whether the session may still make requests, and returns `ok` or an error code.
   *
   * A session that this member doesn't know may be accepted, because it could be a learner's local
   * session. Set `mustBeGlobal` if the request creates an ephemeral znode. Local sessions can't own
   * ephemeral znodes, so an unknown session must then have ended, and is refused.
   */
  checkSession(requester: Requester, mustBeGlobal: boolean = false): ErrorCode {
    if (requester.isInternal) return ErrorCode.ok
    const session = requester.session ?? this.tracker.get(requester.sessionId)
    if (session === undefined || session.isGone) {
      return mustBeGlobal ? this.#unknownSession : this.#notFound(requester)
    }
    if (session.isClosing) return ErrorCode.sessionExpired
    if (session.owner === UNKNOWN_OWNER) session.owner = requester.owner
    return session.owner === requester.owner ? ErrorCode.ok : ErrorCode.sessionMoved
  }

  /**
   * Returns the error code for a request from a session that this member doesn't know. If a learner
   * forwarded the request, the session may be one of that learner's local sessions. In that case
   * the code is `ok`.
   */
  #notFound({ sessionId, owner }: Requester): ErrorCode {
    const { quorum, sessions } = this.config
    const drawnBy = Number(BigInt.asUintN(8, sessionId >> 56n))
    const isLocalElsewhere =
      sessions.localEnabled && owner !== LOCAL_OWNER && drawnBy !== quorum?.serverId
    return isLocalElsewhere ? ErrorCode.ok : this.#unknownSession
  }

  may(requester: Requester, acl: readonly Acl[], perm: number): boolean {
    return mayAccess(this.schemes, acl, perm, requester.ids)
  }

  /** Whether the session may create one more ephemeral znode. */
  checkEphemerals({ sessionId }: Requester): ErrorCode {
    return this.#limits.sessions.ephemeralRefusal(this, sessionId)
  }

  /**
   * Checks whether a write would exceed a quota, counting the writes before it that are pending.
   * Only a hard limit causes the write to be refused.
   */
  checkQuota(path: string, countDifference: number, bytesDifference: number): ErrorCode {
    const { quotas } = this.tree
    const subject = quotas.subjectOf(path)
    if (subject === undefined) return ErrorCode.ok
    const pending = this.changes.usage.of(subject)
    const excess = quotas.excess(subject, countDifference, bytesDifference, pending, malformed =>
      this.#traffic.quotaMalformed(malformed),
    )
    if (excess === undefined) return ErrorCode.ok
    const isRefused = excess.hard && this.config.limits.enforceQuota
    this.#traffic.quotaExceeded(excess, isRefused)
    return isRefused ? ErrorCode.quotaExceeded : ErrorCode.ok
  }
}
