/** The workloads of `npm run bench -- apps`. */
import { CreateMode } from '../../../lib/wire/opcodes.ts'
import { countZnodes, ephemerals, largeValues, protectedMultis } from './bursts.ts'
import { closeProviders, listProviders } from './providers.ts'
import { reconnect } from './reconnect.ts'
import { replicatedLog } from './replicated-log.ts'
import { clusterState, registry } from './watchers.ts'
import type { SetUp } from './workload-context.ts'

export interface AppWorkload {
  readonly name: string
  readonly title: string
  /** The work of one step, for which the CPU time is given. */
  readonly unit: string
  readonly members: number
  readonly hasTls?: boolean
  /** The highest acceptable ratio to Apache's CPU time. The default is 1. */
  readonly cpuGoal?: number
  /** The generator may lack the file descriptors to run this on two servers at once. */
  readonly hasManySessions?: boolean
  /** Its ratio is so small that it would distort the mean. */
  readonly isOutlier?: boolean
  readonly setUp: SetUp
}

/** Each application at a usual size, and at ten times that size. */
export const PROFILES: readonly AppWorkload[] = [
  {
    name: 'registry',
    title: 'Service registry: 100 providers, 30 consumers',
    unit: 'change',
    members: 3,
    setUp: registry(100, 700, 30),
  },
  {
    name: 'registry-x10',
    title: 'Service registry: 1,000 providers, 300 consumers',
    unit: 'change',
    members: 3,
    setUp: registry(1000, 700, 300),
  },
  {
    name: 'log',
    title: 'Replicated log: 10 tables on 3 servers',
    unit: '10 inserts',
    members: 3,
    setUp: replicatedLog(1),
  },
  {
    name: 'log-x10',
    title: 'Replicated log: 100 tables on 30 servers',
    unit: '100 inserts',
    members: 3,
    setUp: replicatedLog(10),
  },
  {
    name: 'state',
    title: 'Cluster state: 50 kB, 20 watchers',
    unit: 'change',
    members: 3,
    setUp: clusterState(50_000, 20),
  },
  {
    name: 'state-x10',
    title: 'Cluster state: 500 kB, 200 watchers',
    unit: 'change',
    members: 3,
    setUp: clusterState(500_000, 200),
  },
  {
    name: 'reconnect',
    title: 'Reconnect storm: 100 clients',
    unit: 'storm',
    members: 3,
    setUp: reconnect(100, 100),
  },
  {
    name: 'reconnect-x10',
    title: 'Reconnect storm: 1,000 clients',
    unit: 'storm',
    members: 3,
    setUp: reconnect(1000, 100),
  },
  {
    name: 'reconnect-tls',
    title: 'Reconnect storm with TLS: 100 clients',
    unit: 'storm',
    members: 3,
    hasTls: true,
    setUp: reconnect(100, 100),
  },
  {
    name: 'reconnect-tls-x10',
    title: 'Reconnect storm with TLS: 1,000 clients',
    unit: 'storm',
    members: 3,
    hasTls: true,
    setUp: reconnect(1000, 100),
  },
]

/** Extreme cases. Workloads leave their znodes behind, so those with large trees come last. */
export const STRESS_TESTS: readonly AppWorkload[] = [
  {
    name: 'value-100k',
    title: '300 watchers read a changed value of 100 kB',
    unit: 'change',
    members: 3,
    cpuGoal: 0.9,
    setUp: clusterState(100_000, 300),
  },
  {
    name: 'write-900k',
    title: 'Clients write values of 900 kB',
    unit: '6 writes',
    members: 3,
    cpuGoal: 0.8,
    setUp: largeValues(900_000),
  },
  {
    name: 'multi-acl',
    title: 'Multis of 100 operations, with an ACL of three entries',
    unit: '12 multis',
    members: 1,
    cpuGoal: 0.5,
    setUp: protectedMultis(100),
  },
  {
    name: 'ephemerals',
    title: 'A session creates 5,000 ephemeral znodes and closes',
    unit: 'session',
    members: 1,
    setUp: ephemerals(5000),
  },
  {
    name: 'sessions-10k',
    title: '10,000 sessions watch one small znode',
    unit: 'change',
    members: 1,
    hasManySessions: true,
    setUp: clusterState(100, 10_000),
  },
  {
    name: 'dump-10k',
    title: 'Monitoring sends `mntr`, `wchs`, `cons` and `dump` to a server with 10,000 sessions',
    unit: 'all four commands',
    members: 1,
    hasManySessions: true,
    setUp: listProviders(10_000, 700),
  },
  {
    name: 'close-10k',
    title: '10,000 clients close their sessions at once',
    unit: 'all sessions',
    members: 1,
    hasManySessions: true,
    setUp: closeProviders(10_000, 24),
  },
  {
    name: 'close-long-names',
    title: '10,000 clients with ephemeral names of 700 bytes close their sessions at once',
    unit: 'all sessions',
    members: 1,
    hasManySessions: true,
    setUp: closeProviders(10_000, 700),
  },
  {
    name: 'set-watches',
    title: '100 clients reconnect with 1,000 watches each',
    unit: 'storm',
    members: 1,
    cpuGoal: 0.7,
    setUp: reconnect(100, 1000),
  },
  {
    name: 'long-names',
    title: '300 watchers list 1,000 names of 700 bytes',
    unit: 'change',
    members: 1,
    cpuGoal: 0.9,
    setUp: registry(1000, 700, 300),
  },
  {
    name: 'children-10k',
    title: '50 watchers list 10,000 children',
    unit: 'change',
    members: 1,
    cpuGoal: 0.5,
    setUp: registry(10_000, 20, 50, CreateMode.persistent),
  },
  {
    name: 'children-100k',
    title: '50 watchers list 100,000 children',
    unit: 'change',
    members: 1,
    cpuGoal: 0.5,
    setUp: registry(100_000, 20, 50, CreateMode.persistent),
  },
  {
    name: 'count-2m',
    title: 'A client counts 2 million znodes',
    unit: 'request',
    members: 1,
    isOutlier: true,
    setUp: countZnodes(2_000_000),
  },
]

export const APP_WORKLOADS: readonly AppWorkload[] = [...PROFILES, ...STRESS_TESTS]
