/**
 * Collects what zkcluster members report about their disk, their memory and a split brain. Apache
 * ZooKeeper servers report none of this.
 */
import { askFourLetterWord, type TlsOptions } from '../../../client/io/sockets.ts'
import { formatBytes } from '../../../lib/base/amounts.ts'
import { HTTPS_FALLBACK } from '../../../lib/base/io/https-fallback.ts'
import { ADMIN_TIMEOUT_MS, askAdminServer } from '../../../lib/base/io/query-member.ts'
import { omitUndefined } from '../../../lib/base/omit-undefined.ts'
import { readDisks, readZabState, type ZabState } from '../../../lib/wire/admin-answers.ts'
import { type HostPort, printHostPort } from '../../../lib/wire/config-string.ts'
import { saysNotServing, srvrField } from '../../../lib/wire/srvr.ts'
import type { MemberReplies } from '../../status.ts'

/**
 * A short timeout for a member that serves, so that a firewall in front of its AdminServer doesn't
 * slow `zk status` much.
 */
const SERVING_MS = 500
const TEXT_MAX = 4000

type Reports = Pick<
  MemberReplies,
  'refusal' | 'join' | 'disk' | 'memory' | 'split' | 'slow' | 'unchecked'
>

/**
 * Collects a member's reports about its problems. `srvr` is the member's answer to that four-letter
 * word. It is '' if the client port hasn't answered, which can happen when the member is short of
 * memory.
 */
export async function collectProblemReports(
  place: HostPort,
  adminPort: number,
  srvr: string,
  tls: TlsOptions | undefined,
): Promise<Reports> {
  const admin = printHostPort({ host: place.host, port: adminPort })
  const isOut = saysNotServing(srvr)
  const limitMs = isOut || srvr === '' ? ADMIN_TIMEOUT_MS : SERVING_MS
  const answer = await askAdminServer(admin, 'zabstate', limitMs)
  if (answer === undefined) {
    const isOurs = srvrField(srvr, 'Zookeeper version')?.includes('zkcluster') === true
    return isOurs ? await reportsOfMntr(place, admin, tls) : {}
  }
  const state = readZabState(answer)
  const id = state.id ?? (isOut ? await idOfMember(admin) : undefined)
  const problems = reportedProblems(state, admin, id)
  if (srvr === '') return { memory: problems.memory }
  const reason = shortened(state.refusal ?? state.decision)
  const split = shortened(state.split)
  return {
    ...(split === undefined ? {} : { split: { admin, id, reason: split } }),
    ...(isOut && reason !== undefined ? { refusal: { admin, id, reason } } : {}),
    ...(state.slow.length === 0 ? {} : { slow: state.slow }),
    ...problems,
  }
}

export function reportedProblems(
  { setAside, diskProblem, lostFiles, memoryProblem, joinProblem }: ZabState,
  admin: string,
  id: number | undefined,
): Pick<Reports, 'disk' | 'memory' | 'join'> {
  const trouble = shortened(diskProblem ?? lostFiles)
  const shortage = shortened(memoryProblem)
  const obstacle = shortened(joinProblem)
  return {
    ...(obstacle === undefined ? {} : { join: { admin, id, reason: obstacle } }),
    ...(setAside.length > 0 || trouble !== undefined
      ? { disk: { admin, id, setAside, trouble } }
      : {}),
    ...(shortage === undefined ? {} : { memory: { admin, id, reason: shortage } }),
  }
}

/**
 * Finds the id of a member. While a member doesn't serve, its AdminServer reports the id in the
 * command `disks`, but not in `zabstate`.
 */
async function idOfMember(admin: string): Promise<number | undefined> {
  const { id, voters } = readDisks((await askAdminServer(admin, 'disks', SERVING_MS)) ?? {})
  // A standalone server has no voters, and no id.
  return voters.length === 0 ? undefined : id
}

/**
 * Asks `mntr` whether the znodes have filled the member's memory. This works only if `mntr` is on
 * the member's whitelist of four-letter words.
 */
async function reportsOfMntr(
  place: HostPort,
  admin: string,
  tls: TlsOptions | undefined,
): Promise<Reports> {
  const server = printHostPort(place)
  const { text } = await askFourLetterWord(
    { ...place, address: place.host, name: server },
    'mntr',
    tls,
  )
  const used = Number(/^zk_memory_used_bytes\t(\d+)/m.exec(text)?.[1])
  const max = Number(/^zk_memory_refusal_bytes\t(\d+)/m.exec(text)?.[1])
  const unchecked = {
    admin,
    what: max > 0 ? 'disk and memory for clients' : 'disk and memory',
    ...omitUndefined({ httpsFailure: HTTPS_FALLBACK.failureAt(admin) }),
  }
  if (!(max > 0 && used >= max)) return { unchecked }
  const reason = `the tree needs ${formatBytes(used)} of ${formatBytes(max)}: writes that add data are refused`
  return { unchecked, memory: { admin, server, reason } }
}

function shortened(text: string | undefined): string | undefined {
  return text?.slice(0, TEXT_MAX)
}
