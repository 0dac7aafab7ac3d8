import { deepStrictEqual, ok, strictEqual } from 'node:assert/strict'
import { test } from 'node:test'
import fc from 'fast-check'
import type { Zxid } from '../../../lib/wire/ids.ts'
import { utf8Bytes } from '../../../lib/wire/utf8.ts'
import { dataViewOf } from '../../../lib/wire/views.ts'
import { PendingNode, PendingTable } from './pending-nodes.ts'

const PATHS = 40

/** Few hashes for many paths, so that nodes collide and are shifted. */
function makeNode(path: number, spread: number): PendingNode {
  const hash = Math.imul(path % spread, 0x9e3779b1)
  const bytes = utf8Bytes(`/${path}`)
  return new PendingNode(hash, dataViewOf(bytes), 0, bytes.length, 1n as Zxid, new Int32Array(0), 0)
}

function find(table: PendingTable, node: PendingNode): PendingNode | undefined {
  return table.get(node.hash, node.view, node.start, node.length)
}

test('a table of pending znodes is a Map by path', () => {
  let checks = 0
  const step = fc.record({ remove: fc.boolean(), path: fc.nat(PATHS - 1) })
  fc.assert(
    fc.property(
      fc.array(step, { maxLength: 200 }),
      fc.integer({ min: 1, max: 50 }),
      (steps, spread) => {
        const table = new PendingTable()
        const model = new Map<string, PendingNode>()
        for (const { remove, path } of steps) {
          const node = makeNode(path, spread)
          const known = model.get(node.path)
          if (remove) {
            // Deleting a node that is not in the table has no effect.
            table.delete(node)
            if (known !== undefined) table.delete(known)
            model.delete(node.path)
          } else {
            strictEqual(table.set(node), known)
            model.set(node.path, node)
          }
          strictEqual(table.size, model.size)
          for (let i = 0; i < PATHS; i++) {
            const asked = makeNode(i, spread)
            strictEqual(find(table, asked), model.get(asked.path))
            checks++
          }
        }
      },
    ),
  )
  ok(checks > 0)
})

test('a large table shrinks once it is empty', () => {
  const table = new PendingTable()
  const nodes = Array.from({ length: 5000 }, (_, i) => makeNode(i, 5000))
  for (const node of nodes) table.set(node)
  deepStrictEqual(
    nodes.map(node => find(table, node)),
    nodes,
  )
  for (const node of nodes) table.delete(node)
  strictEqual(table.size, 0)
  strictEqual(find(table, nodes[0]!), undefined)
})
