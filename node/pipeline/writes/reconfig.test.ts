import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { parseMembership } from '../../../lib/wire/config-string.ts'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { CONFIG_PATH } from '../../../lib/wire/paths.ts'
import * as proto from '../../../lib/wire/records/proto.ts'
import { type ProposalPort } from '../ports.ts'
import type { TestClient } from '../testing/client.ts'
import { TestMember } from '../testing/member.ts'
import type { EnsembleState } from './write-checks.ts'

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

function clientOf(standaloneEnabled: boolean, changes: Partial<EnsembleState> = {}): TestClient {
  const committed = parseMembership(MEMBERS, false)
  const state = { committed, lastSeen: committed, synced: new Set([1, 2]), ...changes }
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

const line = (id: number, role = 'participant') => `server.${id}=h${id}:1:2:${role};0.0.0.0:3`
const THREE = parseMembership([line(1), line(2), line(3), 'version=7'].join('\n'), false)
const GROUPED = parseMembership(`${MEMBERS}\ngroup.1=1:2`, false)
const ALL = { synced: new Set([1, 2, 3, 4]) }
const { badVersion, newConfigNoQuorum, reconfigInProgress } = ErrorCode

type Change = readonly [
  Partial<proto.ReconfigRequest>,
  result: number | string[],
  Partial<EnsembleState>?,
]

/** Unless a row says otherwise, member 3 is down. */
const CHANGES: Record<string, Change> = {
  'removes the voter that is down': [{ leavingServers: '3' }, [line(1), line(2)]],
  'keeps a voter that the quorum needs': [{ leavingServers: '2' }, newConfigNoQuorum],
  'adds no absent voter that costs the quorum': [{ joiningServers: line(4) }, newConfigNoQuorum],
  'replaces a voter': [
    { joiningServers: line(4), leavingServers: '2' },
    [line(1), line(3), line(4)],
    ALL,
  ],
  'removes before it adds': [
    { joiningServers: line(3, 'observer'), leavingServers: '3' },
    [line(1), line(2), line(3, 'observer')],
  ],
  'takes a whole new list': [{ newMembers: `${line(1)}\n${line(4)}` }, [line(1), line(4)], ALL],
  'accepts the present version': [{ leavingServers: '3', curConfigId: 7n }, [line(1), line(2)]],
  'refuses version 0': [{ leavingServers: '3', curConfigId: 0n }, badVersion],
  'refuses a later version': [{ leavingServers: '3', curConfigId: 8n }, badVersion],
  'is refused during another one': [
    { leavingServers: '3' },
    reconfigInProgress,
    { lastSeen: { ...THREE, version: 8n } },
  ],
  'counts no observer as the second voter': [
    { joiningServers: line(2, 'observer'), leavingServers: '3' },
    badArguments,
  ],
  'refuses a joiner with a used address': [
    { joiningServers: 'server.4=h1:1:2;3' },
    badArguments,
    ALL,
  ],
  'refuses a list that uses an address twice': [
    { newMembers: `${line(1)}\nserver.2=h1:1:2;3` },
    badArguments,
  ],
  'does not edit groups': [
    { joiningServers: line(4) },
    badArguments,
    { committed: GROUPED, lastSeen: GROUPED },
  ],
}

for (const [name, [request, result, state]] of Object.entries(CHANGES)) {
  test(`a reconfig ${name}`, () => {
    const client = clientOf(true, { committed: THREE, lastSeen: THREE, ...state })
    client.connection.addId({ scheme: 'super', id: '' })
    equal(reconfig(client, request), typeof result === 'number' ? result : ErrorCode.ok)
    if (typeof result === 'number') return
    const { tree, lastZxid } = client.member.database
    const text = Buffer.from(tree.data(tree.find(CONFIG_PATH))!).toString()
    deepEqual(text.split('\n'), [...result, `version=${lastZxid.toString(16)}`])
  })
}

test('a reconfig may leave one voter if standalone mode is off', () => {
  const client = clientOf(false)
  client.connection.addId({ scheme: 'super', id: '' })
  equal(reconfig(client, { leavingServers: '2' }), ErrorCode.ok)
})

test('a reconfig passes a full tree, and hands its members to consensus', t => {
  const client = clientOf(false)
  const propose = t.mock.method<ProposalPort, 'propose'>(client.member.log, 'propose')
  client.member.pipeline.memory.tree.ofOthers = { bytes: 1 }
  client.connection.addId({ scheme: 'super', id: '' })
  equal(reconfig(client, { joiningServers: OBSERVER, leavingServers: '2, 9' }), ErrorCode.ok)
  deepEqual(
    propose.mock.calls[0]?.arguments[1]?.members.map(({ id }) => id),
    [1, 5],
  )
})
