import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { PasswordGuessLimiter } from './guess-limiter.ts'

/** Tries one password after the other until it has to wait. Returns how many were checked. */
function guess(limiter: PasswordGuessLimiter, address: string, nowMs: number): number {
  for (let count = 0; ; count++) {
    const password = `${nowMs} ${count}`
    if (limiter.waitMs(address, password, nowMs) > 0) return count
    limiter.wasWrong(address, password, nowMs)
  }
}

test('an address can guess ten passwords, and then one a second', () => {
  const limiter = new PasswordGuessLimiter()
  equal(guess(limiter, '10.0.0.1', 500), 10)
  equal(limiter.waitMs('10.0.0.1', 'right', 500), 1000)
  deepEqual(
    [1499, 1500, 1501, 4500, 99_500].map(nowMs => guess(limiter, '10.0.0.1', nowMs)),
    [0, 1, 0, 3, 10],
  )
  equal(limiter.waitMs('10.0.0.2', 'right', 99_500), 0)
})

test('a repeated password is checked at once, and is no guess', () => {
  const limiter = new PasswordGuessLimiter()
  const counted = Array.from({ length: 99 }, () => limiter.wasWrong('10.0.0.1', 'old', 0))
  deepEqual([counted[0], counted.filter(Boolean).length], [true, 1])
  equal(guess(limiter, '10.0.0.1', 0), 9)
})

test('an IPv6 network counts as one address, and the oldest addresses are forgotten', () => {
  const limiter = new PasswordGuessLimiter()
  equal(guess(limiter, '2001:db8:0:7:0:0:0:1', 0), 10)
  equal(guess(limiter, '2001:db8:0:7:0:0:0:2', 0), 0)
  equal(guess(limiter, '2001:db8:0:8:0:0:0:1', 0), 10)
  for (let i = 0; i < 9999; i++) limiter.wasWrong(`10.0.${i >> 8}.${i & 255}`, 'x', 0)
  deepEqual(
    [8, 7].map(network => guess(limiter, `2001:db8:0:${network}:0:0:0:1`, 0)),
    [0, 10],
  )
})
