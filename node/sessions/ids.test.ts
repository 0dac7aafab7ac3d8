import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { type SessionId, sessionId } from '../../lib/wire/ids.ts'
import { firstSessionId, isSamePassword, PASSWORD_BYTES, sessionPassword } from './ids.ts'

function hexOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('hex')
}

const anyId = fc.bigInt({ min: -(1n << 63n), max: (1n << 63n) - 1n }).map(sessionId)

const isPasswordOf = (id: SessionId, given: Uint8Array) =>
  isSamePassword(sessionPassword(id), given)

test('session passwords equal those of Apache', () => {
  const table = [
    [0x100000f7d6f0000n, 'e378a704349cc389f90591269d894bbc'],
    [0x100001cb1e80001n, 'bdf2f6728f7e30e08d78111f24337646'],
  ] as const
  for (const [id, password] of table) {
    assert.equal(hexOf(sessionPassword(sessionId(id))), password)
    assert.ok(isPasswordOf(sessionId(id), Buffer.from(password, 'hex')))
  }
})

test('a password is valid for its own session only', () => {
  fc.assert(
    fc.property(
      anyId,
      fc.nat(PASSWORD_BYTES - 1),
      fc.integer({ min: 1, max: 255 }),
      (id, at, x) => {
        const password = sessionPassword(id)
        assert.ok(isPasswordOf(id, password))
        assert.ok(!isPasswordOf(sessionId(id ^ 1n), password))
        assert.ok(!isPasswordOf(id, password.subarray(1)))
        assert.ok(!isPasswordOf(id, Uint8Array.of(...password, 0)))
        password[at]! ^= x
        assert.ok(!isPasswordOf(id, password))
      },
    ),
  )
  assert.ok(!isPasswordOf(sessionId(5n), new Uint8Array(0)))
})

test('session ids begin with the member id and the time', () => {
  const nowMs = 1_795_348_607_645
  const first = firstSessionId(nowMs, 1)
  assert.equal(first >> 56n, 1n)
  assert.equal(first & 0xffffn, 0n)
  assert.equal((first >> 16n) & 0xff_ffff_ffffn, BigInt(nowMs) & 0xff_ffff_ffffn)
  assert.ok(firstSessionId(nowMs + 1, 1) - first === 0x10000n)
  assert.ok(firstSessionId(nowMs, 128) < 0n)
  assert.equal(BigInt.asUintN(64, firstSessionId(nowMs, 255)) >> 56n, 255n)
})

test('the marker of containers is never used as a session id', () => {
  assert.equal(firstSessionId(0, 128), -(1n << 63n) + 1n)
})
