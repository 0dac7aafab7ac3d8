/** Mixes of watchers and writes, for the tests of memory on test members and on real processes. */
import type { TestRandom } from '../../../lib/base/testing/random.ts'
import { AddWatchMode, Perms } from '../../../lib/wire/opcodes.ts'
import type { RawAcl } from '../../../lib/wire/records/data.ts'
import { requestOf } from '../../../lib/wire/records/operations.ts'
import type { MultiOp } from '../../../lib/wire/records/proto.ts'

export interface WatcherMix {
  readonly sessions: number
  /** This many of the sessions stop reading once they have set their watches. */
  readonly stalled: number
  /** The number of subtrees that are written, and the length of their names. */
  readonly paths: number
  readonly nameBytes: number
  /**
   * Each session has a recursive watch on `all` subtrees together, on `each` of them, or `both`.
   * With `few`, it also has persistent watches that too few sessions have to share a feed.
   */
  readonly watches: 'all' | 'each' | 'both' | 'few'
  /** The ACL of the short-lived znodes. An `own` or `long` one is different for each znode. */
  readonly acls: 'open' | 'common' | 'own' | 'long'
  /** Whether the stalled sessions keep sending reads that set one-shot watches. */
  readonly isAsking: boolean
}

const TOP = '/mix'
const ANYONE = { perms: Perms.all, scheme: 'world', id: 'anyone' }
const PLAIN = { nameBytes: 8, acls: 'open', isAsking: false } as const

/** The mixes that need the most memory for the fewest bytes of notifications. */
export const HARD_MIXES: Readonly<Record<string, WatcherMix>> = {
  'one cache for each service': { ...PLAIN, sessions: 50, stalled: 1, paths: 400, watches: 'each' },
  'an ACL for each znode': {
    ...PLAIN,
    sessions: 8,
    stalled: 1,
    paths: 1,
    watches: 'all',
    acls: 'own',
  },
  'long ACLs in two feeds': {
    ...PLAIN,
    sessions: 8,
    stalled: 4,
    paths: 20,
    watches: 'both',
    acls: 'long',
  },
  'direct events between shared ones': {
    ...PLAIN,
    sessions: 40,
    stalled: 40,
    paths: 400,
    watches: 'few',
    isAsking: true,
  },
}

export function anyMix(random: TestRandom): WatcherMix {
  const sessions = random.pick([3, 8, 20, 60])
  return {
    sessions,
    stalled: random.pick([1, Math.ceil(sessions / 2), sessions]),
    paths: random.pick([1, 20, 400]),
    nameBytes: random.pick([8, 8, 100, 1000]),
    watches: random.pick(['all', 'each', 'both', 'few']),
    acls: random.pick(['open', 'common', 'own', 'long']),
    isAsking: random.oneIn(2),
  }
}

function subtree({ nameBytes, paths }: WatcherMix, index: number): string {
  return `${TOP}/${String(index % paths).padStart(nameBytes, '0')}`
}

function subtrees(mix: WatcherMix): string[] {
  return Array.from({ length: mix.paths }, (_, i) => subtree(mix, i))
}

function create(path: string, acl: readonly RawAcl[]): MultiOp {
  return requestOf('create', { path, data: null, acl, flags: 0 })
}

/** Creates the subtrees. */
export function firstWrites(mix: WatcherMix): MultiOp[] {
  return [TOP, ...subtrees(mix)].map(path => create(path, [ANYONE]))
}

export function watchRequests(mix: WatcherMix, session: number): MultiOp[] {
  const { persistent, persistentRecursive } = AddWatchMode
  const watch = (path: string, type: number): MultiOp => requestOf('addWatch', { path, type })
  const all = [watch(TOP, persistentRecursive)]
  const each = subtrees(mix).map(path => watch(path, persistentRecursive))
  const own = subtrees(mix).filter((_, i) => (i + session) % mix.sessions < 7)
  const few = [...all, ...own.map(path => watch(path, persistent))]
  return { all, each, both: [...all, ...each], few }[mix.watches]
}

/** Creates and deletes a znode. Each step goes to the next subtree. */
export function writesOf(mix: WatcherMix, step: number): MultiOp[] {
  const path = `${subtree(mix, step)}/n`
  const entries = { open: 0, common: 1, own: 1, long: 30 }[mix.acls]
  const user = mix.acls === 'common' ? 0 : step
  const users = Array.from({ length: entries }, (_, i) => ({
    perms: Perms.all,
    scheme: 'digest',
    id: `user-${user}-${i}:${'h'.repeat(28)}`,
  }))
  return [create(path, [...users, ANYONE]), requestOf('delete', { path, version: -1 })]
}

/** A read whose watch the writes of this step will fire. */
export function watchingRead(mix: WatcherMix, step: number): MultiOp {
  return requestOf('exists', { path: `${subtree(mix, step)}/n`, watch: true })
}
