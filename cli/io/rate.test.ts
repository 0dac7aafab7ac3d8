/** The option `--rate`, against a real member. */
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { op } from '../../client/io/index.ts'
import { serverWithSession } from '../../test/interop/harness/server-with-session.ts'
import { PACE_CLOCK } from './pace-clock.ts'
import { typed } from './testing/run.ts'

const CHILDREN = 49
const RATE = 50
const folder = mkdtempSync(join(tmpdir(), 'zk-rate-'))
const { server, zk } = await serverWithSession()
after(() => rmSync(folder, { recursive: true }))

/** A subtree of 50 znodes, whose top has the sequence counter 59. */
async function plant(top: string) {
  const names = Array.from({ length: CHILDREN }, (_, i) => `${top}/n${i}`)
  const churn = Array.from({ length: 10 }, () => [op.create(`${top}/x`), op.delete(`${top}/x`)])
  await zk.multi([op.create(top), ...names.map(name => op.create(name, 'new')), ...churn.flat()])
}

const COPIED = 1 + CHILDREN + 2 * 10
const DELETED = 1 + CHILDREN

for (const [name, changes, linesFor] of [
  ['deleteall', DELETED, (top: string) => [`deleteall ${top}`]],
  ['rm', DELETED, (top: string) => [`rm ${top}`]],
  ['cp', COPIED, (top: string) => [`cp ${top} ${top}-copy`]],
  ['mv', COPIED + DELETED, (top: string) => [`mv ${top} ${top}-moved`]],
  ['import', COPIED, (top: string) => [`export ${top} ${folder}/a`, `import ${folder}/a ${top}-2`]],
] as const) {
  test(`${name} spreads its changes over time`, async t => {
    let nowMs = 0
    t.mock.method(PACE_CLOCK, 'monotonicMs', () => nowMs)
    t.mock.method(PACE_CLOCK, 'sleep', async (ms: number) => void (nowMs += ms))
    await plant(`/${name}`)
    const lines = linesFor(`/${name}`)
    const printed = await typed(server.connectString, [
      ...lines.slice(0, -1),
      `${lines.at(-1)} --rate ${RATE}`,
    ])
    assert.deepEqual([printed.err, printed.exitCode], ['', 0])
    // The last request has a tenth of a second's changes at most, and nothing waits after it.
    const allMs = (1000 * changes) / RATE
    assert.ok(nowMs >= allMs - 150 && nowMs < allMs, `${nowMs} of ${allMs} ms`)
  })
}

test('without the option nothing waits, and an invalid rate changes nothing', async t => {
  const sleep = t.mock.method(PACE_CLOCK, 'sleep')
  await plant('/kept')
  for (const command of ['deleteall /kept', 'rm /kept', 'mv /kept /lost']) {
    const { err } = await typed(server.connectString, [`${command} --rate 0`])
    assert.match(err, /--rate is 0.*a whole number from 1/s)
  }
  const empty = await typed(server.connectString, [`import ${folder}/a /lost --rate ''`])
  assert.match(empty.err, /--rate is empty.*a whole number from 1/s)
  assert.equal((await zk.exists('/kept'))?.numChildren, CHILDREN)
  await typed(server.connectString, ['cp /kept /kept-2', 'deleteall /kept'])
  assert.deepEqual([await zk.exists('/kept'), sleep.mock.callCount()], [undefined, 0])
})
