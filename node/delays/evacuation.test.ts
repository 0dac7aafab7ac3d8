import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import type { DelayFinding } from '../../lib/wire/status/slow-members.ts'
import { areClientsBetterOffElsewhere, ClientEvacuation } from './evacuation.ts'
import { LastingConditions } from './lasting-conditions.ts'
import { reportsOf, VOTERS } from './testing/reports.ts'
import { TrafficMeter } from './traffic.ts'

/** Calls `each` once a second, and returns the seconds at which it had a result. */
function during<T>(seconds: number, each: (second: number) => T | undefined): [number, T][] {
  return Array.from({ length: seconds }, (_, second): [number, T][] => {
    const result = each(second)
    return result === undefined ? [] : [[second, result]]
  }).flat()
}

function rounds(seconds: number, isSlow: (second: number) => boolean, isPausing = isSlow) {
  const evacuation = new ClientEvacuation()
  return during(seconds, at => evacuation.next(isSlow(at), isPausing(at), 1000 * at)).map(
    ([at, { olderThanMs, percentage }]) =>
      `${percentage}% at ${at} from ${at - olderThanMs / 1000}`,
  )
}

test('a lasting problem moves the clients in rounds, and each client once in ten minutes', () => {
  deepEqual(
    rounds(670, () => true),
    [
      '25% at 30 from 30',
      '50% at 36 from 30',
      '100% at 42 from 30',
      '25% at 660 from 660',
      '50% at 666 from 660',
    ],
  )
})

test('each episode begins with the smallest round', () => {
  deepEqual(
    rounds(300, at => at % 100 < 33),
    ['25% at 30 from 30', '25% at 130 from 30', '25% at 230 from 30'],
  )
})

test('no client is moved while the problem fades', () => {
  deepEqual(
    rounds(
      100,
      at => at < 45,
      at => at < 25,
    ),
    [],
  )
})

test('clients are sent away only from a slow process, to healthy members in the same site', () => {
  const slow = (kind: DelayFinding['kind'], member: number) => ({
    kind,
    member,
    others: [],
    delayMs: 900,
  })
  const leaves = (findings: readonly DelayFinding[], areAllNear = true): boolean =>
    areClientsBetterOffElsewhere(1, 3, VOTERS, findings, reportsOf({}, { 3: { areAllNear } }))
  equal(leaves([slow('cpu', 1)]), true)
  equal(leaves([slow('cpu', 1)], false), false, 'a member is far away')
  equal(leaves([slow('network', 1)]), false, 'its clients may be behind the same line')
  equal(leaves([slow('cpu', 1), slow('network', 2)]), false, 'most voters are slow')
  equal(leaves([slow('cpu', 2)]), false, 'another member is slow')
})

test('a condition lasts after 12 s, survives a gap, and is forgotten within 20 s', () => {
  const lasting = new LastingConditions<true>()
  const lasts = during(100, at => {
    const holds = (at < 40 && at !== 20) || at > 90
    lasting.update(new Map(holds ? [['slow', true]] : []), 1000 * at)
    return lasting.lasting.get('slow')
  }).map(([at]) => at)
  deepEqual([lasts[0], lasts.at(-1), lasts.length], [12, 58, 47])
})

test('traffic excuses slow links only if it is large and has risen', () => {
  const isExcused = (beforeMb: number, afterMb: number): boolean => {
    const traffic = new TrafficMeter()
    const heavy = during(120, at =>
      traffic.isHeavy(1e6 * (at < 60 ? beforeMb : afterMb), at >= 63, 1000 * at),
    )
    return heavy.at(-1)![1]
  }
  deepEqual(
    [isExcused(0, 0.4), isExcused(5, 5), isExcused(0, 5), isExcused(5, 12)],
    [false, false, true, true],
  )
})
