import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { TestRandom } from '../lib/base/testing/random.ts'
import { TestMember } from '../node/pipeline/testing/member.ts'
import { Asker } from '../node/pipeline/testing/random-client.ts'
import type { Database } from '../node/tree/database.ts'
import { decodeTxnAt, newDatabase } from './replay.ts'
import { TreeScope } from './scope.ts'

/** Random writes of several sessions, with refused ones and failed multis. */
function entriesOf(random: TestRandom): readonly Uint8Array[] {
  const member = new TestMember()
  for (let sessions = 0; sessions < 4; sessions++) {
    const asker = new Asker(member.connect(4000))
    for (let i = 0; i < 80; i++) asker.ask(random)
    member.settle()
    member.advance(10_000)
    member.settle()
  }
  return member.log.entries.map(({ bytes }) => bytes)
}

function znodeAt({ tree }: Database, path: string): unknown {
  const id = tree.find(path)
  return id < 0 ? undefined : [tree.stat(id), tree.data(id), tree.acl(id)]
}

test('after each transaction, a scope has its top as the whole tree has it', {
  tags: ['slow'],
}, () => {
  for (let seed = 1; seed <= 20; seed++) {
    const random = new TestRandom(seed)
    const top = random.pick(['/a', '/a/x', '/b'])
    const scope = new TreeScope([top], random.pick(['subtree', 'children'] as const))
    const [part, whole] = [newDatabase(), newDatabase()]
    for (const bytes of entriesOf(random)) {
      const txn = decodeTxnAt(bytes, 0, bytes.length, 'the log')
      whole.apply(txn)
      scope.apply(part, txn)
      deepEqual(znodeAt(part, top), znodeAt(whole, top), `seed ${seed}, zxid ${txn.zxid}`)
    }
  }
})
