import { equal } from 'node:assert/strict'
import { test } from 'node:test'
import { parseMembership } from '../../lib/wire/config-string.ts'
import { ErrorCode } from '../../lib/wire/errors.ts'
import { OpCode } from '../../lib/wire/opcodes.ts'
import * as proto from '../../lib/wire/records/proto.ts'
import type { TestClient } from './testing/client.ts'
import { TestMember } from './testing/member.ts'

const { badArguments, marshallingError, noAuth } = ErrorCode
const MEMBERS = 'server.1=a:1:2:participant;3\nserver.2=b:1:2:participant;3\nversion=0'
const OBSERVER = 'server.5=c:1:2:observer;3'

/** New members, and the result with standalone mode enabled and disabled. */
const TABLE = [
  ['', badArguments, marshallingError],
  [' \n', badArguments, marshallingError],
  ['#x', badArguments, marshallingError],
  ['version=5', badArguments, marshallingError],
  ['group.1=1', marshallingError, marshallingError],
  [OBSERVER, marshallingError, marshallingError],
  ['a=b', badArguments, badArguments],
] as const

function clientOf(standaloneEnabled: boolean): TestClient {
  const committed = parseMembership(MEMBERS, false)
  const state = { committed, lastSeen: committed, synced: new Set([1, 2]) }
  const nothing = (): void => {}
  const calls = {
    forward: nothing,
    answer: nothing,
    sync: nothing,
    mayExpire: () => true,
    onWrongTree: nothing,
  }
  const ensemble = { ...calls, state: () => state }
  const config = { reconfigEnabled: true, standaloneEnabled }
  return new TestMember({ config, serverId: 1, ports: { ensemble } }).connect()
}

/** The result of a reconfig. */
function reconfig(client: TestClient, wanted: Partial<proto.ReconfigRequest>): number {
  const nothing = { joiningServers: '', leavingServers: '', newMembers: null, curConfigId: -1n }
  const request = { ...nothing, ...wanted }
  client.ask(OpCode.reconfig, writer => proto.reconfigRequest.write(writer, request))
  client.member.settle()
  return client.last.err
}

test('a reconfig without participants is refused as by Apache', () => {
  for (const standaloneEnabled of [true, false]) {
    const client = clientOf(standaloneEnabled)
    for (const [newMembers, alone, never] of TABLE) {
      equal(reconfig(client, { newMembers }), standaloneEnabled ? alone : never, newMembers)
    }
  }
})

test('a joiner may be named by its id alone, as the help of zkCli.sh says', () => {
  const client = clientOf(true)
  // Permissions are checked last, and this client has none.
  equal(reconfig(client, { joiningServers: 'server.3=c:1:2;3' }), noAuth)
  equal(reconfig(client, { joiningServers: '3=c:1:2:observer;3, 4 = d:1:2;3' }), noAuth)
  equal(reconfig(client, { joiningServers: '3=c:1:2' }), badArguments)
  equal(reconfig(client, { joiningServers: '3' }), badArguments)
  equal(reconfig(client, { joiningServers: 'c=c:1:2;3' }), marshallingError)
})
