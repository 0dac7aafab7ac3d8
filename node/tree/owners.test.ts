import assert from 'node:assert/strict'
import { test } from 'node:test'
import { highWord, lowWord, type Zxid } from '../../lib/wire/ids.ts'
import { DigestLog } from './digests/digest-check.ts'
import { OwnerKind, ownerKind, TTL_MS_MAX, ttlOf, ttlOwnerHigh } from './owner.ts'

test('the meaning of a stored owner depends on the enabled features', () => {
  const { persistent, ephemeral, container, ttl } = OwnerKind
  const off = { extendedTypes: false, emulate353: false }
  const on = { extendedTypes: true, emulate353: false }
  const old = { extendedTypes: true, emulate353: true }
  const table = [
    [0n, persistent, persistent, persistent],
    [0x100000f7d6f0000n, ephemeral, ephemeral, ephemeral],
    [-(1n << 63n), container, container, container],
    [-(1n << 56n) | 5000n, ephemeral, ttl, ttl],
    [-(1n << 63n) | 5000n, ephemeral, ephemeral, ttl],
    [-(1n << 56n) | 0xf7d6f0000000n, ephemeral, ephemeral, ttl],
    [-2n << 56n, ephemeral, ephemeral, ttl],
  ] as const
  for (const [owner, ...kinds] of table) {
    for (const [i, rules] of [off, on, old].entries()) {
      assert.equal(ownerKind(highWord(owner), lowWord(owner), rules), kinds[i], `${owner} ${i}`)
    }
  }
})

test('the owner field can store a TTL of 40 bits', () => {
  for (const ttlMs of [1, 0x7fff_ffff, 0x8000_0000, 0xffff_ffff, 0x1_0000_0000, TTL_MS_MAX]) {
    assert.equal(ttlOf(ttlOwnerHigh(ttlMs), ttlMs | 0), ttlMs)
  }
})

test('the digest is kept at every 128th zxid, the newest thousand of them', () => {
  const digests = new DigestLog()
  let asked = 0
  for (let counter = 1; counter <= 128 * 1100; counter++) {
    digests.after(((5n << 32n) | BigInt(counter)) as Zxid, {
      get digest() {
        return BigInt(++asked)
      },
    })
  }
  assert.equal(asked, 1100)
  assert.equal(digests.recorded.length, 1024)
  assert.deepEqual(digests.recorded.at(-1), { zxid: (5n << 32n) | (128n * 1100n), digest: 1100n })
})
