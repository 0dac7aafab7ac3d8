import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parentOf } from '../lib/wire/paths.ts'
import type { Stat } from '../lib/wire/records/data.ts'
import { type DuOptions, formatSubtreeUsage, measureSubtree, type SubtreeUsage } from './du.ts'
import { ZnodeMemoryEstimator } from './footprint.ts'
import { treeSurvey } from './subtree-survey.ts'

/** The lengths of the values, by path. */
const TREE = new Map<string, number>([
  ['/', 0],
  ['/app', 0],
  ['/app/v1', 0],
  ['/app/v1/queue', 0],
  ...Array.from({ length: 1000 }, (_, i) => [`/app/v1/queue/${1000 + i}`, 2] as const),
  ['/blobs', 0],
  ['/blobs/é\x1b', 50_000],
  ['/blobs/b', 30_000],
])

function usageOf(options: Partial<DuOptions>): Promise<SubtreeUsage> {
  const paths = [...TREE.keys()].slice(1)
  const list = (path: string) => {
    const children = paths
      .filter(each => (parentOf(each) || '/') === path)
      .map(each => each.slice(each.lastIndexOf('/') + 1))
    return {
      children,
      acl: [],
      stat: { dataLength: TREE.get(path), numChildren: children.length } as Stat,
    }
  }
  return measureSubtree(treeSurvey(list), '/', {
    rows: 2,
    by: 'memory',
    depth: undefined,
    ...options,
  })
}

test('du names the subtree that has the data, not the znodes that lead to it', async () => {
  assert.equal(
    formatSubtreeUsage(await usageOf({}), 'memory'),
    `/ has 1,007 znodes with 98 KiB of paths and values. A member needs 231 KiB for them.

MEMORY   BYTES   ZNODES  PART  SUBTREE
149 KiB  20 KiB  1,001   64 %  /app/v1/queue
82 KiB   78 KiB  3       36 %  /blobs

BYTES   VALUE OF
49 KiB  /blobs/é\\x1b
29 KiB  /blobs/b

BYTES    CHILDREN  CHILD LIST OF
7.9 KiB  1,000     /app/v1/queue
104 B    2         /`,
  )
})

test('--depth lists the first levels, and --by znodes changes the order', async () => {
  assert.deepEqual((await usageOf({ depth: 1, by: 'znodes' })).subtrees, [
    { path: '/app', znodes: 1003, bytes: 20_024, memory: 152_412 },
    { path: '/blobs', znodes: 3, bytes: 80_024, memory: 84_380 },
  ])
})

test('each distinct ACL costs memory once, and the open one none', () => {
  const footprints = new ZnodeMemoryEstimator()
  const open = { scheme: 'world', id: 'anyone', perms: 31 }
  const ada = { ...open, scheme: 'sasl', id: 'ada' }
  const acls = [
    [open],
    [ada],
    [ada],
    [{ ...ada, id: 'bob' }],
    [{ ...ada, perms: 1 }],
    [open, ada],
    [{ ...open, perms: 1 }],
  ]
  assert.deepEqual(
    acls.map(acl => footprints.of(0, 0, acl) > footprints.of(0, 0, [])),
    [false, true, false, true, true, true, true],
  )
})

test('--by bytes puts few large values before many small ones', async () => {
  assert.match(
    formatSubtreeUsage(await usageOf({ by: 'bytes' }), 'bytes'),
    /SUBTREE\n.* 80 % +\/blobs\n/,
  )
})
