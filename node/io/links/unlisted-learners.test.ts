import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { parseMembership } from '../../../lib/wire/config-string.ts'
import { JOIN_MS, UnlistedLearners } from './unlisted-learners.ts'

test('only a learner that is not added in time causes a warning', t => {
  t.mock.timers.enable({ apis: ['setTimeout'] })
  const warned: unknown[] = []
  const ignore = () => {}
  const learners = new UnlistedLearners({
    trace: ignore,
    debug: ignore,
    info: ignore,
    error: ignore,
    warn: (_event, facts) => warned.push([facts?.['learner'], facts?.['address']]),
  })
  learners.joined(4, '192.0.2.4', 'observer')
  learners.joined(9, '192.0.2.9', 'follower')
  learners.reconfigure(parseMembership('server.4=new:1:2:participant', true))
  t.mock.timers.tick(JOIN_MS - 1)
  deepEqual(warned, [])
  t.mock.timers.tick(1)
  deepEqual(warned, [[9, '192.0.2.9']])
})
