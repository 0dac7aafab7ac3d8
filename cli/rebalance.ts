/**
 * Runs `zk rebalance` and prints its progress. The command closes client connections in several
 * rounds, to spread the clients evenly over the members.
 */
import {
  type MemberClients,
  measureClientSpread,
  planRebalanceRound,
  REBALANCE_OUTCOME_TEXTS,
  type RebalanceProgress,
  type ShedCall,
} from '../lib/base/rebalance.ts'
import type { CommandResult } from './command.ts'
import { EXIT_FAILED } from './errors.ts'
import { formatTable } from './table.ts'

export interface RebalancePorts {
  /** Counts the clients of each member. Rejects unless all members can accept clients. */
  count(): Promise<readonly MemberClients[]>
  /** Makes a member close connections, and returns how many it has closed. */
  shed(shed: ShedCall): Promise<number>
  /** Waits until clients have had time to reconnect. */
  pause(): Promise<void>
  /** Rejects unless the user agrees. */
  confirm(question: string): Promise<void>
  print(text: string): void
}

const QUESTION =
  'Each client that moves is disconnected for a moment, and may give up a leadership. Continue?'

/** Shows the plan, and carries it out unless `isDryRun` is set. */
export async function rebalance(ports: RebalancePorts, isDryRun: boolean): Promise<CommandResult> {
  const before = await ports.count()
  const first = planRebalanceRound(before)
  const firstRound = 'sheds' in first ? first.sheds : []
  const plan = { before, ...measureClientSpread(before), firstRound }
  ports.print(planText(before, firstRound))
  if (firstRound.length > 0) {
    if (isDryRun) return { text: 'This was a dry run: no connection was closed.', json: plan }
    await ports.confirm(QUESTION)
  }
  // Count the clients again, because the user may have taken a long time to confirm.
  let after = firstRound.length > 0 ? await ports.count() : before
  let progress: RebalanceProgress | undefined
  let closed = 0
  for (;;) {
    const decision = planRebalanceRound(after, progress)
    if ('outcome' in decision) {
      const { outcome } = decision
      return {
        text: `${closed > 0 ? `Connections closed: ${closed}. ` : ''}${REBALANCE_OUTCOME_TEXTS[outcome]}`,
        json: { ...plan, outcome, rounds: progress?.rounds ?? 0, closed, after },
        exitCode: outcome === 'Balanced' ? 0 : EXIT_FAILED,
      }
    }
    progress = decision.progress
    const counts = await Promise.all(decision.sheds.map(shed => ports.shed(shed)))
    const count = counts.reduce((sum, each) => sum + each, 0)
    closed += count
    await ports.pause()
    after = await ports.count()
    const done =
      counts.length === 0 ? 'Waited for clients' : `Round ${progress.rounds}: closed ${count}`
    ports.print(`${done}; members have ${after.map(each => each.connections).join(', ')}`)
  }
}

function planText(members: readonly MemberClients[], sheds: readonly ShedCall[]): string {
  const { mean, limit, floor, surplus } = measureClientSpread(members)
  const rows = members.map(({ id, connections }) =>
    [id, connections, sheds.find(shed => shed.id === id)?.connections ?? 0].map(String),
  )
  const moves = sheds.length === 0 ? '' : ` Clients above the mean: ${surplus}.`
  return [
    ...formatTable([['member', 'connections', 'to close first'], ...rows]),
    `The mean is ${Math.round(mean)}, and each member should have ${floor} to ${limit}.${moves}`,
  ].join('\n')
}
