import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import { parseMembership } from '../../../lib/wire/config-string.ts'
import { withOwnHost } from './members.ts'

test('0.0.0.0 in a server line stands for the member that has answered, not for this machine', () => {
  const stated = parseMembership('server.1=0.0.0.0:1:2;3\nserver.2=zk2:1:2;3', true)
  const hosts = withOwnHost(stated, 'zk1').members.map(({ addresses }) => addresses[0]?.host)
  deepEqual(hosts, ['zk1', 'zk2'])
})
