/**
 * Our client against Apache's members and ours, with single servers and with ensembles that lose
 * members.
 */
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { connect, type WatchEvent, type ZkClient, ZkError } from '../../../client/io/index.ts'
import { playScenes } from '../../../client/io/testing/scenes.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { type Ensemble, type Member, withEnsemble } from '../ensemble/ensemble.ts'
import { type Server, serverKinds, startServer } from '../harness/server.ts'
import { pause, until } from '../harness/wait.ts'
import { guardedServer, testLogins } from './logins.ts'

/** Timeout of a client that must keep its session while members restart. */
const LONG_TIMEOUT_MS = 30_000
const READ_ONLY_MODE = {
  cfg: {
    localSessionsEnabled: true,
    localSessionsUpgradingEnabled: true,
    maxSessionTimeout: LONG_TIMEOUT_MS,
  },
  jvm: { 'readonlymode.enabled': true },
}
const SESSION_TIMEOUT_MS = 6000
/** Timeout of a client that sends requests while there is no quorum to answer. */
const SHORT_TIMEOUT_MS = 2000

const [securePort = 0] = await freePorts(1)

void describe('apache: our client', () => {
  let server: Server | undefined
  before(async () => {
    server = await startServer('apache', guardedServer(securePort))
  })
  after(async () => server?.stop())
  const declare = (name: string, play: () => Promise<void>): void => void test(name, play)
  const addresses = (): string => server?.connectString ?? ''
  playScenes(declare, addresses)
  testLogins(declare, addresses, securePort)
})

for (const kind of serverKinds()) {
  void test(`${kind}: our client continues while members are killed`, async () => {
    await withEnsemble([{ kind }, { kind }, { kind }], READ_ONLY_MODE, async ensemble => {
      const addresses = ensemble.members.map(({ port }) => `127.0.0.1:${port}`).join()
      const options = { sessionTimeoutMs: SESSION_TIMEOUT_MS }
      const zk = await connect(addresses, { sessionTimeoutMs: LONG_TIMEOUT_MS })
      const reader = await connect(addresses, { ...options, readOnly: true })
      try {
        // Other members know only sessions that own an ephemeral znode.
        await zk.create('/own', null, { mode: 'ephemeral' })
        await reader.create('/reader', null, { mode: 'ephemeral' })
        await outlivesItsMember(ensemble, zk, reader)
        await endsWithoutQuorum(ensemble, reader, addresses)
        // Sessions expire only while there is a leader.
        assert.ok((await zk.exists('/own')) !== undefined)
      } finally {
        await Promise.all([zk.close(), reader.close()])
      }
    })
  })
}

function memberOf(ensemble: Ensemble, zk: ZkClient): Member {
  const member = ensemble.members.find(({ port }) => zk.server === `127.0.0.1:${port}`)
  assert.ok(member !== undefined, `${zk.server} is a member`)
  return member
}

async function outlivesItsMember(ensemble: Ensemble, zk: ZkClient, other: ZkClient): Promise<void> {
  const id = zk.session?.id
  const events: string[] = []
  const note = ({ type, path }: WatchEvent): void => void events.push(`${type} ${path}`)
  await zk.create('/watched')
  await zk.create('/many')
  await zk.getData('/watched', { watch: note })
  await zk.addWatch('/many', { watch: note })
  const killed = memberOf(ensemble, zk)
  const writes = Array.from({ length: 100 }, async (_, i) => outcomeOf(zk.create(`/many/${i}`)))
  await writes[0]
  await killed.server.kill()
  const outcomes = await Promise.all(writes)
  // Requests that the client made before it reconnected are answered afterwards.
  await zk.sync()
  const { children } = await zk.getChildren('/many')
  for (const [i, outcome] of outcomes.entries()) {
    if (outcome !== 'unknown') assert.equal(children.includes(`${i}`), outcome === 'happened')
  }
  assert.equal(zk.session?.id, id)
  assert.notEqual(memberOf(ensemble, zk), killed)
  assert.ok((await zk.exists('/own')) !== undefined)
  assert.ok(events.includes('reconnected /many'))
  await other.setData('/watched', 'x')
  await until('the watch was restored', () => events.includes('dataChanged /watched'))
  await killed.server.start()
  await ensemble.awaitServing()
}

async function endsWithoutQuorum(
  ensemble: Ensemble,
  reader: ZkClient,
  addresses: string,
): Promise<void> {
  const hasty = await connect(addresses, { sessionTimeoutMs: SHORT_TIMEOUT_MS })
  const id = reader.session?.id
  const [first, second] = ensemble.members
  await Promise.all([first?.server.kill(), second?.server.kill()])
  const outcome = outcomeOf(hasty.create('/late'))
  // Timers of one process fire in order, so a busy machine delays this one as much as the client's.
  const late = pause(SHORT_TIMEOUT_MS + 500, 'still waiting')
  assert.match(await Promise.race([outcome, late]), /^(did not happen|unknown)$/)
  await until('reads continue', () => reader.state === 'read-only')
  assert.ok((await reader.exists('/watched')) !== undefined)
  await assert.rejects(reader.create('/late'), { code: 'notReadOnly', mayHaveHappened: false })
  await Promise.all([first?.server.start(), second?.server.start()])
  await until('writes continue', () => reader.state === 'connected')
  await reader.setData('/watched', 'y')
  assert.equal(reader.session?.id, id)
  await hasty.close()
}

type WriteOutcome = 'happened' | 'did not happen' | 'unknown'

async function outcomeOf(write: Promise<unknown>): Promise<WriteOutcome> {
  try {
    await write
    return 'happened'
  } catch (error) {
    assert.ok(error instanceof ZkError, String(error))
    return error.mayHaveHappened ? 'unknown' : 'did not happen'
  }
}
