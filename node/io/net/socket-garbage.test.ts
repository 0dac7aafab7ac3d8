import { ok } from 'node:assert/strict'
import { test } from 'node:test'
import { GCProfiler } from 'node:v8'
import { countAcceptedSocket, countSocketRead } from './socket-garbage.ts'

for (const [name, count] of [
  ['1,280 accepted sockets', countAcceptedSocket],
  ['40 MiB of input', () => countSocketRead(32 << 10)],
] as const) {
  test(`${name} are collected in ten portions`, () => {
    const profiler = new GCProfiler()
    profiler.start()
    for (let i = 0; i < 1280; i++) count()
    const { length } = profiler.stop().statistics.filter(({ gcType }) => gcType === 'Scavenge')
    // V8 may add collections of its own.
    ok(length >= 10 && length < 20, `${length} collections`)
  })
}
