import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { mainStack, TESTED_NODE_VERSIONS } from './main-stack.ts'

const STACKS = 2000

/** Like the watchdog's thread, this one runs until the process ends. */
const TAKER = `
const { workerData: counts } = require('node:worker_threads')
import('${import.meta.resolve('./main-stack.ts')}').then(async ({ mainStack }) => {
  setInterval(() => {}, 1000)
  while (counts[0] < ${STACKS}) {
    if ((await mainStack()).some(frame => frame.includes('busy'))) Atomics.add(counts, 1, 1)
    Atomics.add(counts, 0, 1)
    await new Promise(setImmediate)
  }
})`

/** Keeps V8 busy in ways that an interrupt could disturb, and checks the results. */
const PROGRAM = `
const { ok } = require('node:assert')
const counts = new Int32Array(new SharedArrayBuffer(8))
new (require('node:worker_threads').Worker)(${JSON.stringify(TAKER)}, { eval: true, workerData: counts }).unref()
const numbers = Array.from({ length: 2000 }, (_, i) => (i * 7919) % 2000)
const fib = n => (n < 2 ? n : fib(n - 1) + fib(n - 2))
const ways = [
  () => numbers.toSorted((a, b) => a - b)[1234] === 1234,
  () => JSON.parse(JSON.stringify(numbers.map(n => ({ n })))).length === 2000,
  () => /^(a+)+b$/.test('a'.repeat(16)) === false,
  () => numbers.join().replace(/\\d+/g, n => n.length).length === 3999,
  () => new Map(numbers.map(n => [String(n), new Uint8Array(64)])).size === 2000,
  () => (3n ** 20000n) % 3n === 0n,
  () => fib(22) === 17711,
  () => {
    try { (function deep() { deep() })() } catch (error) { return error instanceof RangeError }
  },
]
;(function busy() {
  for (let i = 0; Atomics.load(counts, 0) < ${STACKS}; i++) ok(ways[i % ways.length]())
})()
console.log(counts[1])
process.exit()`

// Run this test before you add a major version of Node.js to TESTED_NODE_VERSIONS.
void test('taking many stacks disturbs no busy code', { tags: ['slow'] }, async () => {
  assert.ok(TESTED_NODE_VERSIONS.includes(Number.parseInt(process.versions.node, 10)))
  const { stdout } = await promisify(execFile)(process.execPath, ['-e', PROGRAM])
  assert.ok(Number(stdout) > STACKS / 2, `${stdout.trim()} stacks show the busy code`)
})

void test('no stack is taken on an untested version of Node.js', async () => {
  await assert.rejects(mainStack('99.0.0'), /not been tested on Node\.js 99\.0\.0/)
})
