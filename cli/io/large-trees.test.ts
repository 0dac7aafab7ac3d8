/** `du` and `deleteall` on trees of extreme shapes, against the member's own count of its memory. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ChildNameReader } from '../../client/child-list.ts'
import { OPEN, op, type WriteOp } from '../../client/io/index.ts'
import { deleteSubtree } from '../../client/subtree/delete.ts'
import { splitIntoBatches } from '../../client/subtree/requests.ts'
import { askPlainFourLetterWord } from '../../lib/base/io/query-member.ts'
import { serverWithSession } from '../../test/interop/harness/server-with-session.ts'
import type { SubtreeUsage } from '../du.ts'
import { typed } from './testing/run.ts'

const { server, zk } = await serverWithSession()

async function usedBytes(): Promise<number> {
  const { text } = await askPlainFourLetterWord('127.0.0.1', server.port, 'mntr', 10_000)
  return Number(/zk_memory_used_bytes\t(\d+)/.exec(text)?.[1])
}

async function fill(
  top: string,
  count: number,
  create: (i: number) => WriteOp<unknown>,
): Promise<void> {
  await zk.create(top)
  const all = Array.from({ length: count }, (_, i) => create(i))
  for (const batch of splitIntoBatches(all, 500, ({ path }) => 2 * path.length))
    await zk.multi(batch)
}

const SHAPES: Record<string, readonly [number, (i: number) => WriteOp<unknown>]> = {
  '/wide': [5000, i => op.create(`/wide/${i}`)],
  '/long': [60, i => op.create(`/long/é${'n'.repeat(100_000)}${i}`)],
  '/deep': [1000, i => op.create(`/deep${'/d'.repeat(i + 1)}`)],
  '/values': [100, i => op.create(`/values/${i}`, new Uint8Array(4100))],
  '/acls': [
    1000,
    i =>
      op.create(`/acls/${i}`, null, {
        acl: [...OPEN, { perms: 1, scheme: 'digest', id: `u${i % 500}:hash` }],
      }),
  ],
}

for (const [top, [count, create]] of Object.entries(SHAPES)) {
  void test(`du names ${top} with the memory that the member counts, and deleteall removes it`, async () => {
    const emptyBytes = await usedBytes()
    await fill(top, count, create)
    const bytes = (await usedBytes()) - emptyBytes
    const { out, err } = await typed(server.connectString, ['du --json /'])
    const [{ path, znodes, memory } = assert.fail(err)] = (JSON.parse(out) as SubtreeUsage).subtrees
    assert.deepEqual([path, znodes], [top, count + 1])
    assert.ok(Math.abs(memory / bytes - 1) < 0.03, `${memory} of ${bytes}`)
    const removal = await typed(server.connectString, [`deleteall --json ${top}`])
    assert.deepEqual(JSON.parse(removal.out), { path: top, deleted: count + 1 })
    assert.equal(await zk.exists(top), undefined)
  })
}

void test('a long list is held in parts, which have each name once while others are added', async () => {
  await fill('/parts', 2000, i => op.create(`/parts/${'n'.repeat(300)}${i}`))
  const { children } = await zk.getChildren('/parts')
  const list = await ChildNameReader.open(zk, '/parts')
  const names: string[] = []
  while (list.hasMore) {
    await zk.create('/parts/added-', null, { sequential: true })
    await list.readMore('/parts', 0)
    assert.ok(list.heldBytes < list.listBytes / 6)
    for (let next = list.next(); next.done !== true; next = list.next()) names.push(next.value)
  }
  assert.deepEqual(names.filter(name => name.startsWith('n')).sort(), children.toSorted())
})

void test('a deletion outlasts a client that takes and adds znodes', async () => {
  await fill('/busy', 100, i => op.create(`/busy/${i}`))
  let change: Promise<unknown> | undefined
  const progress = (what: string): void => {
    if (what === 'deleting') change ??= zk.multi([op.delete('/busy/7'), op.create('/busy/new')])
  }
  assert.equal(await deleteSubtree({ zk, progress }, '/busy'), 101)
  await change
  assert.equal(await zk.exists('/busy'), undefined)
})
