import assert from 'node:assert/strict'
import { after, type TestContext, test } from 'node:test'
import { connect, OPEN, type ZkClient, ZkError } from '../../client/io/index.ts'
import type { SubtreeJob } from '../../client/subtree/job.ts'
import { startServer } from '../../node/io/dev/testing.ts'
import { progressText } from '../progress.ts'
import type { WritingJob } from '../request-size.ts'
import { writeZnodes } from '../transfer/transfer.ts'

const ACL = OPEN
const ASKED = { operation: 'multi', path: undefined }
const member = await startServer()
const root = await connect(member.connectString)
after(async () => {
  await root.close()
  await member.stop()
})

/** An empty tree, whose connection seems to break before or after the first writes are executed. */
async function breaking(t: TestContext, given: readonly ('before' | 'after')[]) {
  const { path } = await root.create('/tree-', null, { sequential: true })
  const server = { client: root.withChroot(path), writes: 0 }
  const multi = server.client.multi.bind(server.client)
  t.mock.method(server.client, 'multi', async (operations: Parameters<ZkClient['multi']>[0]) => {
    const breaks = given[server.writes++]
    if (breaks !== 'before') await multi(operations)
    if (breaks !== undefined) throw new ZkError('connectionLoss', ASKED, { mayHaveHappened: true })
  })
  return server
}

const SOURCE = () => [['/top', '/top/a', '/top/b'].map(path => ({ path, data: null, acl: ACL }))]
const OPTIONS = { overwrites: false, isDry: false, stepsMax: 0 }

function jobFor({ client }: { client: ZkClient }, seen: string[]): WritingJob {
  const progress: SubtreeJob['progress'] = (what, done, total) => {
    seen.push(`${what} ${done}/${total}`)
  }
  const checkSize = async () => {}
  return { zk: client, checkSize, progress, note: assert.fail, skip: path => assert.fail(path) }
}

test('a copy continues after a lost connection, whether or not the write was executed', async t => {
  for (const breaks of [['before'], ['after'], ['before', 'after']] as const) {
    const server = await breaking(t, breaks)
    const seen: string[] = []
    const { created } = await writeZnodes(jobFor(server, seen), SOURCE, OPTIONS)
    assert.deepEqual(created, ['/top', '/top/a', '/top/b'])
    assert.equal(await server.client.getAllChildrenNumber('/'), 3)
    assert.deepEqual(seen.slice(-2), ['writing 0/3', 'writing 3/3'])
  }
})

test('a copy fails if every connection breaks', async t => {
  const server = await breaking(
    t,
    Array.from({ length: 9 }, () => 'before' as const),
  )
  const writing = writeZnodes(jobFor(server, []), SOURCE, OPTIONS)
  await assert.rejects(writing, /connectionLoss\); at least 0 of 3 znodes are written/)
  assert.equal(server.writes, 5)
})

test('the bar fits the terminal', () => {
  const whole = 'writing [#####---------------] 25 %, 2500 of 10000 znodes'
  assert.equal(progressText('writing', 2500, 10_000, 80), whole)
  assert.equal(progressText('writing', 2500, 10_000, 20), whole.slice(0, 19))
  assert.match(progressText('reading', 0, 0, 80), /100 %, 0 of 0/)
})

test('large values are spread over several requests', async t => {
  const server = await breaking(t, [])
  const data = new Uint8Array(600_000)
  await writeZnodes(
    jobFor(server, []),
    () => SOURCE().map(batch => batch.map(each => ({ ...each, data }))),
    OPTIONS,
  )
  assert.equal(server.writes, 3)
})

test('nothing is written from a source that repeats a path, is out of order, or changes', async t => {
  const cases: [string[][], RegExp][] = [
    [[['/a', '/a']], /occurs twice/],
    [[['/a/b', '/a']], /before its children/],
    [[['/a'], ['/b']], /has changed/],
  ]
  for (const [passes, reason] of cases) {
    const server = await breaking(t, [])
    await assert.rejects(
      writeZnodes(
        jobFor(server, []),
        () => [passes.shift()!.map(path => ({ path, data: null, acl: ACL }))],
        OPTIONS,
      ),
      reason,
    )
    assert.equal(server.writes, 0)
  }
})
