/**
 * AdminServer commands that say why requests are slow or sessions expire. Apache doesn't have these
 * commands.
 */
import { hex } from '../../lib/wire/ids.ts'
import { type DelayFinding, describeDelayFinding } from '../../lib/wire/status/slow-members.ts'
import { type AdminCommand, adminCommand, withOnlyDetails } from './command.ts'
import type { JsonObject } from './json.ts'
import type { AdminView } from './view.ts'

export const CAUSE_COMMANDS: readonly AdminCommand[] = [
  adminCommand('delays', [], delays, false),
  withOnlyDetails(adminCommand('expiries', [], expiries, false)),
]

export function delayFindingFields(finding: DelayFinding): JsonObject {
  const { kind, member, others, delayMs } = finding
  return {
    kind,
    member,
    others,
    delay_ms: Math.round(delayMs),
    text: describeDelayFinding(finding),
  }
}

function delays(view: AdminView): JsonObject {
  const { findings = [], reports = [], writeMs } = view.delays() ?? {}
  return {
    members: [...reports].map(([member, { cpuMs, diskMs, links }]) => ({
      member,
      cpu_delay_ms: rounded(cpuMs),
      log_write_ms: rounded(diskMs),
      write_ms_as_leader: rounded(writeMs?.get(member)),
      links: links.map(link => ({
        to: link.to,
        least_round_trip_ms: rounded(link.leastMs),
        mean_round_trip_ms: rounded(link.meanMs),
        quorum_port_closed: link.isPortClosed,
      })),
    })),
    slow: findings.map(delayFindingFields),
  }
}

function expiries(view: AdminView): JsonObject {
  return {
    expiries: view.expiries().map(expiry => ({
      time: Math.floor(expiry.atMs),
      session: hex(expiry.session),
      client: expiry.client ?? null,
      identity: expiry.identity ?? null,
      member: expiry.member ?? null,
      timeout_ms: expiry.timeoutMs,
      ephemerals: expiry.ephemerals,
      cause: expiry.cause,
      why: expiry.why,
    })),
  }
}

function rounded(ms: number | undefined): number | null {
  return ms === undefined || !Number.isFinite(ms) ? null : Math.round(ms * 10) / 10
}
