import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ZkClient } from '../client/client.ts'
import { ZkError } from '../client/errors.ts'
import type { SubtreeJob } from '../client/subtree/job.ts'
import { progressText } from './progress.ts'
import type { WritingJob } from './request-size.ts'
import { writeZnodes } from './transfer.ts'

const ACL = [{ scheme: 'world', id: 'anyone', perms: 31 }]
const ASKED = { operation: 'multi', path: undefined }

/**
 * A server whose connection breaks a given number of times, before or after a write was executed.
 */
class Server {
  readonly znodes = new Set<string>()
  readonly breaks: ('before' | 'after')[]
  writes = 0

  constructor(breaks: readonly ('before' | 'after')[]) {
    this.breaks = [...breaks]
  }

  get client(): ZkClient {
    const reading = (answer: object) => {
      return async (path: string): Promise<object> => {
        if (this.znodes.has(path)) return answer
        throw new ZkError('noNode', ASKED)
      }
    }
    const client = {
      chroot: '',
      getData: reading({ data: null, stat: {} }),
      getAcl: reading({ acl: ACL }),
      exists: async (path: string) => (this.znodes.has(path) ? {} : undefined),
      multi: async (operations: readonly { readonly path: string }[]) => {
        this.writes++
        const breaks = this.breaks.shift()
        const lost = new ZkError('connectionLoss', ASKED, { mayHaveHappened: true })
        if (breaks === 'before') throw lost
        if (operations.some(({ path }) => this.znodes.has(path))) {
          throw new ZkError('nodeExists', ASKED)
        }
        for (const { path } of operations) this.znodes.add(path)
        if (breaks === 'after') throw lost
      },
    }
    return client as unknown as ZkClient
  }
}

const SOURCE = () => [['/top', '/top/a', '/top/b'].map(path => ({ path, data: null, acl: ACL }))]
const OPTIONS = { overwrites: false, isDry: false, stepsMax: 0 }

function jobFor({ client }: Server, seen: string[]): WritingJob {
  const progress: SubtreeJob['progress'] = (what, done, total) => {
    seen.push(`${what} ${done}/${total}`)
  }
  const checkSize = async () => {}
  return { zk: client, checkSize, progress, note: assert.fail, skip: path => assert.fail(path) }
}

test('a copy continues after a lost connection, whether or not the write was executed', async () => {
  for (const breaks of [['before'], ['after'], ['before', 'after']] as const) {
    const server = new Server(breaks)
    const seen: string[] = []
    const { created } = await writeZnodes(jobFor(server, seen), SOURCE, OPTIONS)
    assert.deepEqual(created, ['/top', '/top/a', '/top/b'])
    assert.deepEqual([...server.znodes], created)
    assert.deepEqual(seen.slice(-2), ['writing 0/3', 'writing 3/3'])
  }
})

test('a copy fails if every connection breaks', async () => {
  const server = new Server(Array.from({ length: 9 }, () => 'before' as const))
  const writing = writeZnodes(jobFor(server, []), SOURCE, OPTIONS)
  await assert.rejects(writing, /connectionLoss\); 0 of 3 znodes are written/)
  assert.equal(server.writes, 5)
})

test('the bar fits the terminal', () => {
  const whole = 'writing [#####---------------] 25 %, 2500 of 10000 znodes'
  assert.equal(progressText('writing', 2500, 10_000, 80), whole)
  assert.equal(progressText('writing', 2500, 10_000, 20), whole.slice(0, 19))
  assert.match(progressText('reading', 0, 0, 80), /100 %, 0 of 0/)
})

test('large values are spread over several requests', async () => {
  const server = new Server([])
  const data = new Uint8Array(600_000)
  await writeZnodes(
    jobFor(server, []),
    () => SOURCE().map(batch => batch.map(each => ({ ...each, data }))),
    OPTIONS,
  )
  assert.equal(server.writes, 3)
})

test('nothing is written from a source that repeats a path, is out of order, or changes', async () => {
  const cases: [string[][], RegExp][] = [
    [[['/a', '/a']], /occurs twice/],
    [[['/a/b', '/a']], /before its children/],
    [[['/a'], ['/b']], /has changed/],
  ]
  for (const [passes, reason] of cases) {
    const server = new Server([])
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
