/**
 * The mixes of watchers that need the most memory, on a member in a control group of 256 MiB. Needs
 * root. Each mix is written until the member has disconnected a watcher that stopped reading.
 * `WATCHER_MIXES=all` adds the mixes that take longer.
 */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { test } from 'node:test'
import { AnswerFrames, RequestFrames } from '../../../lib/wire/frames/client-frames.ts'
import { OpCode, Xid } from '../../../lib/wire/opcodes.ts'
import { type MultiOp, writeMulti } from '../../../lib/wire/records/proto.ts'
import {
  firstWrites,
  HARD_MIXES,
  type WatcherMix,
  watchingRead,
  watchRequests,
  writesOf,
} from '../../../node/pipeline/testing/watcher-mixes.ts'
import { startServer } from '../harness/server.ts'
import { until } from '../harness/wait.ts'
import { builtMember } from './built-member.ts'
import { anonymousMib, MemoryGroups, WITH_GROUPS } from './control-groups.ts'
import { figures, SLOW_MS } from './figures.ts'

const TIMEOUT_MS = 1_800_000
const STEPS_PER_MULTI = 100
/** Far more than any mix needs to fill the kernel's buffers and then the member's limit. */
const STEPS_MAX = 400_000

/** It only counts its events, because a member can send millions of them. */
class CountingClient {
  events = 0
  readonly socket: Socket
  readonly #answered: ((err: number) => void)[] = []

  constructor(port: number) {
    const answers = new AnswerFrames({
      greeted: () => {},
      answered: (xid, _zxid, err) => {
        if (xid === Xid.notification) this.events++
        else this.#answered.shift()?.(err)
      },
    })
    this.socket = connect({ port, host: '127.0.0.1' })
    this.socket.on('data', (chunk: Buffer) => answers.received(chunk)).on('error', () => {})
    this.socket.on('close', () => {
      for (const answer of this.#answered.splice(0)) answer(Number.NaN)
    })
    this.socket.write(new RequestFrames().connect({ timeOut: TIMEOUT_MS }).take())
  }

  send(requests: readonly MultiOp[]): void {
    const frames = new RequestFrames()
    for (const { type, write } of requests) frames.request(1, type, write)
    this.socket.write(frames.take())
  }

  async ask(requests: readonly MultiOp[]): Promise<void> {
    assert.ok(!this.socket.destroyed, 'a client that reads stays connected')
    const errors = requests.map(() => new Promise(resolve => this.#answered.push(resolve)))
    this.send(requests)
    assert.deepEqual(new Set(await Promise.all(errors)), new Set([0]))
  }
}

async function play(mix: WatcherMix, port: number, clients: CountingClient[]): Promise<number> {
  for (let i = 0; i <= mix.sessions; i++) {
    clients.push(new CountingClient(port))
    await once(clients[i]!.socket, 'connect')
  }
  const [writer, ...watchers] = clients as [CountingClient, ...CountingClient[]]
  await writer.ask(firstWrites(mix))
  await Promise.all(watchers.map((watcher, i) => watcher.ask(watchRequests(mix, i))))
  const stalled = watchers.slice(0, mix.stalled)
  for (const { socket } of stalled) socket.pause()
  let step = 0
  // The connection that asks for the figures counts too.
  while ((await figures(port))('num_alive_connections') > clients.length) {
    assert.ok(step < STEPS_MAX, 'a watcher that reads nothing is disconnected')
    for (const end = step + 10 * STEPS_PER_MULTI; step < end; step += STEPS_PER_MULTI) {
      const first = step
      if (mix.isAsking) for (const watcher of stalled) watcher.send([watchingRead(mix, first)])
      const parts = Array.from({ length: STEPS_PER_MULTI }, (_, i) => writesOf(mix, first + i))
      await writer.ask([{ type: OpCode.multi, write: out => writeMulti(out, parts.flat()) }])
    }
  }
  const readers = watchers.slice(mix.stalled)
  const haveAll = (): boolean => readers.every(({ events }) => events === 2 * step)
  await until('the other watchers have all events', haveAll, SLOW_MS, 100)
  return step
}

const QUICK_MIXES = new Set(['an ACL for each znode', 'direct events between shared ones'])
const MIXES = Object.entries(HARD_MIXES).filter(
  ([name]) => process.env['WATCHER_MIXES'] === 'all' || QUICK_MIXES.has(name),
)

for (const [name, mix] of MIXES) {
  void test(`watchers that stall harm no member: ${name}`, WITH_GROUPS, async t => {
    process.env['ZKCLUSTER_ENTRY'] ??= await builtMember()
    const groups = new MemoryGroups([256])
    await groups.prepare()
    const cfg = { maxClientCnxns: 0, maxSessionTimeout: TIMEOUT_MS, forceSync: 'no' }
    const server = await startServer('ours', { cfg, prefix: groups.prefixOf(1) })
    const clients: CountingClient[] = []
    let peakMib = 0
    const sampling = setInterval(() => (peakMib = Math.max(peakMib, anonymousMib(server.pid))), 50)
    try {
      t.diagnostic(`${2 * (await play(mix, server.port, clients))} writes`)
      assert.ok(server.isRunning)
    } finally {
      t.diagnostic(`at most ${Math.round(peakMib)} MiB`)
      clearInterval(sampling)
      for (const { socket } of clients) socket.destroy()
      await server.stop()
      groups.stop()
    }
  })
}
