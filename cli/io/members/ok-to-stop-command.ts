/** Runs `zk ok-to-stop`. */
import { setTimeout as sleep } from 'node:timers/promises'
import { escapeName } from '../../../lib/base/escape-text.ts'
import { parseIntegerArgument } from '../../argument-values.ts'
import type { CommandArgs, CommandResult } from '../../command.ts'
import { CommandError } from '../../errors.ts'
import { okToStopResult } from '../../status/ok-to-stop.ts'
import { adminGapText } from '../../status/status-findings.ts'
import type { ToolContext } from '../tool.ts'
import { ensembleStatus } from './members.ts'
import { examinedStatus, STATUS_POLL_MS } from './status-command.ts'

const ON_LOOPBACK = "If the AdminServers listen only on loopback, run zk on a member's machine."

interface Places {
  readonly adminPorts: readonly number[] | undefined
  readonly namespace: string | undefined
}

export async function runOkToStop(
  { words, values }: CommandArgs,
  { settings, signal }: ToolContext,
  { adminPorts, namespace }: Places,
  waitMs: number,
): Promise<CommandResult> {
  const [first = '', second] = words
  const hasId = second !== undefined || /^\d+$/.test(first)
  const id = hasId ? parseIntegerArgument('id', first, 0) : undefined
  const zooCfg = hasId ? second : words[0]
  const cluster = values.get('cluster')
  if (cluster !== undefined && zooCfg !== undefined) {
    throw new CommandError('With --cluster, name a member by its id', '`zk status` shows the ids')
  }
  const ask = async (): Promise<ReturnType<typeof okToStopResult>> => {
    if (cluster !== undefined) {
      const { ZkClusterClient } = await import('./cluster.ts')
      const { stops, gap } = await (
        await ZkClusterClient.open(cluster, namespace, process.env)
      ).status()
      return okToStopResult(stops, id, `the members; ${gap ?? 'the ZkCluster lists none'}`)
    }
    const listed = await ensembleStatus(settings, zooCfg, adminPorts)
    const { stops, gap, split, separate } = await examinedStatus(
      listed,
      settings,
      adminPorts,
      'patient',
    )
    if (separate !== undefined) {
      const why =
        'the members, because the connect string names servers that are not one ensemble. `zk status` shows them'
      return okToStopResult(undefined, id, why)
    }
    if (split !== undefined)
      return okToStopResult(undefined, id, 'the members, which are split into two ensembles')
    const why =
      gap === undefined
        ? 'the groups and weights, which Apache does not report'
        : `the list of members; ${gap}`
    const result = okToStopResult(stops, id, why)
    const missed = listed.members.filter(({ unchecked }) => unchecked !== undefined)
    if (result.exitCode !== 2 || missed.length < listed.members.length) return result
    const isSilent = missed.every(({ unchecked }) => unchecked?.cause === 'silent')
    const hint = isSilent ? ON_LOOPBACK : escapeName(adminGapText(missed))
    return { ...result, text: `${String(result.text)}\n${hint}` }
  }
  const endMs = performance.now() + waitMs
  let result = await ask()
  while (result.mayChange && performance.now() < endMs && !signal.aborted) {
    await sleep(STATUS_POLL_MS)
    result = await ask()
  }
  return result
}
