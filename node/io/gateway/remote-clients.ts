/** Fetches the sessions and watches of the other members from their AdminServers. */
import type { AdminServer } from '../../../lib/base/admin-server.ts'
import type { Clock } from '../../../lib/base/ports.ts'
import type { SessionId } from '../../../lib/wire/ids.ts'
import { type MissingMember, NO_ADMIN_SERVER, WATCH_KINDS } from '../../../lib/wire/status/live.ts'
import { NEEDS_LOGIN, UNKNOWN_USER } from '../../../lib/wire/status/top.ts'
import type { KindOfWatch } from '../../admin/view.ts'

export interface RemoteSession {
  readonly sessionId: SessionId
  readonly address: string
  readonly user?: string
  readonly timeoutMs: number | null
}

export interface RemoteWatches {
  readonly bySession: ReadonlyMap<SessionId, readonly KindOfWatch[]>
  /** False if the member runs Apache, which doesn't list child watches. */
  readonly hasChildWatches: boolean
}

/**
 * The clients of one member. If the member hasn't sent one of the lists, that field holds the
 * reason instead.
 */
export interface MemberClientLists {
  readonly member: number
  readonly sessions: readonly RemoteSession[] | MissingMember
  readonly watches: RemoteWatches | MissingMember
}

/** A member's AdminServer, and the login to send there. */
export interface CommandRoute {
  readonly admin: AdminServer
  readonly auth: string | undefined
}

/** A member has no route if its AdminServer is known not to answer. */
export type CommandRoutes = ReadonlyMap<number, CommandRoute | undefined>

const ANSWER_MS = 3000
/**
 * How long a member's answer is cached. All open pages use the cached answer, so typing in a filter
 * doesn't query the members again for each keystroke.
 */
const FRESH_MS = 2000

export class RemoteClients {
  readonly #clock: Clock
  #asked: Promise<readonly MemberClientLists[]> | undefined = undefined
  #answeredAtMs = Number.POSITIVE_INFINITY

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Asks the members for their clients. It never rejects. */
  ask(routes: CommandRoutes): Promise<readonly MemberClientLists[]> {
    if (this.#asked === undefined || this.#clock.monotonicMs() - this.#answeredAtMs > FRESH_MS) {
      this.#answeredAtMs = Number.POSITIVE_INFINITY
      const all = Promise.all([...routes].map(([member, route]) => clientsOf(member, route)))
      this.#asked = all.finally(() => (this.#answeredAtMs = this.#clock.monotonicMs()))
    }
    return this.#asked
  }

  forget(): void {
    this.#asked = undefined
  }
}

type Json = Readonly<Record<string, unknown>>

async function clientsOf(
  member: number,
  route: CommandRoute | undefined,
): Promise<MemberClientLists> {
  const ask = async <T>(command: string, read: (answer: Json) => T): Promise<T | MissingMember> => {
    if (route === undefined) return { member, reason: NO_ADMIN_SERVER }
    try {
      const { text } = await route.admin.send(command, ANSWER_MS, { auth: route.auth })
      // Turn session ids into strings before parsing. They have 64 bits, so JSON.parse would round
      // them.
      const answer = JSON.parse(text.replaceAll(/("session_id" ?: ?)(-?\d+)/g, '$1"$2"')) as Json
      if (answer['needs_login'] === true) return { member, reason: NEEDS_LOGIN }
      if (typeof answer['error'] === 'string') return { member, reason: 'it serves no clients' }
      return read(answer)
    } catch {
      return {
        member,
        reason: `its answer to ${command.split('?')[0]} is late, or longer than 4 MiB`,
      }
    }
  }
  const [sessions, watches] = await Promise.all([
    ask('connections?users=true', sessionsOf),
    ask('watches?kinds=true&children=true', watchesOf),
  ])
  return { member, sessions, watches }
}

function sessionsOf(answer: Json): readonly RemoteSession[] {
  const connections = [answer['connections'], answer['secure_connections']].flat() as Json[]
  return connections
    .map(({ session_id: id, remote_socket_address: address, session_timeout: timeout, user }) => ({
      sessionId: sessionIdOf(String(id)),
      address: String(address),
      ...(user !== '' && { user: typeof user === 'string' ? user : UNKNOWN_USER }),
      timeoutMs: typeof timeout === 'number' ? timeout : null,
    }))
    .filter(({ sessionId }) => sessionId !== 0n)
}

function watchesOf(answer: Json): RemoteWatches {
  const bySession = new Map<SessionId, readonly KindOfWatch[]>()
  const add = (id: unknown, watches: readonly KindOfWatch[]): void => {
    const session = sessionIdOf(String(id))
    bySession.set(session, bySession.get(session)?.concat(watches) ?? watches)
  }
  const { sessions, session_id_to_watched_parents: parents } = answer
  for (const { session_id: id, watches } of (sessions ?? []) as Json[]) {
    const pairs = watches as (readonly unknown[])[]
    add(
      id,
      pairs.map(([path, kind]) => [
        String(path),
        WATCH_KINDS.find(each => each === kind) ?? 'dataOrPersistent',
      ]),
    )
  }
  // Apache and zkcluster 0.8 ignore the parameter `kinds`.
  for (const [lists, kind] of [
    [answer['session_id_to_watched_paths'], 'dataOrPersistent'],
    [parents, 'childrenOrPersistent'],
  ] as const) {
    for (const [id, paths] of Object.entries((lists ?? {}) as Record<string, unknown[]>)) {
      add(
        id,
        paths.map(path => [String(path), kind]),
      )
    }
  }
  return { bySession, hasChildWatches: (sessions ?? parents) !== undefined }
}

function sessionIdOf(decimal: string): SessionId {
  return BigInt.asIntN(64, BigInt(decimal)) as SessionId
}
