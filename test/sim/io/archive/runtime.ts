/**
 * Puts the clocks, timers, random numbers and gzip of Node.js under the control of a World. So the
 * archiver runs as it is, with its sockets and streams, and a seed always gives the same run.
 */
import { AsyncLocalStorage } from 'node:async_hooks'
import crypto from 'node:crypto'
import { syncBuiltinESMExports } from 'node:module'
import { Transform } from 'node:stream'
import timers from 'node:timers/promises'
import zlib from 'node:zlib'
import type { Alarm } from '../../../../lib/base/ports.ts'
import { World } from '../../event-scheduler.ts'

/** Where a process runs. */
export interface Host {
  clockErrorMs: number
  /** No timer or reply reaches a process that was killed. */
  isDead: boolean
}

const START_MS = Date.UTC(2026, 10, 1)
const hosts = new AsyncLocalStorage<Host | undefined>()
let world = new World(0)

/** The right time. */
export function trueMs(): number {
  return START_MS + world.nowMs
}

export function onHost<T>(host: Host | undefined, work: () => T): T {
  return hosts.run(host, work)
}

export function after(
  ms: number,
  callback: () => void,
  host: Host | undefined = hosts.getStore(),
): Alarm {
  return world.after(Math.ceil(ms), () => {
    if (host?.isDead !== true) onHost(host, callback)
  })
}

export function sleep(ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(new Error('aborted'))
    if (signal?.aborted === true) return abort()
    signal?.addEventListener('abort', abort)
    after(ms, () => {
      signal?.removeEventListener('abort', abort)
      resolve()
    })
  })
}

export function every(ms: number, callback: () => void): Alarm {
  const ring = (): void => {
    next = after(ms, ring)
    callback()
  }
  let next = after(ms, ring)
  return { cancel: () => next.cancel() }
}

type Done = (error: Error | null, result?: Buffer) => void

function convert(how: (bytes: Uint8Array) => Buffer, bytes: Uint8Array, done: Done): void {
  let result: Buffer
  try {
    result = how(bytes)
  } catch (error) {
    return done(error as Error)
  }
  done(null, result)
}

/** The streams of zlib work on other threads, which end in any order. */
function streamOf(how: (bytes: Uint8Array) => Buffer): Transform {
  const chunks: Buffer[] = []
  return new Transform({
    transform: (chunk: Buffer, _encoding, done) => {
      chunks.push(chunk)
      done()
    },
    flush: done => convert(how, Buffer.concat(chunks), done),
  })
}

function replace(target: object, values: object): void {
  for (const [name, value] of Object.entries(values)) Object.defineProperty(target, name, { value })
}

/** For the rest of this process. */
export function installRuntime(): void {
  const cancel = (alarm: Alarm): void => alarm.cancel()
  replace(Date, { now: () => trueMs() + (hosts.getStore()?.clockErrorMs ?? 0) })
  replace(performance, { now: () => world.nowMs })
  replace(globalThis, {
    setTimeout: (call: (value: unknown) => void, ms: number, value: unknown) =>
      after(ms, () => call(value)),
    setInterval: (call: () => void, ms: number) => every(ms, call),
    clearTimeout: cancel,
    clearInterval: cancel,
  })
  replace(timers, {
    setTimeout: (ms: number, _value: unknown, how?: { signal?: AbortSignal }) =>
      sleep(ms, how?.signal),
  })
  replace(crypto, {
    randomInt: (a: number, b?: number) =>
      b === undefined ? world.random.int(a) : world.random.between(a, b - 1),
  })
  replace(zlib, {
    createGzip: () => streamOf(zlib.gzipSync),
    createGunzip: () => streamOf(zlib.gunzipSync),
    gunzip: (bytes: Uint8Array, _how: object, done: Done) => convert(zlib.gunzipSync, bytes, done),
  })
  syncBuiltinESMExports()
}

/** Runs events until the story ends. All promises settle between two events. */
export async function simulate<T>(next: World, story: () => Promise<T>): Promise<T> {
  world = next
  const progress = { isOver: false }
  const ended = story().finally(() => {
    progress.isOver = true
  })
  ended.catch(() => undefined)
  do await timers.setImmediate()
  while (!progress.isOver && world.step())
  return await ended
}
