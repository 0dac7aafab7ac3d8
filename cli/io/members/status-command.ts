/** Runs `zk status` on servers. With `--wait`, it succeeds only when a restart may follow. */
import { setTimeout as sleep } from 'node:timers/promises'
import { isRefusedByFault } from '../../../lib/verdicts/ok-to-stop/verdict.ts'
import type { CommandResult } from '../../command.ts'
import {
  allVotersServe,
  type EnsembleStatus,
  parseZxid,
  statusExitCode,
  transactionsBehind,
} from '../../status/status.ts'
import { diagnoseStatus } from '../../status/status-findings.ts'
import { statusText } from '../../status/status-text.ts'
import type { ConnectionSettings } from '../settings.ts'
import type { ToolContext } from '../tool.ts'
import { adminAuth } from './admin-login.ts'
import { withLeaderWarnings } from './latest-warning.ts'
import { ensembleStatus } from './members.ts'
import { withStopVerdicts } from './self-checks.ts'
import { withUnlistedObservers } from './unlisted-observers.ts'

export const STATUS_POLL_MS = 500
/** How often to ask again while members are still opening their connections to each other. */
const CHANGING_POLLS = 4

/** Adds the unlisted observers, and has all members examine themselves. */
export async function examinedStatus(
  listed: EnsembleStatus,
  settings: ConnectionSettings,
  given: readonly number[] | undefined,
  pace: 'quick' | 'patient',
): Promise<EnsembleStatus> {
  const quoted = await withLeaderWarnings(listed, adminAuth(settings))
  const all = await withUnlistedObservers(quoted, settings, given)
  for (let polls = 1; ; polls++) {
    const status = await withStopVerdicts(all)
    if (pace === 'quick' || polls === CHANGING_POLLS || status.stops?.isChanging !== true)
      return status
    await sleep(STATUS_POLL_MS)
  }
}

export async function runStatus(
  { settings, signal }: ToolContext,
  zooCfg: string | undefined,
  adminPorts: readonly number[] | undefined,
  waitMs: number | undefined,
): Promise<CommandResult> {
  const endMs = performance.now() + (waitMs ?? 0)
  const list = (): Promise<EnsembleStatus> => ensembleStatus(settings, zooCfg, adminPorts)
  for (;;) {
    const listed = await list()
    const isLast = (): boolean => performance.now() >= endMs || signal.aborted
    if (allVotersServe(listed) || isLast()) {
      const status = await examinedStatus(
        listed,
        settings,
        adminPorts,
        waitMs === undefined ? 'quick' : 'patient',
      )
      const awaited = waitMs === undefined ? undefined : await stillAwaited(status, list)
      const text = statusText(status)
      const { findings, unchecked } = diagnoseStatus(status)
      const json = { ...status, findings, unchecked }
      if (awaited === undefined) return { text, json, exitCode: statusExitCode(status) }
      if (isLast()) return { text: `${text}\nGave up waiting for ${awaited}.`, json, exitCode: 1 }
    }
    await sleep(STATUS_POLL_MS)
  }
}

async function stillAwaited(
  status: EnsembleStatus,
  list: () => Promise<EnsembleStatus>,
): Promise<string | undefined> {
  if (!allVotersServe(status))
    return `all voters to ${status.servingVoters < status.voters ? 'serve' : 'answer'}`
  const { canCommit = true, members = [] } = status.stops ?? {}
  if (!canCommit || members.some(isRefusedByFault)) return 'a restart to be safe'
  // Members without a self-check can't say whether they keep up, so compare their zxids.
  const isCertain = members.length > 0 && members.every(({ answer }) => answer !== 'unknown')
  if (isCertain || haveReached(status, status)) return undefined
  await sleep(2 * STATUS_POLL_MS)
  return haveReached(await list(), status) ? undefined : 'all voters to catch up'
}

/** Whether all voters have the transactions that the leader had at an earlier time. */
function haveReached({ members }: EnsembleStatus, earlier: EnsembleStatus): boolean {
  const target = parseZxid(earlier.members.find(({ role }) => role === 'leader')?.zxid)
  return members.every(
    ({ isVoter, zxid }) => !isVoter || !transactionsBehind(parseZxid(zxid), target),
  )
}
