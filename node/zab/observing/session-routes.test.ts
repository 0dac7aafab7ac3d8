import assert from 'node:assert/strict'
import { test } from 'node:test'
import { sessionId } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import { SessionRoutes } from './session-routes.ts'

const SESSION = sessionId(0x1234n)

/** The header of a transaction of the session. */
function txn(type: number): Uint8Array {
  return new Writer().long(SESSION).int(1).long(2n).long(3n).int(type).copy()
}

test('a session has moved once it is attached elsewhere, until it ends or the link does', () => {
  const routes = new SessionRoutes()
  const moved = (): boolean[] => [7, 8, undefined].map(route => routes.hasMoved(SESSION, route))
  assert.deepEqual(moved(), [false, false, false])
  routes.attached(SESSION, 7)
  assert.deepEqual(moved(), [false, true, true])
  routes.linkDown(8)
  routes.delivered(txn(OpCode.setData))
  routes.attached(SESSION, undefined)
  assert.deepEqual(moved(), [true, true, false])
  routes.delivered(txn(OpCode.closeSession))
  assert.deepEqual(moved(), [false, false, false])
  routes.attached(SESSION, 7)
  routes.linkDown(7)
  assert.deepEqual(moved(), [false, false, false])
})
