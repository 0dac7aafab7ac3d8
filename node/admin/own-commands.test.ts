import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { shedRequestBody } from '../../lib/base/rebalance.ts'
import { OWN_COMMANDS } from './own-commands.ts'
import { recoveryTokenOf } from './quorum-commands.ts'
import { IntervalLimiter } from './rate-limiter.ts'
import { shedConnections } from './shed-command.ts'
import { FAKE_QUORUM, fakeView } from './testing/view.ts'

test('a command acts only on valid arguments, and a refusal is a conflict', async () => {
  const whileServing = recoveryTokenOf(fakeView({ quorum: () => FAKE_QUORUM }))
  for (const [name, query, status, ...expected] of [
    ['recover', {}, 200, undefined],
    ['recover', { voters: '1,3', token: recoveryTokenOf(fakeView()) }, 200, [1, 3]],
    ['recover', { voters: '9' }, 409, [9]],
    ['recover', { voters: 'x' }, 400],
    ['recover', { token: whileServing }, 409],
    ['hand_over', {}, 200, undefined],
    ['hand_over', { to: '0' }, 200, 0],
    ['hand_over', { to: '9' }, 409, 9],
    ['hand_over', { to: '1.5' }, 400],
    ['log_level', { level: 'debug' }, 200, 'debug'],
    ['log_level', { level: 'loud' }, 400],
  ] as const) {
    const calls: unknown[] = []
    const act = (argument: unknown): string | undefined => {
      calls.push(argument)
      return status === 409 ? 'not now' : undefined
    }
    const view = fakeView({
      recover: async ids => act(ids),
      handOver: to => act(to) ?? null,
      setLogLevel: act,
    })
    const outcome = await OWN_COMMANDS.get(name)!(view, new Map(Object.entries<string>(query)))
    deepEqual([outcome.status, calls], [status, expected], `${name} ${JSON.stringify(query)}`)
  }
})

test('shed_connections withdraws the member first, and closes nothing for an invalid request', async () => {
  const full = { percentage: 100, exemptsOwners: true, unreadySeconds: 600 }
  for (const [body, ...expected] of [
    [shedRequestBody(full), 600_000, full],
    [{ percentage: '7.9' }, { percentage: 7, exemptsOwners: false }],
    [
      { percentage: 0, unready_seconds: 0 },
      0,
      { percentage: 0, exemptsOwners: false, unreadySeconds: 0 },
    ],
    [null],
    ...[101, -1, '', true].map(percentage => [{ percentage }]),
    [{ percentage: 5, exempt_ephemeral_owners: 'false' }],
    [{ percentage: 5, unready_seconds: 601 }],
  ]) {
    const calls: unknown[] = []
    const view = fakeView({
      withdraw: ms => calls.push(ms),
      shedConnections: async request => calls.push(request),
    })
    const { status } = await shedConnections(view, JSON.stringify(body))
    deepEqual([status, calls], [expected.length > 0 ? 200 : 400, expected], JSON.stringify(body))
  }
  const closing = (count?: number) =>
    shedConnections(fakeView({ shedConnections: async () => count }), '{"percentage":5}')
  deepEqual((await closing(0)).fields, { connections_shed: 0, percentage_requested: 5 })
  equal((await closing()).status, 409)
  equal((await shedConnections(fakeView(), '{')).status, 400)
})

test('a refused use does not prolong the wait', () => {
  const limiter = new IntervalLimiter(100)
  deepEqual(
    [0, 99, 100, 150].map(nowMs => limiter.tryUse(nowMs)),
    [true, false, true, false],
  )
  deepEqual([limiter.waitMs(170), limiter.waitMs(999)], [30, 0])
})
