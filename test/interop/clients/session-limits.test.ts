/** The limits of a session and floods, as real clients see them (load.md "Limits"). */
import assert from 'node:assert/strict'
import { connect as connectTcp } from 'node:net'
import { join } from 'node:path'
import { connect } from '../../../client/io/index.ts'
import { RequestFrames } from '../../../lib/wire/frames/client-frames.ts'
import { fourLetter } from '../harness/four-letter.ts'
import { suite } from '../harness/suite.ts'
import { pause, until, within } from '../harness/wait.ts'
import { apachePeer, oldApachePeer } from '../peers/apache.ts'
import { cClient } from '../peers/c-client.ts'
import { run } from '../peers/command.ts'
import { needJavaCompiler } from '../peers/curator.ts'
import { kazooPython } from '../peers/kazoo.ts'
import { nodeClientEntry } from '../peers/node-client.ts'
import { Dialogue } from './dialogue.ts'

const only = ['ours'] as const
const LIMITS = {
  'session.maxWatches': 2,
  'session.maxEphemerals': 2,
  'session.maxRequestsPerSecond': 20,
  'session.refuseAboveRate': true,
}

async function java(classPath: string, server: string, prefix: string): Promise<string[]> {
  await needJavaCompiler()
  const source = join(import.meta.dirname, 'LimitedSession.java')
  const args = ['-Xmx128m', '-XX:TieredStopAtLevel=1', '-cp', classPath, source, server, prefix]
  return (await run('java', args, { timeoutMs: 90_000 })).trim().split('\n')
}

/** For watches, ephemerals, a multi and the rate; then whether the session lives on. */
function refusals(quota: string, rate: string, lives: string): string[] {
  return [quota, quota, quota, rate, lives]
}

type Done = (error: { readonly name: string } | null) => void

/** The part of node-zookeeper-client that the test uses. */
interface OldSession {
  connect(): void
  close(): void
  create(path: string, data: null, mode: number, done: Done): void
  exists(path: string, ...rest: (Done | (() => void))[]): void
}

suite('limits of a session, which Apache does not have', { only, cfg: LIMITS }, item => {
  item('Java', async ({ server }) => {
    assert.deepEqual(
      await java((await apachePeer()).classPath, server.connectString, '/java-'),
      refusals('QuotaExceededException', 'ThrottledOpException', 'true'),
    )
    assert.match(server.log, /reached its limit","limit":"session.maxWatches=2","session":"0x/)
  })

  item('kazoo', async ({ server }) => {
    const script = join(import.meta.dirname, 'kazoo_limits.py')
    const output = await run(await kazooPython(), [script, server.connectString])
    assert.deepEqual(
      output.trim().split('\n'),
      refusals('QuotaExceededError', 'ThrottledOpError', 'True'),
    )
  })

  item('the C client', async ({ server }) => {
    const { cli, libraryPath } = await cClient()
    const dialogue = new Dialogue(cli, [server.connectString], { LD_LIBRARY_PATH: libraryPath })
    try {
      await dialogue.hear(/Watcher SESSION_EVENT state = CONNECTED_STATE/)
      for (const [i, code] of [0, 0, -125].entries()) {
        await dialogue.ask(`create +e /c-${i}`, new RegExp(`rc = ${code}\n`))
      }
      for (const [path, code] of [
        ['/c-0', 0],
        ['/c-1', 0],
        ['/', -125],
      ]) {
        await dialogue.ask(`get ${path}`, new RegExp(`rc = ${code}\n`))
      }
      for (let i = 0; i < 100; i++) dialogue.say('sync /')
      await dialogue.hear(/rc = -127\n/)
    } finally {
      await dialogue.end()
    }
  })

  item('node-zookeeper-client, which knows only old codes', async ({ server }) => {
    const module = (await import(await nodeClientEntry())) as {
      default: { createClient(server: string): OldSession }
    }
    const session = module.default.createClient(server.connectString)
    const untilRefused = async (send: (i: number, done: Done) => void): Promise<string> => {
      for (let i = 0; ; i++) {
        const error = await within(
          new Promise<Parameters<Done>[0]>(done => send(i, done)),
          'a reply',
        )
        if (error !== null) return error.name
      }
    }
    session.connect()
    try {
      const names = [
        await untilRefused((i, done) => session.exists(`/old-w${i}`, () => {}, done)),
        await untilRefused((i, done) => session.create(`/old-e${i}`, null, 1, done)),
        await untilRefused((_, done) => session.exists('/', done)),
      ]
      assert.deepEqual(names, Array(3).fill('BAD_ARGUMENTS'))
    } finally {
      session.close()
    }
  })

  item('our client', async ({ server }) => {
    await using zk = await connect(server.connectString)
    await zk.addWatch('/ours')
    await assert.rejects(zk.exists('/other', { watch: () => {} }), { code: 'quotaExceeded' })
    const reads = Array.from({ length: 100 }, () => zk.exists('/'))
    await assert.rejects(Promise.all(reads), { code: 'throttledOp' })
    await Promise.allSettled(reads)
  })
})

suite('session.oldErrorCodes', {
  only,
  cfg: { ...LIMITS, 'session.oldErrorCodes': true },
}, item => {
  item('Java 3.6', async ({ server }) => {
    assert.deepEqual(
      await java((await oldApachePeer('3.6.4')).classPath, server.connectString, '/java-'),
      refusals('BadArgumentsException', 'BadArgumentsException', 'true'),
    )
  })
})

suite('a rate that makes requests wait', {
  only,
  cfg: { 'session.maxRequestsPerSecond': 500 },
}, item => {
  item('all requests are answered, at that rate', async ({ server }) => {
    await using zk = await connect(server.connectString)
    const beganMs = performance.now()
    await Promise.all(Array.from({ length: 1000 }, () => zk.getData('/zookeeper')))
    const tookMs = performance.now() - beganMs
    assert.ok(tookMs > 990, `${tookMs} ms`)
  })
})

suite('floods, without any setting', { only }, item => {
  item('a bystander waits for a small part of what a flood has sent', async ({ server }) => {
    await using zk = await connect(server.connectString)
    const frame = new RequestFrames().ask(1, 'exists', { path: '/a', watch: false }).take()
    const count = 1_000_000
    const received = async (): Promise<number> =>
      Number(/^Received: (\d+)/m.exec(await fourLetter(server.port, 'srvr'))?.[1])
    const first = await received()
    const flood = connectTcp(server.port, '127.0.0.1').on('error', () => {})
    try {
      flood.resume().write(new RequestFrames().connect().take())
      flood.write(Buffer.alloc(count * frame.length, frame))
      await until('the flood has begun', async () => (await received()) > first + 100)
      for (let i = 0; i < 5; i++) {
        await zk.setData('/', 'x')
        await pause(1)
      }
      // Requests measure the time, so that a busy machine changes little. Node.js alone would read
      // 100,000 of them in each round.
      const taken = (await received()) - first
      assert.ok(taken < count * 0.4, `${taken} requests of the flood came first`)
    } finally {
      flood.destroy()
    }
  })
})
