/**
 * Compares the servers with each other. `zk` finds the members through the list of one server, but
 * the others may use other lists, or may not even belong to the same ensemble.
 */
import { parseAddresses } from '../../../client/addresses.ts'
import type { ConnectOptions } from '../../../client/io/index.ts'
import { omitUndefined } from '../../../lib/base/omit-undefined.ts'
import type { NamedEnsemble } from '../../../lib/verdicts/findings/comparison.ts'
import { listsInUse } from '../../../lib/verdicts/lists.ts'
import {
  type Membership,
  printHostPort,
  tryParseMembership,
} from '../../../lib/wire/config-string.ts'
import type { PeerId } from '../../../lib/wire/ids.ts'
import { type AdminAnswer, asText } from '../../../lib/wire/status/admin-answers.ts'
import { EXAMINATION_MS, readSelfChecks } from '../../../lib/wire/status/self-check.ts'
import { srvrMode } from '../../../lib/wire/status/srvr.ts'
import { readVoterLists, voterListOf } from '../../../lib/wire/voter-list.ts'
import {
  type EnsembleStatus,
  judgeEnsembleStatus,
  listsIn,
  type MemberReplies,
  type StatusContext,
  stateFromReplies,
} from '../../status/status.ts'
import type { MemberAddress } from './member-address.ts'
import { isSameEnsemble } from './same-ensemble.ts'

/** What a server has said in a session. */
export interface SessionAnswer {
  readonly server: string
  readonly id: PeerId | undefined
  readonly membership: Membership
}

/** The members, as the list of one server or of a zoo.cfg has them. */
export interface Listing {
  readonly answers: readonly MemberReplies[]
  readonly context?: StatusContext
  /** The servers of the connect string. */
  readonly named?: readonly MemberReplies[]
  /** The server whose list this is. */
  readonly source?: SessionAnswer
  /** True if an attempt to open a session has failed, or would use up a scarce connection. */
  readonly hasNoSessions?: boolean
  readonly sessionFailure?: string
}

/** The ways to ask a server, with the user's settings. */
export interface Questions {
  readonly options: ConnectOptions
  /** `index` is the member's place in the table, which decides its `--admin-port`. */
  readonly ask: (member: MemberAddress, index: number) => Promise<MemberReplies>
  readonly askInSession: (server: string) => Promise<SessionAnswer>
  /** `host` is that of the server whose list this is. */
  readonly locate: (membership: Membership, host: string) => Promise<readonly MemberAddress[]>
}

export async function comparedStatus(
  listing: Listing,
  questions: Questions,
): Promise<EnsembleStatus> {
  return await new Comparison(listing, questions).status()
}

class Comparison {
  readonly #listing: Listing
  readonly #questions: Questions
  readonly #sessions = new Map<string, Promise<SessionAnswer | undefined>>()
  #rows: readonly MemberReplies[]

  constructor(listing: Listing, questions: Questions) {
    this.#listing = listing
    this.#questions = questions
    this.#rows = listing.answers
    if (listing.source) this.#sessions.set(listing.source.server, Promise.resolve(listing.source))
  }

  async status(): Promise<EnsembleStatus> {
    this.#rows = await Promise.all(this.#rows.map(row => this.#identified(row)))
    if (this.#isListed) {
      await this.#addVotersOfOtherLists()
      await this.#findMovedMembers()
    }
    const listed = this.#judge()
    if (listed.split !== undefined) return listed
    const { named = [] } = this.#listing
    const strangers = named.filter(each => !this.#isPlaced(each))
    const { groups, undecided } = await this.#groupByEnsemble(strangers.filter(serves))
    if (groups.length > 1) return separateStatus(named, groups)
    const others = groups[0]?.filter(each => strangers.includes(each)) ?? []
    await this.#place(others)
    const unserving = this.#isListed ? strangers.filter(each => !serves(each)) : []
    const uncompared = [...undecided, ...unserving.filter(each => !this.#mayBeRow(each))]
    const serversIf = (answers: boolean): readonly string[] | undefined => {
      const found = uncompared.filter(({ srvr }) => (srvr !== '') === answers)
      return found.length === 0 ? undefined : found.map(({ server }) => server)
    }
    return {
      ...this.#judge(),
      ...omitUndefined({ uncompared: serversIf(true), strays: serversIf(false) }),
    }
  }

  /** False if the rows are only the servers that the user has named. */
  get #isListed(): boolean {
    return this.#rows.every(({ id }) => id !== undefined)
  }

  #isPlaced({ server }: MemberReplies): boolean {
    return this.#rows.some(row => row.id !== undefined && row.server === server)
  }

  /** The leader's list decides who votes, whichever server has listed the members. */
  #judge(): EnsembleStatus {
    const leader = this.#rows.find(({ srvr }) => srvrMode(srvr) === 'leader')
    const differ = this.#isListed && listsInUse(listsIn(this.#rows)).length > 1
    const rule = differ ? leader?.identity?.list.rule : undefined
    const ofLeader = rule && { voterIds: rule.voters, hasGroups: rule.isHierarchical }
    return judgeEnsembleStatus(this.#rows, { ...this.#listing.context, ...ofLeader })
  }

  #inSession(row: MemberReplies): Promise<SessionAnswer | undefined> {
    const { server } = row
    if (!this.#sessions.has(server) && this.#listing.hasNoSessions !== true && serves(row)) {
      this.#sessions.set(
        server,
        this.#questions.askInSession(server).catch(() => undefined),
      )
    }
    return this.#sessions.get(server) ?? Promise.resolve(undefined)
  }

  /** Apache's servers tell their id and their list only in a session. */
  async #identified(row: MemberReplies): Promise<MemberReplies> {
    if (row.identity !== undefined || srvrMode(row.srvr) === 'standalone') return row
    const { id, membership } = (await this.#inSession(row)) ?? {}
    if (id === undefined || !membership?.members.length) return row
    return { ...row, identity: { id, list: voterListOf(membership) } }
  }

  async #addVotersOfOtherLists(): Promise<void> {
    for (const { rule, members } of listsInUse(listsIn(this.#rows))) {
      const missing = rule.voters.filter(id => !this.#rows.some(row => row.id === id))
      const users = this.#rows.filter(({ id }) => members.some(each => each === id))
      const user = users.find(serves) ?? users[0]
      if (missing.length === 0 || user === undefined) continue
      const membership = (await this.#inSession(user))?.membership ?? inUse(await askStops(user))
      const located = membership ? await this.#questions.locate(membership, hostOf(user)) : []
      // A voter that only followers count isn't needed to say whether there is a quorum.
      const isNeeded = users.some(({ srvr }) => srvrMode(srvr) === 'leader')
      const added = located
        .filter(({ id }) => missing.some(each => each === id))
        .filter(({ isUnlocated }) => isNeeded || isUnlocated !== true)
        .map((member, i) => this.#questions.ask(member, this.#rows.length + i))
        .map(async row => await this.#identified(await row))
      this.#rows = [...this.#rows, ...(await Promise.all(added))]
    }
  }

  /**
   * Without reconfig, a member that has moved is connected to the others, although their lists
   * still have its old address. Their zoo.cfg may have the new one. The address in the member's own
   * vote isn't used, because any machine can send a vote, and `zk` would send its password there.
   */
  async #findMovedMembers(): Promise<void> {
    const silent = this.#rows.filter(({ srvr }) => srvr === '')
    const witnesses = this.#rows.filter(row => serves(row) && row.identity?.list.isStatic === true)
    if (silent.length === 0) return
    const heard = (await Promise.all(witnesses.map(row => askStops(row)))).map(readVoterLists)
    const moved = silent.filter(({ id = -1 }) => heard.some(lists => lists.has(id)))
    if (moved.length === 0) return
    const located = await Promise.all(witnesses.map(row => this.#addressesKnownTo(row)))
    const places = new Map(
      located.flat().map(each => [`${each.id} ${printHostPort(each.place)}`, each]),
    )
    const search = async (row: MemberReplies, i: number): Promise<MemberReplies> => {
      const others = [...places.values()].filter(
        ({ id, place }) =>
          moved.includes(row) && id === row.id && printHostPort(place) !== row.server,
      )
      const found = await Promise.all(others.map(member => this.#questions.ask(member, i)))
      return found.find(({ identity }) => identity?.id === row.id) ?? row
    }
    this.#rows = await Promise.all(this.#rows.map(search))
  }

  async #addressesKnownTo(row: MemberReplies): Promise<readonly MemberAddress[]> {
    const cached = await askStops(row)
    // The periodic self-check may be older than the edit of zoo.cfg.
    const nextIn = (answer: AdminAnswer | undefined): Membership | undefined =>
      readSelfChecks(answer).find(({ id }) => id === row.id)?.nextMembership
    const next = nextIn(cached) ?? nextIn(await askStops(row, 'fresh'))
    const known = [inUse(cached), next].filter(each => each !== undefined)
    return (await Promise.all(known.map(each => this.#questions.locate(each, hostOf(row))))).flat()
  }

  /** The first group is that of the members in the table. */
  async #groupByEnsemble(strangers: readonly MemberReplies[]): Promise<{
    readonly groups: readonly (readonly MemberReplies[])[]
    readonly undecided: readonly MemberReplies[]
  }> {
    const { named = [], source, hasNoSessions } = this.#listing
    const placed = named.filter(each => this.#isPlaced(each) && serves(each))
    const first = named.find(({ server }) => server === source?.server) ?? placed[0] ?? strangers[0]
    if (first === undefined) return { groups: [], undecided: [] }
    const groups = [[...new Set([first, ...placed])]]
    const undecided: MemberReplies[] = []
    for (const stranger of strangers.filter(each => each !== first)) {
      const needsSession = [first, stranger].every(({ srvr }) => srvrMode(srvr) !== 'standalone')
      const answers = await Promise.all(
        groups.map(async ([other]) =>
          hasNoSessions === true && needsSession
            ? undefined
            : await isSameEnsemble(other!, stranger, this.#questions.options),
        ),
      )
      if (answers.includes(true)) groups[answers.indexOf(true)]!.push(stranger)
      else if (answers.includes(undefined)) undecided.push(stranger)
      else groups.push([stranger])
    }
    return { groups, undecided }
  }

  /** Takes in the named servers that belong to the ensemble, but aren't at a listed address. */
  async #place(servers: readonly MemberReplies[]): Promise<void> {
    if (!this.#isListed) {
      // One standalone server may be named by several addresses.
      const again = servers.slice(1).filter(({ srvr }) => srvrMode(srvr) === 'standalone')
      this.#rows = this.#rows.filter(row => !again.some(({ server }) => server === row.server))
      return
    }
    for (const server of await Promise.all(servers.map(each => this.#identified(each)))) {
      const { id, list } = server.identity ?? {}
      if (id === undefined) continue
      const row = this.#rows.find(each => each.id === id)
      if (row?.srvr === '') {
        this.#rows = this.#rows.with(this.#rows.indexOf(row), {
          ...server,
          id,
          isVoter: row.isVoter,
        })
      } else if (row === undefined && list?.rule.voters.includes(id) === true) {
        this.#rows = [...this.#rows, { ...server, id, isVoter: false }]
      }
    }
  }

  /** Whether a named server that doesn't serve looks like another address of a listed member. */
  #mayBeRow(server: MemberReplies): boolean {
    const { identity, srvr } = server
    return this.#rows.some(
      row =>
        !serves(row) && (row.srvr === '') === (srvr === '') && (identity?.id ?? row.id) === row.id,
    )
  }
}

function serves(replies: MemberReplies): boolean {
  return stateFromReplies(replies) === 'serving'
}

function hostOf({ server }: MemberReplies): string {
  return parseAddresses(server).servers[0]!.host
}

async function askStops(row: MemberReplies, age?: 'fresh'): Promise<AdminAnswer | undefined> {
  if (row.admin === undefined || (row.source?.id ?? row.id) !== row.id) return undefined
  return age === 'fresh'
    ? await row.admin.ask('ok_to_stop', EXAMINATION_MS)
    : await row.admin.ask('ok_to_stop?cached=true')
}

function inUse(answer: AdminAnswer | undefined): Membership | undefined {
  return tryParseMembership(asText(answer?.['membership']))
}

/** No ensemble is more the right one than another, so the table has just the named servers. */
function separateStatus(
  named: readonly MemberReplies[],
  groups: readonly (readonly MemberReplies[])[],
): EnsembleStatus {
  const separate = groups
    .map(group => named.filter(each => group.includes(each)))
    .sort(([a], [b]) => named.indexOf(a!) - named.indexOf(b!))
    .map(
      (group): NamedEnsemble => ({
        servers: group.map(({ server }) => server),
        isStandalone: srvrMode(group[0]!.srvr) === 'standalone',
      }),
    )
  return judgeEnsembleStatus(named, { separate })
}
