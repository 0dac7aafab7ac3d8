/** What an incident is, and what several incidents do to plant their faults. */
import { spawn } from 'node:child_process'
import { setTimeout as pause } from 'node:timers/promises'
import type { Member, Settings } from '../ensemble/ensemble.ts'
import type { IncidentSite } from './site.ts'

export interface Incident {
  readonly settings?: Settings
  /** System properties for the observer alone. */
  readonly observerJvm?: Readonly<Record<string, number>>
  readonly plant: (site: IncidentSite) => unknown
  /** Matches the first finding. `$sick` and the like stand for the id of that member. */
  readonly first: string | undefined
  /** Replaces `first` in a secured ensemble. */
  readonly firstIfSecured?: string
  /** The dashboard's first finding, if its member can't know as much as `zk`. */
  readonly onPage?: string
  /** True if only a secured ensemble can have this fault. */
  readonly needsSecurity?: boolean
  /** The member whose dashboard is opened. The default is the leader. */
  readonly pageOf?: 'other' | 'observer'
  /** The exit code of `zk status`. The default is 0. */
  readonly fails?: boolean
  /** True if the fault is a client's, so that it must not change any tool's exit code. */
  readonly isHarmless?: boolean
}

export const voters = ({ ensemble }: IncidentSite): readonly Member[] =>
  ensemble.members.slice(0, 3)

export async function restart({ server }: Member, between: () => unknown): Promise<void> {
  await server.kill()
  await between()
  await server.launch()
}

/** Repeats `work` in `count` loops, until the incident is over. */
export function keepDoing(site: IncidentSite, count: number, work: () => Promise<unknown>): void {
  let isOver = false
  site.cleanups.defer(() => void (isOver = true))
  const loop = async (): Promise<void> => {
    // oxlint-disable-next-line no-unmodified-loop-condition -- the cleanup sets it
    while (!isOver) await work().catch(() => pause(200))
  }
  for (let i = 0; i < count; i++) void loop()
}

/**
 * Runs a program on the machine that `prefix` leads to, until the incident is over. The program can
 * use our client's `connect`. Resolves when it has printed something.
 */
export async function runOn(
  site: IncidentSite,
  prefix: readonly string[],
  code: string,
): Promise<void> {
  const client = import.meta.resolve('../../../client/io/index.ts')
  const program = `const { connect } = await import('${client}')\n${code}`
  const [command, ...args] = [...prefix, process.execPath, '--input-type=module', '-e', program]
  const child = spawn(command, args, { stdio: ['ignore', 'pipe', 'inherit'] })
  site.cleanups.defer(() => void child.kill('SIGKILL'))
  await new Promise((resolve, reject) => child.once('exit', reject).stdout.once('data', resolve))
}
