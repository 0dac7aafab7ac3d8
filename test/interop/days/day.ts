/** The generator of ordinary days. The same seed always gives the same day. */
import { TestRandom } from '../../../lib/base/testing/random.ts'

/** What a member runs. On Apache's side of the comparison, each of these is Apache. */
export type Program = 'apache' | 'previous' | 'current'
export type Role = 'leader' | 'follower'

export type Operation =
  /** Restarts one member at a time with SIGTERM, and installs the program `to`. */
  | { readonly kind: 'roll'; readonly to: Program; readonly first: Role }
  /** Adds a fourth voter and removes it again. */
  | { readonly kind: 'reconfig' }
  | { readonly kind: 'stall'; readonly of: Role; readonly seconds: number }
  /** Changes the large znode, which all of its watchers then read. */
  | { readonly kind: 'publish' }
  /** Readers saturate the members while an application is deployed or a follower restarts. */
  | { readonly kind: 'spike'; readonly during: 'deployment' | 'restart' }

/** Numbers of sessions, unless the name says otherwise. */
export interface Workload {
  /** They update one znode with optimistic locking, so half of their multis fail. */
  readonly contenders: number
  readonly watchers: number
  readonly watchedBytes: number
  readonly services: number
  readonly registrationsPerService: number
  readonly lockers: number
  readonly sessionTimeoutMs: number
  readonly updatePauseMs: number
}

export interface Day {
  readonly name: string
  readonly memoryMb: number
  readonly cores: number
  readonly syncLimit: number
  readonly startsWith: Program
  readonly workload: Workload
  readonly operations: readonly Operation[]
}

export function dayOf(seed: number): Day {
  const random = new TestRandom(seed)
  const role = (): Role => random.pick<Role>(['leader', 'follower'])
  const roll = (to: Program): Operation => ({ kind: 'roll', to, first: role() })
  const startsWith = random.pick<Program>(['apache', 'previous', 'current'])
  const routine: Operation[] = [
    { kind: 'publish' },
    { kind: 'spike', during: random.pick(['deployment', 'restart'] as const) },
    { kind: 'stall', of: role(), seconds: random.between(2, 4) },
    startsWith === 'current' || random.oneIn(3) ? roll('current') : { kind: 'publish' },
    ...(random.oneIn(2) ? [{ kind: 'reconfig' } as const] : []),
  ]
  const shuffled: Operation[] = []
  for (const operation of routine) shuffled.splice(random.int(shuffled.length + 1), 0, operation)
  const arrival = startsWith === 'current' ? [] : [roll('current')]
  const rollback = random.oneIn(3) ? [roll(startsWith === 'previous' ? 'previous' : 'apache')] : []
  return {
    name: `seed ${seed}`,
    memoryMb: random.pick([512, 1024]),
    cores: random.pick([0.2, 0.5, 1]),
    // The defaults of the official image and of Bitnami's image.
    syncLimit: random.pick([2, 5]),
    startsWith,
    workload: {
      contenders: random.between(6, 12),
      watchers: random.pick([100, 300, 300]),
      watchedBytes: random.pick([200_000, 900_000, 900_000]),
      services: random.pick([200, 500]),
      registrationsPerService: random.between(5, 10),
      lockers: random.between(2, 5),
      // The defaults of Kafka, and of Solr and ClickHouse, and a common shorter value.
      sessionTimeoutMs: random.pick([18_000, 30_000, 10_000]),
      // A member that has missed few writes catches up from memory, and otherwise from the log.
      updatePauseMs: random.pick([2000, 2000, 200]),
    },
    operations: [...arrival, ...shuffled, ...rollback],
  }
}
