/**
 * Collects what zkcluster members report about their disk, their memory and a split brain. Apache
 * ZooKeeper servers report none of this.
 */
import type { TlsOptions } from '../../../client/io/sockets.ts'
import type { AdminServer } from '../../../lib/base/admin-server.ts'
import { formatBytes } from '../../../lib/base/amounts.ts'
import { ADMIN_TIMEOUT_MS } from '../../../lib/base/io/admin-client.ts'
import { omitUndefined } from '../../../lib/base/omit-undefined.ts'
import { refusalOfTool } from '../../../lib/verdicts/findings/refusals.ts'
import type { HostPort } from '../../../lib/wire/config-string.ts'
import { collectMemberReport, type MemberReport } from '../../../lib/wire/status/member-report.ts'
import { saysNotServing, srvrField } from '../../../lib/wire/status/srvr.ts'
import type { MemberReplies, MemberReports, MissedAdmin } from '../../status/status.ts'
import { askWithLogin } from './admin-login.ts'
import type { FoundAdmin, SelfDescription } from './admin-ports.ts'
import { latestWarning } from './latest-warning.ts'
import { askWord } from './probes.ts'

const UNCHECKED = 'disk, memory and refused clients'

/**
 * Collects a member's reports about its problems. `srvr` is the member's answer to that four-letter
 * word. It is '' if the client port hasn't answered, which can happen when the member is short of
 * memory, or when this machine has reached `maxClientCnxns`. In the latter case, and for a leader
 * with `leaderServes=no`, the result has a substitute for `srvr`.
 */
export async function collectProblemReports(
  place: HostPort,
  { admin, stated, missedAdmin }: FoundAdmin,
  { srvr, refusesMntr, adminPort }: SelfDescription & { readonly srvr: string },
  tls: TlsOptions | undefined,
  auth?: string,
): Promise<MemberReports & Partial<Pick<MemberReplies, 'srvr'>>> {
  const isOut = saysNotServing(srvr)
  const report =
    admin &&
    (await collectMemberReport(command =>
      askWithLogin(admin, command, ADMIN_TIMEOUT_MS, auth).catch(() => undefined),
    ))
  if (admin === undefined || report === undefined) {
    const missed = missedAdmin ?? { admin: admin?.address ?? '', cause: 'silent' }
    if (isOurs(srvr) && refusesMntr !== true) return await reportsOfMntr(place, missed, tls)
    // A member that is out hides its version, but only zkcluster tells about its AdminServer.
    const isKnown = isOurs(srvr) || adminPort !== undefined || missed.cause === 'off'
    return isKnown ? { unchecked: { ...missed, what: UNCHECKED } } : {}
  }
  // A standalone server has no id of its own.
  const source = { admin: admin.address, id: report.id ?? (stated?.membership && stated.id) }
  const { troubles, onlyLeads } = report
  const isCrowdedOut = srvr === '' && troubles.connectionTrouble !== undefined && report.mode
  if (onlyLeads || isCrowdedOut)
    return { source, troubles, srvr: await srvrOverHttp(admin, report) }
  if (srvr !== '' && !isOut) return { source, troubles }
  const warning = await latestWarning(admin, auth)
  if (isOut) return { source, troubles, refusal: report.refusal ?? report.decision, warning }
  const { memoryTrouble, memoryShortages } = troubles
  const own = refusalOfTool(troubles.refusals)
  const refusals = own && [own]
  const lacksClientPort = stated?.lacksClientPort || undefined
  return {
    source,
    troubles: omitUndefined({ memoryTrouble, memoryShortages, refusals, lacksClientPort }),
    warning,
  }
}

export function isOurs(srvr: string): boolean {
  return srvrField(srvr, 'Zookeeper version')?.includes('zkcluster') === true
}

/** A leader that serves no clients has its version and its zxid only in `diagnostics`. */
async function srvrOverHttp(
  admin: AdminServer,
  { mode = 'leader', connections = 0 }: MemberReport,
): Promise<string> {
  const { version = '', last_zxid: zxid = '' } = (await admin.ask('diagnostics')) ?? {}
  const fields = { 'Zookeeper version': version, Connections: connections, Zxid: zxid, Mode: mode }
  return Object.entries(fields)
    .map(([name, value]) => `${name}: ${String(value)}\n`)
    .join('')
}

/**
 * Asks `mntr` whether the znodes have filled the member's memory. This works only if `mntr` is on
 * the member's whitelist of four-letter words.
 */
async function reportsOfMntr(
  place: HostPort,
  missed: MissedAdmin,
  tls: TlsOptions | undefined,
): Promise<MemberReports> {
  const { text } = await askWord(place, 'mntr', tls)
  const used = Number(/^zk_memory_used_bytes\t(\d+)/m.exec(text)?.[1])
  const max = Number(/^zk_memory_refusal_bytes\t(\d+)/m.exec(text)?.[1])
  const what = max > 0 ? 'disk, memory for clients, and refused clients' : UNCHECKED
  const unchecked = { ...missed, what }
  if (!(max > 0 && used >= max)) return { unchecked }
  const reason = `the tree needs ${formatBytes(used)} of ${formatBytes(max)}: writes that add data are refused`
  return {
    unchecked,
    source: { admin: missed.admin },
    troubles: { memoryTrouble: reason, memoryShortages: ['tree'] },
  }
}
