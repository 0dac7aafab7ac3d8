import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { LockedOutVoters, type VoterActivity } from './locked-out-voters.ts'

const CALL_LIMIT_MS = 20_000
const REVIEW_MS = 500
const VOTER = 4

function watch() {
  const voters = new LockedOutVoters(CALL_LIMIT_MS)
  let nowMs = 0
  /** Reviews for a minute, and returns after how long the voter first counted as locked out. */
  const spend = (epoch: number, activity: VoterActivity): number | undefined => {
    let foundAfterMs: number | undefined
    for (let ms = 0; ms < 60_000; ms += REVIEW_MS, nowMs += REVIEW_MS) {
      voters.update(epoch, new Map([[VOTER, activity]]), nowMs)
      if (voters.ids(nowMs).includes(VOTER)) foundAfterMs ??= ms
    }
    return foundAfterMs
  }
  return { voters, spend }
}

function speedOf(ms: number | undefined): string {
  if (ms === undefined) return 'never'
  if (ms < 1000) return 'at once'
  return ms > CALL_LIMIT_MS ? 'after the call limit' : 'soon'
}

test('a voter counts as locked out once it has had the time to connect', () => {
  const cases: [string, [number, VoterActivity][], string][] = [
    ['it serves', [[1, 'serving']], 'never'],
    ['it is down', [[1, 'silent']], 'never'],
    ['nothing is known about its past', [[1, 'leaderless']], 'after the call limit'],
  ]
  for (const [before, sameLeader, newLeader] of [
    ['serving', 'soon', 'soon'],
    ['silent', 'soon', 'after the call limit'],
    ['leaderless', 'at once', 'after the call limit'],
  ] as const) {
    const under = (epoch: number): [number, VoterActivity][] => [
      [1, before],
      [epoch, 'leaderless'],
    ]
    cases.push([`it was ${before} under this leader`, under(1), sameLeader])
    cases.push([`it was ${before} under the former leader`, under(2), newLeader])
  }
  for (const [label, steps, expected] of cases) {
    const { spend } = watch()
    equal(speedOf(steps.map(step => spend(...step)).at(-1)), expected, label)
  }
})

test('after a hand-over for a voter, that voter counts again only once it has served', () => {
  const { spend, voters } = watch()
  spend(1, 'leaderless')
  voters.onHandedOver([VOTER])
  const steps = ['leaderless', 'silent', 'leaderless', 'serving', 'leaderless'] as const
  deepEqual(
    steps.map(activity => speedOf(spend(3, activity))),
    ['never', 'never', 'never', 'never', 'soon'],
  )
})
