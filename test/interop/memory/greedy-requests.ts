/** The requests with which a client can make a member hold memory. */
import type { TestRandom } from '../../../lib/base/testing/random.ts'
import { AddWatchMode, CreateMode } from '../../../lib/wire/opcodes.ts'
import type { MultiOp } from '../../../lib/wire/records/proto.ts'
import { acl, OPEN, op, request } from '../harness/client.ts'

/** All znodes of greedy clients are below this one. */
export const TOP = '/greedy'
/** It has a value of `LONGEST` bytes. */
export const LARGE: string = `${TOP}/large`
export const LONGEST = 1_000_000

export interface Greed {
  /** Sent once on each connection. */
  readonly first?: readonly MultiOp[]
  /** `name` is new each time. */
  readonly next: (name: string) => MultiOp
}

/** Each order of magnitude is as likely as the others. */
export function anySize(random: TestRandom, most: number): number {
  return Math.min(most, Math.ceil((2 * most) ** (random.int(1001) / 1000)))
}

const times = <T>(length: number, make: (i: number) => T): T[] =>
  Array.from({ length }, (_, i) => make(i))
const pathOf = (name: string, length: number): string => `${TOP}/${name}-`.padEnd(length, 'x')
const multi = (ops: readonly MultiOp[]): MultiOp => request('multi', { ops })

function creates(pathLength: number, valueBytes: number, flags: number, frameBytes: number): Greed {
  const data = new Uint8Array(valueBytes)
  const count = Math.floor(frameBytes / (pathLength + valueBytes + 80))
  const one = (name: string): MultiOp => op.create(pathOf(name, pathLength), { data, flags })
  return { next: name => (count < 2 ? one(name) : multi(times(count, i => one(`${name}.${i}`)))) }
}

/** These fill the tree. */
export const FILLING: Readonly<Record<string, (random: TestRandom) => Greed>> = {
  values: random => creates(0, 500 + anySize(random, LONGEST), CreateMode.persistent, 200_000),
  names: random => creates(500 + anySize(random, 100_000), 0, CreateMode.persistent, 200_000),
}

export const GREEDS: Readonly<Record<string, (random: TestRandom) => Greed>> = {
  ...FILLING,
  'small znodes': random => creates(0, 0, CreateMode.persistent, anySize(random, LONGEST)),
  ephemerals: random =>
    creates(
      anySize(random, 100_000),
      anySize(random, 20_000),
      CreateMode.ephemeral,
      anySize(random, LONGEST),
    ),
  'ACL lists': random => {
    const count = anySize(random, 25_000)
    const listOf = (name: string) => [
      ...OPEN,
      ...times(count, i => acl(1, 'digest', `${name}:${i}`)),
    ]
    return { next: name => op.create(pathOf(name, 0), { acl: listOf(name) }) }
  },
  ids: () => ({
    first: times(90, i => request('auth', { scheme: 'digest', auth: `${i}:p`.padStart(900, 'u') })),
    next: name => op.create(pathOf(name, 0), { acl: [...OPEN, acl(31, 'auth', '')] }),
  }),
  rewrites: () => {
    const write = op.setData(LARGE, new Uint8Array(LONGEST))
    return { next: () => write }
  },
  'parts of a multi': random => {
    const part = random.pick([op.check(TOP), op.setData(TOP, null), op.delete('/none')])
    const write = multi(times(random.pick([100, 3000, 35_000]), () => part))
    return { next: () => write }
  },
  watches: random => {
    const length = anySize(random, LONGEST)
    return { next: name => request('exists', { path: pathOf(name, length), watch: true }) }
  },
  'restored watches': random => {
    const length = 30 + anySize(random, 10_000)
    const pathsOf = (name: string) => times(500_000 / length, i => pathOf(`${name}.${i}`, length))
    return { next: name => request('setWatches2', { relativeZxid: 0n, persistent: pathsOf(name) }) }
  },
  notifications: random => {
    const length = anySize(random, LONGEST / 2)
    return {
      first: [request('addWatch', { path: TOP, type: AddWatchMode.persistentRecursive })],
      next: name => multi([op.create(pathOf(name, length)), op.delete(pathOf(name, length))]),
    }
  },
  reads: () => ({ next: () => op.getData(LARGE) }),
  'reads between writes': random => ({
    next: () => (random.oneIn(50) ? op.setData(TOP, null) : op.getData(LARGE)),
  }),
  children: () => ({ next: () => op.getChildren(TOP) }),
  multiReads: random => {
    const part = random.pick([op.getData(LARGE), op.getChildren(TOP)])
    const read = request('multiRead', { ops: times(anySize(random, 200), () => part) })
    return { next: () => read }
  },
  syncs: random => {
    const sync = request('sync', { path: pathOf('', anySize(random, LONGEST)) })
    return { next: () => sync }
  },
}
