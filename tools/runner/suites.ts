/** Which test files each suite has, and which of them share a process or run at the same time. */
import { execFile } from 'node:child_process'
import { globSync, readFileSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { BUNDLED_MEMBER, bundleMember } from './bundle-member.ts'
import type { Job } from './job.ts'
import { SLOW_FILES } from './slow-files.ts'

export interface Plan {
  /** Each worker goes through its list, and runs the jobs that no other worker has taken. */
  readonly workers: readonly (readonly Job[])[]
  readonly setUp?: () => Promise<unknown>
  /** Printed after the total. */
  readonly hint?: string
}

const MINUTE_MS = 60_000
const PRODUCT = 'lib,archive,client,cli,dashboard,node,operator'
const OWN = `{${PRODUCT},test/sim,test/fuzz,test/bench,tools}/**/*.test.ts`
/**
 * The interop tests that need only Node.js when their comparisons with Apache ZooKeeper are left
 * out.
 */
const BEHAVIOURS = 'test/interop/{behaviours/*,clients/node-client}.test.ts'
/**
 * The interop tests whose repetition on Apache only proves that they expect the right thing. Tests
 * of our client or tools against Apache, comparisons and mixed ensembles don't belong here.
 */
const PROVEN_ON_APACHE = `test/interop/{${[
  'behaviours/*',
  'clients/{c-client,go-shape,java-cli,java-client,java-tls,kazoo,node-client}',
  'ensemble/{behaviours,modes}',
  'faults/{known-outages,tolerated-config}',
  'storage/crash',
].join()}}.test.ts`

/** The interop tests that write to dist/, and therefore run one after the other. */
const BUILDING = 'test/interop/{dashboard,memory,package}/*.test.ts'
/**
 * The interop tests that `long` leaves out, so that CI takes less than an hour on two slow cores.
 * They take minutes each, or install large peers. `interop` and the release tests run them.
 */
const LONGEST = `test/interop/{${[
  'backups/stores',
  'dashboard/causes',
  'dashboard/statements',
  'days/days',
  'ensemble/observer-masters',
  'ensemble/packagings',
  'ensemble/previous-release',
  'faults/slow-network',
  'manual/setup',
  'memory/full-tree',
  'memory/greedy',
  'monitoring/alerts',
  'package/consumers',
  'restarts/restarts',
].join()}}.test.ts`
const INTEROP_BUNDLE = resolve('build', 'interop-member')

/** Tests start many processes. With this cache, each module is compiled once for all of them. */
const ENV = { NODE_COMPILE_CACHE: resolve('build', 'compiled') }

/**
 * The tests of each of these folders share one process. That saves time, because every new process
 * has to optimise the same code again.
 */
const GROUPS = ['operator', 'test/sim', 'node/pipeline', 'node']

/**
 * The flags for a process that several test files share. All cores are already busy, so helper
 * threads of the garbage collector would only cost time.
 */
const ONE_PROCESS = ['--test', '--test-isolation=none', '--no-parallel-scavenge']

const QUICK_CHECKS = [
  jobOf('format', [], ['--run', 'check:format']),
  jobOf('lint', [], ['node_modules/oxlint/bin/oxlint', '--deny-warnings']),
  jobOf('types', [], ['--run', 'check:types']),
]
/**
 * Checks that run only with the slow tests: lint with types takes twice as long as the compiler.
 */
const SLOW_CHECKS = [jobOf('lint with types', [], ['--run', 'check'])]

export const SUITES: Readonly<Record<string, (filters: readonly string[]) => Plan>> = {
  quick,
  slow,
  unit: filters => planOf(jobsOf(find(OWN, filters).filter(isPure))),
  io: filters => planOf(jobsOf(find(OWN, filters).filter(file => !isPure(file)))),
  interop,
  long,
  apache,
  apps,
  coverage,
}

function quick(filters: readonly string[]): Plan {
  const quickOf = (pattern: string): readonly string[] =>
    find(pattern, filters).filter(file => !SLOW_FILES.includes(file))
  const notSlow = withTags('not slow')
  const behaviours = {
    ...jobOf('behaviour tests and a real client', quickOf(BEHAVIOURS), [notSlow, ...ONE_PROCESS]),
    env: {
      ...ENV,
      ZKCLUSTER_SERVERS: 'ours',
      ZKCLUSTER_ENTRY: BUNDLED_MEMBER,
      // Extend the harness's timeouts. It treats a long wait as a hang, but here the servers
      // compete with other tests for CPU.
      ZKCLUSTER_SLOWNESS: '3',
    },
  }
  const hasBehaviours = behaviours.files.length > 0
  return {
    ...planOf([
      ...(filters.length === 0 ? QUICK_CHECKS : []),
      ...(hasBehaviours ? [behaviours] : []),
      ...jobsOf(quickOf(OWN), [notSlow]),
    ]),
    ...(hasBehaviours && { setUp: bundleMember }),
    hint:
      filters.length > 0
        ? 'Types, lint and slow tests were left out. `npm run check` and `npm run test:slow` run them.'
        : '`npm run test:slow` runs the slow tests, and `npm run test:all` also those with Apache and Kubernetes.',
  }
}

/**
 * The plan for the tests that `quick` leaves out. Slow behaviour tests aren't included, because
 * `interop` runs them anyway.
 */
function slow(filters: readonly string[]): Plan {
  const { whole = [], others = [] } = Object.groupBy(find(OWN, filters), file =>
    SLOW_FILES.includes(file) ? 'whole' : 'others',
  )
  const tagged = others.filter(file => /\btags\b/.test(readFileSync(file, 'utf8')))
  const parts = jobsOf(tagged, [withTags('slow')]).map(job => ({
    ...job,
    name: `${job.name}, tagged slow`,
  }))
  return planOf([...parts, ...jobsOf(whole), ...(filters.length === 0 ? SLOW_CHECKS : [])])
}

/**
 * The plan for the interop tests. Two files run at a time. A third would saturate two cores, and
 * make the servers miss their timeouts.
 */
function interop(filters: readonly string[]): Plan {
  const proven = find(PROVEN_ON_APACHE, filters)
  const building = find(BUILDING, filters)
  const { ZKCLUSTER_ENTRY = join(INTEROP_BUNDLE, 'main.js'), ZKCLUSTER_SERVERS = 'ours' } =
    process.env
  const jobs = find('test/interop/**/*.test.ts', filters).map(file =>
    interopJobOf(file, {
      ...(proven.includes(file) && { ZKCLUSTER_SERVERS }),
      ...(!building.includes(file) && { ZKCLUSTER_ENTRY }),
    }),
  )
  const {
    builders = [],
    withHelm = [],
    others = [],
  } = Object.groupBy(jobs, ({ name }) => {
    if (building.includes(name)) return 'builders'
    return /\/charts\/|\/api-server/.test(name) ? 'withHelm' : 'others'
  })
  // The tests that need Helm come last, so that CI has installed Helm by then.
  const shared = [...others, ...withHelm]
  return {
    workers: [[...builders, ...shared], shared],
    setUp: () =>
      Promise.all([bundleMember(INTEROP_BUNDLE), ...(jobs.length > 1 ? [prepareApache()] : [])]),
  }
}

/**
 * The plan for `slow` and `interop` together. The interop tests leave a fifth of the CPU time
 * unused, so the simulations run in the background meanwhile.
 */
function long(filters: readonly string[]): Plan {
  const [all = []] = slow(filters).workers
  const waiting = all.filter(job => !isComputing(job))
  const background = all.filter(isComputing).map(inBackground)
  const leftOut = find(LONGEST, filters)
  const { workers, setUp } = interop(filters)
  const servers = workers.map(jobs => jobs.filter(({ name }) => !leftOut.includes(name)))
  return {
    workers: [
      ...servers.map(jobs => [...waiting, ...jobs]),
      waiting,
      waiting,
      background,
      background,
    ],
    ...(setUp && { setUp }),
    ...(leftOut.length > 0 && {
      hint: `These files were left out, and \`npm run test:interop\` runs them: ${leftOut.join(', ')}`,
    }),
  }
}

function inBackground(job: Job): Job {
  const limitMs = 80 * MINUTE_MS
  // Node.js uses the last value of a flag.
  return {
    ...job,
    flags: [...job.flags, ...(job.files.length > 0 ? [`--test-timeout=${limitMs}`] : [])],
    limitMs,
    isBackground: true,
  }
}

/** The plan for the repetitions on Apache that `interop` leaves out. */
function apache(filters: readonly string[]): Plan {
  const files = find(PROVEN_ON_APACHE, filters)
  return {
    workers: [files.map(file => interopJobOf(file, { ZKCLUSTER_SERVERS: 'apache' }))],
    setUp: prepareApache,
  }
}

/** Runs in a process of its own, because the harness would take over the runner's signals. */
async function prepareApache(): Promise<void> {
  const caches = import.meta.resolve('../../test/interop/harness/start-up-caches.ts')
  const script = `await (await import(process.argv[1])).fillStartUpCaches(['apache'])`
  await promisify(execFile)(process.execPath, ['--input-type=module', '-e', script, caches])
}

function interopJobOf(file: string, env: Readonly<Record<string, string>>): Job {
  // Allow 30 minutes, because a test may first have to install or compile the software that it
  // tests against.
  return { ...jobOf(file, [file], [], 30), env: { ...ENV, ...env } }
}

/**
 * The plan for the tests with applications. One application runs at a time, because each has up to
 * five JVMs.
 */
function apps(filters: readonly string[]): Plan {
  const env = { ...ENV, ZKCLUSTER_SLOWNESS: '2' }
  const files = find('test/apps/*.test.ts', filters)
  const jobs = files.map(file => ({ ...jobOf(file, [file], [], 45), env }))
  return { workers: [jobs] }
}

function coverage(filters: readonly string[]): Plan {
  const files = find(`{${PRODUCT},test/sim}/**/*.test.ts`, filters)
  const flags = [
    '--test',
    '--experimental-test-coverage',
    `--test-coverage-include={${PRODUCT}}/**`,
    '--test-coverage-exclude=**/{*.test.ts,testing/**}',
    '--test-reporter=lcov',
    '--test-reporter-destination=build/lcov.info',
  ]
  // Turn off the compile cache, because coverage is imprecise for code that comes from it.
  const job = { ...jobOf('coverage', files, flags, 60), env: {} }
  return { workers: files.length === 0 ? [] : [[job]] }
}

function find(pattern: string, filters: readonly string[]): readonly string[] {
  return globSync(pattern)
    .filter(file => filters.length === 0 || filters.some(filter => file.includes(filter)))
    .sort()
}

/**
 * Whether a test file covers pure code. Pure code has no global state, so such tests can share a
 * process.
 */
function isPure(file: string): boolean {
  return !file.includes('/io/') && !file.startsWith('test/interop/')
}

function isComputing({ files }: Job): boolean {
  return files.every(isPure)
}

function withTags(filter: string): string {
  return `--experimental-test-tag-filter=${filter}`
}

function jobsOf(files: readonly string[], flags: readonly string[] = []): readonly Job[] {
  const shared = [...flags, ...ONE_PROCESS]
  const groups = Map.groupBy(files.filter(isPure), file =>
    GROUPS.find(group => file.startsWith(`${group}/`)),
  )
  const together = [...GROUPS, undefined].flatMap(group => {
    const own = groups.get(group)
    return own === undefined ? [] : jobOf(`unit tests of ${group ?? 'other folders'}`, own, shared)
  })
  const alone = files.filter(file => !isPure(file))
  return [...together, ...alone.map(file => jobOf(file, [file], flags))]
}

function jobOf(
  name: string,
  files: readonly string[],
  flags: readonly string[],
  minutesPerTest: number = 15,
): Job {
  const testMs = minutesPerTest * MINUTE_MS
  return {
    name,
    files,
    flags: [`--test-timeout=${testMs}`, ...flags],
    env: ENV,
    limitMs: 2 * testMs,
  }
}

/**
 * Distributes the jobs over workers. There is one worker per core, and these start with the
 * CPU-bound tests. Tests with sockets spend much of their time waiting, so two extra workers start
 * on those right away.
 */
function planOf(jobs: readonly Job[]): Plan {
  const { computing = [], waiting = [] } = Object.groupBy(jobs, job =>
    isComputing(job) ? 'computing' : 'waiting',
  )
  const cores = Array.from({ length: availableParallelism() }, () => [...computing, ...waiting])
  return { workers: [...cores, waiting, waiting] }
}
