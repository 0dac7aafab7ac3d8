/**
 * Compares the memory that the budget counts with what is left after a garbage collection. It needs
 * a process of its own, because the objects of other tests would change the measurements.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { TestRandom } from '../../../lib/base/testing/random.ts'
import { RequestFrames } from '../../../lib/wire/frames/client-frames.ts'
import type { MultiOp } from '../../../lib/wire/records/proto.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import { seeds } from '../../../tools/test-helpers/seed.ts'
import type { Connection, Transport } from '../../pipeline/connections/connection.ts'
import { fixedMemory } from '../../pipeline/memory/system-memory.ts'
import { TestMember } from '../../pipeline/testing/member.ts'
import {
  anyMix,
  firstWrites,
  HARD_MIXES,
  type WatcherMix,
  watchingRead,
  watchRequests,
  writesOf,
} from '../../pipeline/testing/watcher-mixes.ts'

const MIB = 1 << 20
const UNREAD_MAX_BYTES = 8 * MIB
/** Compiled code and the buffers that are kept for reuse change between two measurements. */
const NOISE_BYTES = 0.75 * MIB
const STEPS = 6000
const STEPS_PER_TURN = 50

setFlagsFromString('--expose-gc')
const collectGarbage = runInNewContext('gc')

async function retainedBytes(): Promise<number> {
  // The memory of array buffers is freed some time after the collection that has found them.
  for (let i = 0; i < 3; i++) {
    collectGarbage()
    await setImmediate()
  }
  const { arrayBuffers, heapUsed } = process.memoryUsage()
  return heapUsed + arrayBuffers
}

/** Unlike `TestClient`, it keeps nothing but the output that it hasn't read, as a socket does. */
class Socket implements Transport {
  readonly connection: Connection
  isReading = true
  #held: Uint8Array[] = []
  #gathered: Writer | undefined = undefined
  #bytes = 0
  readonly #member: TestMember

  constructor(member: TestMember, port: number) {
    this.#member = member
    this.connection = member.pipeline.accept(this, { address: '::1', port }, { secure: false })
    member.pipeline.receive(this.connection, new RequestFrames().connect().take())
    member.settle()
  }

  ask(requests: readonly MultiOp[]): void {
    const frames = new RequestFrames()
    for (const { type, write } of requests) frames.request(1, type, write)
    this.#member.pipeline.receive(this.connection, frames.take())
  }

  resumeReading(): void {
    this.isReading = true
    this.destroy()
    this.#member.pipeline.drained(this.connection)
  }

  send(bytes: Uint8Array, length: number): boolean {
    if (this.isReading) return true
    const isFirst = this.#bytes === 0
    this.#bytes += length
    if (isFirst) this.#held.push(bytes)
    else (this.#gathered ??= new Writer(length)).raw(bytes, 0, length)
    if (this.#gathered !== undefined && this.#gathered.length > 4096) {
      this.#held.push(this.#gathered.copy())
      this.#gathered = undefined
    }
    return !isFirst
  }

  queuedBytes(): number {
    return this.#bytes
  }

  destroy(): void {
    this.#held = []
    this.#gathered = undefined
    this.#bytes = 0
  }

  pause(): void {}
  resume(): void {}
  end(): void {}
}

async function play(mix: WatcherMix, steps: number): Promise<string> {
  const config = { 'client.unreadMaxBytes': UNREAD_MAX_BYTES }
  const member = new TestMember({ config, ports: { memory: fixedMemory(256 * MIB) } })
  const { pipeline, timers } = member
  const writer = new Socket(member, 0)
  const write = (requests: readonly MultiOp[]): void => {
    writer.ask(requests)
    do {
      member.settle()
      member.clock.nowMs += 1
      timers.ring()
    } while (member.undelivered > 0 || writer.connection.isPaused)
    member.forgetLog()
  }
  const measure = async () => {
    pipeline.cycle(() => pipeline.memory.review())
    const { clientsBytes, clientsMaxBytes } = pipeline.memory
    return { counted: clientsBytes - clientsMaxBytes, real: await retainedBytes() }
  }
  write(firstWrites(mix))
  const watchers = Array.from({ length: mix.sessions }, (_, i) => new Socket(member, 1 + i))
  for (const [i, watcher] of watchers.entries()) watcher.ask(watchRequests(mix, i))
  const stalled = watchers.slice(0, mix.stalled)
  const run = (from: number, to: number): void => {
    for (let step = from; step < to; step += STEPS_PER_TURN) {
      if (mix.isAsking) for (const watcher of stalled) watcher.ask([watchingRead(mix, step)])
      write(Array.from({ length: STEPS_PER_TURN }, (_, i) => writesOf(mix, step + i)).flat())
    }
  }
  run(0, 500)
  const before = await measure()
  for (const watcher of stalled) watcher.isReading = false
  const report: string[] = []
  const compare = async (mostBytes: number): Promise<void> => {
    const now = await measure()
    const [counted, real] = [now.counted - before.counted, now.real - before.real]
    const text = `${(counted / MIB).toFixed(1)} MiB counted, ${(real / MIB).toFixed(1)} retained`
    report.push(text)
    assert.ok(real <= 1.1 * Math.max(0, counted) + NOISE_BYTES, text)
    assert.ok(real <= mostBytes + NOISE_BYTES, text)
    // Counting far too much would disconnect clients without need.
    assert.ok(counted <= 2 * Math.max(0, real) + NOISE_BYTES, text)
  }
  for (const [from, to] of [
    [0, 1],
    [1, 4],
    [4, 10],
  ] as const) {
    run((from * steps) / 10, (to * steps) / 10)
    await compare(1.1 * UNREAD_MAX_BYTES)
  }
  const readers = watchers.slice(mix.stalled)
  assert.ok([writer, ...readers].every(({ connection }) => connection.isOpen))
  for (const watcher of stalled) watcher.resumeReading()
  write([])
  await compare(NOISE_BYTES)
  return report.join('; ')
}

for (const [name, mix] of Object.entries(HARD_MIXES)) {
  test(`the counted memory is the retained memory: ${name}`, { tags: ['slow'] }, async t => {
    t.diagnostic(await play(mix, 2 * STEPS))
  })
}

for (const seed of seeds(4)) {
  test(`the counted memory is the retained memory, seed ${seed}`, { tags: ['slow'] }, async t => {
    const mix = anyMix(new TestRandom(seed))
    t.diagnostic(JSON.stringify(mix))
    t.diagnostic(await play(mix, STEPS))
  })
}
