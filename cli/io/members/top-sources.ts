/** The data sources of `zk top`: members that it can reach, or a ZkCluster. */

import type { AdminServer } from '../../../lib/base/admin-server.ts'
import { ADMIN_TIMEOUT_MS } from '../../../lib/base/io/admin-client.ts'
import { printHostPort } from '../../../lib/wire/config-string.ts'
import { type AdminAnswer } from '../../../lib/wire/status/admin-answers.ts'
import type { Member } from '../../../lib/wire/status/live.ts'
import { type LoadFigure, type LoadRanking, rankLoad } from '../../../lib/wire/status/top.ts'
import {
  isMeasured,
  loadsFromSamples,
  loadsOfMembers,
  type MemberLoad,
  type MemberSample,
} from '../../status/top.ts'
import type { ConnectionSettings } from '../settings.ts'
import { adminAuth, askWithLogin } from './admin-login.ts'
import { LiveFeed } from './live-feed.ts'
import { findClientAddresses } from './locate.ts'
import {
  adminsOf,
  findEnsemble,
  locateConfiguredMembers,
  type MemberWithAdmin,
  withAdmins,
} from './members.ts'
import { askWord, tlsOptionsOf } from './probes.ts'
import { askReport, findUnlistedObservers, type UnlistedObserver } from './unlisted-observers.ts'

export interface TopSource {
  /** Returns the current load of each member. The first result has no rates yet. */
  loads(): Promise<readonly MemberLoad[]>
  /** Returns the busiest clients and paths since the previous call, which must have been recent. */
  ranking(by: LoadFigure, count: number): Promise<LoadRanking>
  /**
   * Searches for members that have joined the ensemble. Rejects if no member can be found at all.
   */
  search(signal: AbortSignal): Promise<void>
}

/**
 * Finds the members, and returns a source for their load figures. The figures of all members
 * normally come from one member's `/live` feed. If no member offers that feed, or if the feed's
 * figures are still incomplete, each member is queried separately.
 */
export async function serverSource(
  settings: ConnectionSettings,
  zooCfg: string | undefined,
  adminPorts: readonly number[] | undefined,
): Promise<TopSource> {
  const find = async (settings: ConnectionSettings): Promise<readonly MemberWithAdmin[]> => {
    const found = await findEnsemble(settings, zooCfg)
    const ports = adminPorts ?? [found.adminPort]
    const located =
      zooCfg === undefined
        ? findClientAddresses(found.members, settings, ports)
        : locateConfiguredMembers(found.members, settings, ports)
    return await withAdmins({ ...found, members: await located }, settings, adminPorts)
  }
  let ensemble = await find(settings)
  let feed: LiveFeed | undefined
  const live = (): readonly Member[] | undefined => {
    const members = feed?.members
    return members?.every(isMeasured) === true ? members : undefined
  }
  let finding: Promise<readonly UnlistedObserver[]> | undefined
  /**
   * Finds the observers that the configuration doesn't list. The search is repeated for each
   * refresh of the screen, so that a removed observer isn't shown as failed.
   */
  const unlisted = (): Promise<readonly UnlistedObserver[]> => {
    const voters = adminsOf(ensemble.filter(({ isVoter }) => isVoter))
    finding ??= findUnlistedObservers(voters, ensemble, settings, adminPorts).finally(() => {
      finding = undefined
    })
    return finding
  }
  const query = sampled(async () => {
    const tls = tlsOptionsOf(settings.options)
    const listed = ensemble.map(member => queryMember(member, tls))
    const observers = unlisted().then(all => Promise.all(all.map(queryUnlisted)))
    return (await Promise.all([...listed, observers])).flat()
  })
  return {
    loads: async () => {
      const members = live()
      if (members === undefined) return await query()
      // A standalone server doesn't report its own address.
      return loadsOfMembers(members, ensemble[0]?.server ?? '')
    },
    ranking: async (by, count) => {
      const reported = live() === undefined ? undefined : await feed?.top(by, count)
      if (reported !== undefined) return reported
      const answers = ensemble.map(({ id = 0, admin }) => askTop(id, admin, adminAuth(settings)))
      for (const { id, admin } of await unlisted()) answers.push(askTop(id, admin))
      return rankLoad(await Promise.all(answers), by, count)
    },
    search: async signal => {
      if (live() !== undefined) return
      const options = { ...settings.options, signal }
      ensemble = await find({ ...settings, options })
      if (feed?.members !== undefined) return
      feed = await LiveFeed.open(adminsOf(ensemble).map(({ address }) => address))
    },
  }
}

/**
 * Turns a function that samples counters into one that returns the rates since its previous call.
 */
function sampled(sample: () => Promise<readonly MemberSample[]>): TopSource['loads'] {
  let before: readonly MemberSample[] = []
  return async () => {
    const samples = await sample()
    const loads = loadsFromSamples(samples, before)
    before = samples
    return loads
  }
}

async function queryMember(
  { id, place, isUnlocated, admin }: MemberWithAdmin,
  tls: Parameters<typeof askWord>[2],
): Promise<MemberSample> {
  const [{ text, reason }, report] = await Promise.all([
    isUnlocated === true ? { text: '', reason: '' } : askWord(place, 'srvr', tls),
    askReport(admin),
  ])
  const server = isUnlocated === true ? place.host : printHostPort(place)
  return {
    atMs: performance.now(),
    id,
    server,
    srvr: text,
    isUnlocated,
    failure: text === '' ? reason.replace(`${server}: `, '') : undefined,
    report,
  }
}

async function queryUnlisted({ id, host, admin }: UnlistedObserver): Promise<MemberSample> {
  const report = await askReport(admin)
  const atMs = performance.now()
  return { atMs, id, server: host, srvr: '', failure: undefined, report, isUnlisted: true }
}

async function askTop(
  id: number,
  admin: AdminServer | undefined,
  auth?: string,
): Promise<readonly [number, AdminAnswer | undefined]> {
  if (admin === undefined) return [id, undefined]
  return [id, await askWithLogin(admin, 'top', ADMIN_TIMEOUT_MS, auth).catch(() => undefined)]
}

export async function clusterSource(
  name: string,
  namespace: string | undefined,
): Promise<TopSource> {
  const { ZkClusterClient } = await import('./cluster.ts')
  const cluster = await ZkClusterClient.open(name, namespace, process.env)
  let { members = [] } = await cluster.report()
  return {
    loads: sampled(async () => {
      return await Promise.all(
        members.map(async ({ id, pod }): Promise<MemberSample> => {
          const answer = await cluster.ask(pod)
          const isAnswered = typeof answer !== 'string'
          const [report, failure] = isAnswered ? [answer, undefined] : [undefined, answer]
          return { atMs: performance.now(), id, server: pod, srvr: '', failure, report }
        }),
      )
    }),
    ranking: async (by, count) => {
      const answers = members.map(async ({ id, pod }) => [id, await cluster.top(pod)] as const)
      return rankLoad(await Promise.all(answers), by, count)
    },
    search: async () => {
      members = (await cluster.report()).members ?? []
    },
  }
}
