import { deepEqual } from 'node:assert/strict'
import { test } from 'node:test'
import type { AdminAnswer } from './admin-answers.ts'
import { askIdentity, isSameMember, type MemberMarks } from './admin-identity.ts'

const OWN: MemberMarks = { id: 1, clientPorts: [2181], electionPorts: [3888] }
type Server = (client: number, election: number) => Readonly<Record<string, AdminAnswer>>

const fields = (client: number, election: number) => ({
  server_id: 1,
  client_port: client,
  membership: `server.1=zk1:2888:${election}`,
})

const SERVERS: Readonly<Record<string, Server>> = {
  'a member': (...ports) => ({ disk: { ...fields(...ports), instance: 'a' } }),
  'a member of 0.8.0': (...ports) => ({ disk: { server_id: 1 }, diagnostics: fields(...ports) }),
  'a server of Apache': (client, election) => ({
    configuration: { server_id: 1, client_port: client },
    zabstate: { myid: 1, election_address: { all_ports: [election] } },
  }),
}

for (const [name, server] of Object.entries(SERVERS)) {
  test(`${name} is told from a neighbour with the same id by either of its ports`, async () => {
    const isOwn = async (client: number, election: number, known = OWN) =>
      isSameMember(
        known,
        (await askIdentity({ ask: async name => server(client, election)[name] }))!,
      )
    deepEqual([await isOwn(2181, 1), await isOwn(1, 3888)], [true, true])
    deepEqual([await isOwn(2182, 3889), await isOwn(2181, 3888, { ...OWN, id: 2 })], [false, false])
    deepEqual(await isOwn(2181, 3888, { ...OWN, instance: 'b' }), false)
  })
}
