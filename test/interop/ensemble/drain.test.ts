/** Clients during a rolling restart. */

import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { TestRandom } from '../../../lib/base/testing/random.ts'
import { SEED } from '../../../tools/test-helpers/seed.ts'
import { Client, ok } from '../harness/client.ts'
import { ClosedError, type ConnectKnobs } from '../harness/raw-client.ts'
import { pause } from '../harness/wait.ts'
import { type Ensemble, type Member, OUR_OBSERVER, OURS, withEnsemble } from './ensemble.ts'
import { assertSameState, syncWith } from './state.ts'

const WRITERS = 16
const THINK_MAX_MS = 30
const RETRY_MS = 20
const SETTLE_MS = 300

/** Creates znodes through any member that accepts its session. Every name is used once. */
class Writer {
  readonly #id: number
  readonly #ports: readonly number[]
  readonly #random: TestRandom
  #session: ConnectKnobs | undefined = undefined
  #lastZxid = 0n
  #created = 0
  /** Requests whose connection ended before the answer came. */
  readonly unanswered: string[] = []
  reconnects = -1
  isStopped = false

  constructor(id: number, ports: readonly number[]) {
    this.#id = id
    this.#ports = ports
    this.#random = new TestRandom(SEED * WRITERS + id)
  }

  get created(): number {
    return this.#created
  }

  async run(): Promise<void> {
    for (let at = this.#id; !this.isStopped; at++) {
      try {
        const knobs = { lastZxidSeen: this.#lastZxid, ...this.#session }
        const client = await Client.connect(this.#ports[at % this.#ports.length]!, knobs)
        this.#session = client.credentials
        this.reconnects++
        await this.#write(client)
        if (this.isStopped) await client.close()
      } catch (error) {
        if (!(error instanceof ClosedError) && !isRefused(error)) throw error
        await pause(RETRY_MS)
      }
    }
  }

  async #write(client: Client): Promise<void> {
    while (!this.isStopped) {
      await pause(this.#random.int(THINK_MAX_MS))
      if (client.raw.isClosed) throw new ClosedError('the member has closed the connection')
      const path = `/drain/${this.#id}-${this.#created}-${this.unanswered.length}`
      let answer: Awaited<ReturnType<Client['create']>>
      try {
        answer = await client.create(path)
      } catch (error) {
        this.unanswered.push(path)
        throw error
      }
      ok(answer)
      this.#lastZxid = answer.zxid
      this.#created++
    }
  }
}

function isRefused(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException
  return code === 'ECONNREFUSED' || code === 'ECONNRESET'
}

/** Restarts the leader last, as an administrator does. */
async function restartAll(ensemble: Ensemble): Promise<void> {
  const leader = await ensemble.leader()
  const others = ensemble.members.filter(member => member !== leader)
  for (const { id, server } of [...others, leader]) {
    await server.terminate()
    assert.equal(server.exitCode, 0, `member ${id} stops with exit code 0`)
    await server.launch()
    await ensemble.awaitServing()
    await pause(SETTLE_MS)
  }
}

async function existing(member: Member, paths: readonly string[]): Promise<readonly string[]> {
  await syncWith(member)
  const client = await member.connect()
  const found: string[] = []
  for (const path of paths) if ((await client.exists(path)).err === 0) found.push(path)
  await client.close()
  return found
}

void describe('ours: a rolling restart', () => {
  void test(`a stopping member answers every request that it has read, seed ${SEED}`, async context => {
    await withEnsemble([OURS, OURS, OURS, OUR_OBSERVER], {}, async ensemble => {
      const client = await ensemble.member(1).connect()
      ok(await client.create('/drain'))
      await client.close()
      const ports = ensemble.members.map(({ port }) => port)
      const writers = Array.from({ length: WRITERS }, (_, i) => new Writer(i, ports))
      const running = writers.map(async writer => writer.run())
      await restartAll(ensemble)
      for (const writer of writers) writer.isStopped = true
      await Promise.all(running)
      const unanswered = writers.flatMap(writer => writer.unanswered)
      const created = writers.reduce((sum, writer) => sum + writer.created, 0)
      const reconnects = writers.reduce((sum, writer) => sum + writer.reconnects, 0)
      context.diagnostic(JSON.stringify({ created, reconnects, unanswered: unanswered.length }))
      assert.ok(created > WRITERS * 10, `${created} znodes were created`)
      assert.ok(reconnects >= WRITERS, `clients reconnected ${reconnects} times`)
      // A request may be lost with the connection, but only if no member has read it.
      assert.deepEqual(
        await existing(ensemble.member(1), unanswered),
        [],
        'unanswered requests had no effect',
      )
      await assertSameState(ensemble)
    })
  })

  void test('a leader without a successor causes no election', async () => {
    const cfg = { standaloneEnabled: false }
    await withEnsemble([OURS, OUR_OBSERVER], { cfg }, async ({ members: [leader] }) => {
      assert.ok(leader !== undefined)
      await leader.server.terminate()
      assert.equal(leader.logged(/hands over/), undefined)
      assert.ok(leader.logged(/"stopped"/) !== undefined)
    })
  })
})
