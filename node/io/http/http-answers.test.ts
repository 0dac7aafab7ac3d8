import { deepEqual, equal, ok, rejects } from 'node:assert/strict'
import { once } from 'node:events'
import { get, type IncomingMessage, request as send } from 'node:http'
import { type TestContext, test } from 'node:test'
import { type TextPieces, TimeSlicer } from '../../../lib/base/time-slicer.ts'
import { systemClock, systemTimers } from '../clock.ts'
import { sendAnswerInPieces } from './http-answers.ts'
import { createHttpServer, listen } from './http-listen.ts'

const PIECE = 'x'.repeat(10_000)
const PIECES = 5000

/** A server that answers each path with `pieces(path)`, and records failures. */
async function start(
  t: TestContext,
  pieces: (path: string) => TextPieces,
): Promise<{ readonly port: number; readonly failures: unknown[] }> {
  const slices = new TimeSlicer(systemClock, systemTimers)
  const failures: unknown[] = []
  const server = createHttpServer((request, response) => {
    const answer = { contentType: 'text/plain', pieces: pieces(request.url ?? '') }
    sendAnswerInPieces(slices, response, answer).catch((error: unknown) => {
      failures.push(error)
      response.destroy()
    })
  })
  const running = await listen(server, '127.0.0.1', 0)
  t.after(() => running.close())
  return { port: running.port, failures }
}

function ask(port: number, path: string, method: string = 'GET'): Promise<IncomingMessage> {
  const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>()
  send({ port, path, method, agent: false }, resolve).on('error', reject).end()
  return promise
}

async function textOf(response: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = []
  for await (const chunk of response) chunks.push(chunk as Buffer)
  return Buffer.concat(chunks).toString()
}

test('a long answer is produced as fast as the client reads, and others are served in between', async t => {
  let made = 0
  const { port } = await start(t, function* (path) {
    if (path !== '/long') yield 'short'
    else while (made++ < PIECES) yield PIECE
  })
  const long = await ask(port, '/long')
  equal(long.headers['transfer-encoding'], 'chunked')
  for (let i = 0; i < 50; i++) {
    const short = await ask(port, '/')
    equal(short.headers['content-length'], '5')
    equal(await textOf(short), 'short')
  }
  ok(made < PIECES, 'a client that does not read gets no more data')
  equal((await textOf(long)).length, PIECES * PIECE.length)
})

test('HEAD has no body, however long the answer is', async t => {
  const { port } = await start(t, function* () {
    for (let i = 0; i < PIECES; i++) yield PIECE
  })
  const head = await ask(port, '/', 'HEAD')
  equal(head.statusCode, 200)
  equal(await textOf(head), '')
})

test('after a client disconnects its answer is dropped, and errors are reported', async t => {
  let made = 0
  const { port, failures } = await start(t, function* (path) {
    if (path === '/bad') throw new Error('bug')
    while (made++ < PIECES) yield PIECE
  })
  const call = get({ port, path: '/', agent: false })
  const [response] = (await once(call, 'response')) as [IncomingMessage]
  response.destroy()
  await rejects(ask(port, '/bad'))
  deepEqual(failures.map(String), ['Error: bug'])
  ok(made < PIECES)
})
