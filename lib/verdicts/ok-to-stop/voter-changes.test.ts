/** The verdicts while the members count different voters. `npm run restarts` proves them. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { type Membership, parseMembership } from '../../wire/config-string.ts'
import type { PortsReach, SelfCheck } from '../../wire/status/self-check.ts'
import { voterListOf } from '../../wire/voter-list.ts'
import { listFindings } from '../findings/comparison.ts'
import type { EnsembleEvidence } from './facts.ts'
import { healthyChecks } from './testing/checks.ts'
import { judgeStops } from './verdict.ts'

const idsIn = (digits: string): number[] => Array.from(digits, Number)
const membershipOf = (digits: string): Membership =>
  parseMembership(
    idsIn(digits)
      .map(id => `server.${id}=zk${id}:2888:3888`)
      .join('\n'),
    true,
  )

/**
 * `lists` has a word for each member from 1 on: the voters that it counts, and after `>` those in its
 * zoo.cfg. A member with `-` is down, and one with `!` stays out.
 */
function ensemble(
  lists: string,
  leader: number,
  change = (check: SelfCheck): SelfCheck => check,
): EnsembleEvidence {
  const words = lists.split(' ')
  const running = words.flatMap((word, i) => (word === '-' ? [] : [i + 1]))
  const checks = healthyChecks(running, leader).map((healthy): SelfCheck => {
    const word = words[healthy.id - 1]!
    const [now = '', next] = word.replace('!', '').split('>')
    const follows = (id: number): boolean =>
      idsIn(now).includes(id) && !words[id - 1]!.includes('!')
    return change({
      ...healthy,
      ...(word.includes('!') && { role: 'none' }),
      list: voterListOf(membershipOf(now), true),
      ...(next !== undefined && { nextMembership: membershipOf(next) }),
      followers: healthy.followers.filter(({ id }) => follows(id)),
      peers: healthy.peers.filter(({ id }) => idsIn(now + (next ?? '')).includes(id)),
    })
  })
  const members = words.map((_, i) => {
    const check = checks.find(({ id }) => id === i + 1)
    return check === undefined ? { id: i + 1, seen: 'silent' as const } : { id: i + 1, check }
  })
  return { membership: membershipOf(words[running[0]! - 1]!.replace(/!|>.*/g, '')), members }
}

function answers(evidence: EnsembleEvidence): string {
  const each = judgeStops(evidence).members.map(({ answer, reasons }) =>
    answer === 'no' ? [...new Set(reasons.map(({ kind }) => kind))].join('+') : answer,
  )
  return each.join(' ')
}

const CASES = [
  ['a new voter has started', '123>1234 123>1234 123>1234 1234', 3, 'yes yes yes yes'],
  ['one follower knows the new voter', '1234 123>1234 123>1234 1234', 3, 'yes yes lists yes'],
  ['only the leader is left to restart', '1234 1234 123>1234 1234', 3, 'yes yes yes yes'],
  ['the new voter was never started', '1234 1234 123>1234 -', 3, 'yes yes down+lists yes'],
  ['a voter is removed from zoo.cfg', '1234>123 1234>123 1234>123 1234', 3, 'yes yes lists yes'],
  ['the leader alone counts the leaving voter', '123 123 1234>123 1234', 3, 'yes yes yes yes'],
  [
    'the leaving voter was stopped first',
    '123 1234>123 1234>123 -',
    3,
    'down+lists down+lists down+lists yes',
  ],
  ['the leaving voter leads', '1234>123 1234>123 1234>123 1234', 4, 'start start start yes'],
  [
    'an election lets a member back in',
    '!123 1234>123 1234>123 1234',
    4,
    'yes start+down+lists start+down+lists yes',
  ],
  [
    'two voters were added at once',
    '123>12345 123>12345 123>12345 12345 12345',
    3,
    'yes yes yes yes yes',
  ],
  [
    'too few of the new voters run',
    '123>1234567 123 123 - - - -',
    1,
    'start yes yes yes yes yes yes',
  ],
  [
    'a restart ends a difference that prevents a quorum',
    '!12345>123 !123 - - -',
    0,
    'yes down+lists unknown unknown unknown',
  ],
] as const

for (const [name, lists, leader, expected] of CASES) {
  test(`who may stop: ${name}`, () => assert.equal(answers(ensemble(lists, leader)), expected))
}

test('the answers do not depend on the member whose list the caller has taken', () => {
  for (const [name, lists, leader, expected] of CASES.filter(each => each[2] > 0)) {
    for (const word of lists.split(' ').filter(each => each !== '-')) {
      const membership = membershipOf(word.replace(/!|>.*/g, ''))
      assert.equal(
        answers({ ...ensemble(lists, leader), membership }),
        expected,
        `${name}, with ${word}`,
      )
    }
  }
})

test("the manual's steps have no fault, and give at most a warning", () => {
  for (const [name, lists, leader] of [...CASES.slice(0, 3), ...CASES.slice(4, 6)]) {
    const stops = judgeStops(ensemble(lists, leader))
    assert.deepEqual(stops.faults, [], name)
    assert.deepEqual(
      listFindings(stops.difference, stops).map(({ level }) => level),
      ['warning'],
      name,
    )
  }
  const done = judgeStops(ensemble('1234 1234 1234 1234', 3))
  assert.deepEqual(listFindings(done.difference, done), [])
})

test('the restart that ends a difference is refused only if the others would lack a quorum', () => {
  const ids = [1, 2, 3, 4, 5]
  const subsets = ids.reduce<number[][]>(
    (sets, id) => [...sets, ...sets.map(set => [...set, id])],
    [[]],
  )
  const isMajority = (voters: number[], running: number[]): boolean =>
    2 * voters.filter(id => running.includes(id)).length > voters.length
  const lists = subsets.filter(({ length }) => length >= 3)
  // Other old lists differ from these only in their ids.
  const olds = lists.filter(list => list.at(-1) === list.length)
  const changes = olds.flatMap(old => lists.flatMap(next => (old === next ? [] : [{ old, next }])))
  const seen = new Set<string>()
  for (const { old, next } of changes) {
    const staying = old.filter(id => next.includes(id))
    // A voter that is being removed keeps the old list, and may still run.
    for (const running of subsets.filter(set => isMajority(old, set) && isMajority(next, set))) {
      if (running.some(id => !old.includes(id) && !next.includes(id))) continue
      // If those voters are a quorum of the old list, they would elect a second leader.
      const leaving = running.filter(id => !next.includes(id))
      if (isMajority(old, leaving)) continue
      const serving = staying.filter(id => running.includes(id))
      for (const [last, leader] of serving.flatMap(a => serving.map(b => [a, b] as const))) {
        const words = ids.map(id => {
          if (!running.includes(id)) return '-'
          if (id === last) return `${old.join('')}>${next.join('')}`
          return (next.includes(id) ? next : old).join('')
        })
        const others = running.filter(id => id !== last)
        const { members } = judgeStops(ensemble(words.join(' '), leader))
        const { answer } = members.find(({ id }) => id === last)!
        const expected = isMajority(next, others) ? 'yes' : 'no'
        assert.equal(answer, expected, `member ${last} of ${words.join(' ')}, led by ${leader}`)
        seen.add(`${last === leader} ${answer}`)
      }
    }
  }
  assert.equal(seen.size, 4, 'both answers occur, for leaders and for followers')
})

test('every "no" has a reason, whatever the lists are', () => {
  const listOf = (id: number) =>
    fc
      .subarray([1, 2, 3, 4, 5])
      .map(ids => [...new Set([...ids, id])].sort((a, b) => a - b).join(''))
  const words = [1, 2, 3, 4, 5].map(id =>
    fc.tuple(listOf(id), listOf(id)).map(both => both.join('>')),
  )
  fc.assert(
    fc.property(fc.tuple(...words), fc.nat(5), (lists, leader) => {
      for (const { answer, reasons } of judgeStops(ensemble(lists.join(' '), leader)).members) {
        assert.equal(reasons.length > 0, answer === 'no')
      }
    }),
    { numRuns: 500 },
  )
})

const failing = (code: 'refused' | 'tls'): PortsReach => {
  return { election: 'it fails', quorum: 'it fails', electionCode: code, quorumCode: code }
}

test('an old address of a voter that has moved keeps no member from stopping, and is no firewall', () => {
  const withOld = (code: 'refused' | 'tls'): EnsembleEvidence =>
    ensemble('123 123 123', 3, check => ({
      ...check,
      peers: check.peers.map(peer => (peer.id === 2 ? { ...peer, now: failing(code) } : peer)),
    }))
  assert.equal(answers(withOld('refused')), 'yes yes yes')
  assert.deepEqual(
    judgeStops(withOld('refused')).faults.map(({ text }) => text),
    [1, 3].map(id => `Member ${id} still uses the old address of member 2.`),
  )
  assert.equal(answers(withOld('tls')), 'yes connection yes', 'the leader could not call back')
})

test('an observer with observerMasterPort needs one follower, or else the leader', () => {
  const answerWith = (...reaches: readonly PortsReach['quorum'][]): string | undefined => {
    const evidence = ensemble('123 123 123 123', 3, check => {
      if (check.id !== 4) return check
      const peers = check.peers.map((peer, i) => {
        const ports = { election: true as const, quorum: reaches[i] ?? null }
        return { ...peer, now: ports, afterRestart: ports }
      })
      return { ...check, role: 'observer', usesObserverMasters: true, peers }
    })
    return answers(evidence).split(' ')[3]
  }
  assert.equal(answerWith('closed', true, null), 'yes')
  assert.equal(answerWith('closed', 'closed', true), 'yes')
  assert.equal(answerWith('closed', 'closed', 'closed'), 'connection')
  assert.equal(answerWith(null, null, 'closed'), 'unknown')
})

test('the remedy names the next step, although the lists in use are the same', () => {
  const remedyOf = (lists: string): string => {
    const stops = judgeStops(ensemble(lists, 3))
    return listFindings(stops.difference, stops)[0]?.remedy ?? ''
  }
  assert.match(
    remedyOf('123>1234 123>1234 123>1234 1234'),
    /^The zoo.cfg of members 1, 2 and 3 has changed/,
  )
  assert.match(remedyOf('123 123 123 1234'), /^If you are removing member 4, .* stop it now/)
  assert.match(
    remedyOf('1234 123>1234 123>1234 -'),
    /^First get member 4 to serve.* of members 2 and 3 has/,
  )
  assert.match(remedyOf('123 123 123 12345 12345'), /^Put the same server lines/)
})
