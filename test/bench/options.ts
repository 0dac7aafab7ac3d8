/** The options of `npm run bench -- …`. */
import { parseArgs } from 'node:util'

export interface BenchOptions {
  readonly isQuick: boolean
  /** The bare server takes its turns too. */
  readonly hasFloor: boolean
  /** A command that keeps the machine busy during the loads. */
  readonly beside: string | undefined
  /** The entry points of other builds of ours, which take their turns too. */
  readonly against: readonly string[]
  /** Leaves Apache out, and stores no results. */
  readonly isAlone: boolean
  /** Regular expressions for the names of loads and scenarios. Empty: all. */
  readonly only: readonly RegExp[]
  readonly rounds: number
  readonly warmupMs: number
  readonly timeMs: number
  /** Duration of the warm-up before the first load, with mixed requests. */
  readonly primeMs: number
  /** Number of voters. 1: a standalone server. */
  readonly members: number
  readonly observers: number
  readonly datasetNodes: number
  readonly idleSessions: number
  /** How often the leader is killed. */
  readonly trials: number
  /** Number of writes that a member misses before it returns. */
  readonly missedWrites: number
  /** Folder for the servers' data. It must be on a real disk. */
  readonly work: string
  /** Folder for the results. */
  readonly out: string
}

export const HELP = `npm run bench -- [options]
  --quick            the most telling loads, one short round: under 3 minutes
  --floor            also a server that only does the I/O, to show what Node.js allows
  --beside COMMAND   other work that runs during the loads
  --only A,B         loads and scenarios whose names match these regular expressions
  --rounds N         rounds per load (default 3; the servers take turns)
  --seconds S        length of a measured window (default 4)
  --members N        voters of each ensemble (default 1: a member alone)
  --observers N      observers of each ensemble (default 0)
  --nodes N          znodes of the data set (default 1000000)
  --work FOLDER      where the servers keep their data (default test/bench/.work)
  --out FOLDER       where the results go (default test/bench/results)
npm run bench -- apps [options]
  workloads modelled on applications; takes --quick, --only, --rounds, --seconds, --work and --out
  --alone            leaves Apache out and stores no results, which is useful for profiling
  --against FILE     also measures the dist/node/main.js of another build; may be repeated
npm run bench -- overloads [options]
  loads that saturate one member, and bursts and imports with many watchers on a follower or an
  observer; also with a quarter of a core (needs root)
  takes --only, --rounds, --seconds, --alone, --against, --work and --out
npm run bench -- paired [options]
  light loads in 8 alternating rounds of 10 seconds, with intervals and a control
  takes --alone and --against; with --against, there is no control and no results are stored
npm run bench -- etcd [options]
  three members each of zkcluster, Apache and etcd, under their Go clients (needs Go)
  takes --quick, --only, --rounds, --seconds, --members, --work and --out
npm run bench -- commands [options]
  every command of zk, recipe and HTTP route; takes --alone, --against, --work and --out
  --nodes N          the usual size of a tree (default 10000)
  --quick            leaves out ten times that size
  --only A,B         cases such as 'zk import' or 'zk .* on wide'
npm run bench -- clients
  compares clients for Node.js instead of servers
npm run bench -- kerberos
  1,000 clients log in with Kerberos at once
npm run bench -- backups
  measures the archiver and a restore
`

export function parseOptions(args: readonly string[], folder: string): BenchOptions {
  const { values } = parseArgs({
    args: [...args],
    options: {
      quick: { type: 'boolean', default: false },
      floor: { type: 'boolean', default: false },
      alone: { type: 'boolean', default: false },
      beside: { type: 'string' },
      against: { type: 'string', multiple: true, default: [] },
      only: { type: 'string', default: '' },
      rounds: { type: 'string' },
      seconds: { type: 'string' },
      members: { type: 'string' },
      observers: { type: 'string' },
      nodes: { type: 'string' },
      work: { type: 'string', default: `${folder}/.work` },
      out: { type: 'string', default: `${folder}/results` },
    },
  })
  const isQuick = values.quick
  const timeMs = positive('seconds', values.seconds, isQuick ? 1 : 4) * 1000
  return {
    isQuick,
    hasFloor: values.floor,
    isAlone: values.alone,
    beside: values.beside,
    against: values.against,
    only: values.only
      .split(',')
      .filter(part => part !== '')
      .map(part => new RegExp(`^${part}$`)),
    rounds: positive('rounds', values.rounds, isQuick ? 1 : 3),
    warmupMs: isQuick ? 500 : 2000,
    timeMs,
    primeMs: isQuick ? 2000 : 10_000,
    members: positive('members', values.members, 1),
    observers: values.observers === '0' ? 0 : positive('observers', values.observers, 0),
    datasetNodes: positive('nodes', values.nodes, isQuick ? 50_000 : 1_000_000),
    idleSessions: isQuick ? 500 : 5000,
    trials: isQuick ? 2 : 5,
    missedWrites: isQuick ? 2000 : 20_000,
    work: values.work,
    out: values.out,
  }
}

function positive(name: string, text: string | undefined, standard: number): number {
  if (text === undefined) return standard
  const value = Number(text)
  if (!(value > 0)) throw new Error(`--${name} is ${text}, expected a number above 0`)
  return value
}
