/** Programs that print into a real pipe. */
import assert from 'node:assert/strict'
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, openSync } from 'node:fs'
import { text } from 'node:stream/consumers'
import { test } from 'node:test'
import { setTimeout as pause } from 'node:timers/promises'
import { BACKLOG_MAX_BYTES } from './standard-output.ts'

/** The arguments that run `body` as a program with the variable `terminal`. */
function program(body: string) {
  const source = `import { runProgram } from '${new URL('program.ts', import.meta.url).href}'
    await runProgram(async terminal => { ${body}; return 0 })`
  return ['--input-type=module', '--eval', source]
}

test('a command that never waits for its reader still stays close behind it', async () => {
  const [lines, lineBytes] = [2000, 10_000]
  const child = spawn(
    process.execPath,
    program(`for (let i = 0; i < ${lines}; i++) {
      terminal.print(String(i).padEnd(${lineBytes - 1}))
      process.stderr.write('.')
    }`),
  )
  let printed = 0
  child.stderr.on('data', dots => (printed += dots.length))
  const isAhead = () => printed * lineBytes >= BACKLOG_MAX_BYTES
  while (!isAhead()) await once(child.stderr, 'data')
  await pause(300)
  assert.ok(printed * lineBytes < 3 * BACKLOG_MAX_BYTES, `${printed} lines`)
  const numbers = (await text(child.stdout)).trimEnd().split('\n').map(Number)
  assert.deepEqual(numbers, [...Array(lines).keys()])
})

test('timers keep running while writeAll waits for the reader', async () => {
  const child = spawn(
    process.execPath,
    program(`setTimeout(() => terminal.printError('ping'), 200)
      await terminal.writeAll(Array(5).fill('x'.repeat(${BACKLOG_MAX_BYTES})))`),
  )
  await once(child.stderr, 'data')
  assert.equal((await text(child.stdout)).length, 5 * BACKLOG_MAX_BYTES)
})

test('a closed pipe ends the program quietly', async () => {
  const child = spawn(process.execPath, program(`for (;;) terminal.print('more')`))
  child.stdout.once('data', () => child.stdout.destroy())
  assert.deepEqual(await Promise.all([text(child.stderr), once(child, 'exit')]), ['', [0, null]])
})

test('a full disk is an error', { skip: !existsSync('/dev/full') }, () => {
  const { status, stderr } = spawnSync(process.execPath, program(`terminal.print('lost')`), {
    stdio: ['ignore', openSync('/dev/full', 'w'), 'pipe'],
  })
  assert.equal(status, 1)
  assert.match(String(stderr), /output is incomplete: ENOSPC/)
})
