/**
 * Finds observers that have no `server.N` line in any configuration, such as those that the
 * operator runs. All that is known of such an observer is the IP address from which it has
 * connected. So `zk` reads its AdminServer without sending credentials. It never uses the
 * observer's client port, because a TLS certificate there is issued for a host name and wouldn't
 * match the IP address.
 */
import type { AdminServer } from '../../../lib/base/admin-server.ts'
import { AdminClient, type HttpsSettings } from '../../../lib/base/io/admin-client.ts'
import { printHostPort } from '../../../lib/wire/config-string.ts'
import { readObservers, unlistedObservers } from '../../../lib/wire/status/admin-answers.ts'
import { askIdentity, haveNoVoterInCommon } from '../../../lib/wire/status/admin-identity.ts'
import { collectMemberReport, type MemberReport } from '../../../lib/wire/status/member-report.ts'
import {
  type EnsembleStatus,
  type MemberStatus,
  parseZxid,
  printedReports,
  reportedRole,
  transactionsBehind,
} from '../../status/status.ts'
import { adminsOf } from './members.ts'

/**
 * A short timeout, so that a firewall in front of the AdminServers doesn't slow `zk status` much.
 */
const STATUS_MS = 1000

export interface UnlistedObserver {
  readonly id: number
  readonly host: string
  /** Undefined if no AdminServer on its host has answered with the observer's id. */
  readonly admin: AdminServer | undefined
}

/**
 * Finds the unlisted observers by asking the voters' AdminServers. To find an observer's own
 * AdminServer, the voters' ports and those that the user has `given` are tried.
 */
export async function findUnlistedObservers(
  voterAdmins: readonly AdminServer[],
  listed: readonly { readonly id: number | undefined }[],
  https: HttpsSettings,
  given: readonly number[] | undefined,
  limitMs?: number,
): Promise<readonly UnlistedObserver[]> {
  // Give up if the id of any listed member is unknown. A listed observer could then be mistaken for
  // an unlisted one, and would appear twice.
  if (listed.some(({ id }) => id === undefined)) return []
  const answers = await Promise.all(voterAdmins.map(each => each.ask('observers', limitMs)))
  const connected = answers.flatMap(answer => readObservers(answer ?? {}))
  const observers = unlistedObservers(connected, listed)
  const witness = voterAdmins.find((_, i) => answers[i] !== undefined)
  if (observers.length === 0 || witness === undefined) return []
  const ours = await askIdentity(witness, limitMs)
  const ports = new Set(
    given ?? voterAdmins.map(({ address }) => Number(address.split(':').at(-1))),
  )
  return await Promise.all(
    observers.map(async ({ id, host }) => {
      const admins = [...ports].map(port => new AdminClient(printHostPort({ host, port }), https))
      const stated = await Promise.all(admins.map(admin => askIdentity(admin, limitMs)))
      const at = stated.findIndex(
        each => each?.id === id && !haveNoVoterInCommon(each.membership, ours?.membership),
      )
      return { id, host, admin: admins[at] }
    }),
  )
}

export async function askReport(
  admin: AdminServer | undefined,
  limitMs?: number,
): Promise<MemberReport | undefined> {
  return admin && (await collectMemberReport(command => admin.ask(command, limitMs)))
}

/** Appends the unlisted observers to the members. They have no effect on the quorum. */
export async function withUnlistedObservers(
  status: EnsembleStatus,
  https: HttpsSettings,
  given: readonly number[] | undefined,
): Promise<EnsembleStatus> {
  const { members, split } = status
  const admins = adminsOf(members.filter(({ isVoter, isServing }) => isVoter && isServing))
  const leader = split === undefined ? members.find(({ role }) => role === 'leader') : undefined
  const found = await findUnlistedObservers(admins, members, https, given, STATUS_MS)
  const observers = await Promise.all(found.map(each => statusOf(each, parseZxid(leader?.zxid))))
  return { ...status, members: [...members, ...observers] }
}

async function statusOf(
  { id, host, admin }: UnlistedObserver,
  leaderZxid: bigint | undefined,
): Promise<MemberStatus> {
  const report = await askReport(admin)
  const isAnswered = admin !== undefined && report !== undefined
  const role = isAnswered ? reportedRole(report) : 'observer'
  return {
    id,
    server: host,
    isVoter: false,
    role,
    state: role === 'observer' ? 'serving' : 'out',
    isServing: role === 'observer',
    zxid: report?.zxid,
    behind: transactionsBehind(parseZxid(report?.zxid), leaderZxid),
    connections: report?.connections,
    ...printedReports(
      isAnswered ? { source: { admin: admin.address, id }, troubles: report.troubles } : {},
      id,
    ),
    ...(isAnswered && { admin }),
    unlisted: { admin: isAnswered ? admin.address : null },
  }
}
