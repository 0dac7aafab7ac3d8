import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer as createHttpServer } from 'node:http'
import { type AddressInfo, createServer, type Server } from 'node:net'
import { type TestContext, test } from 'node:test'
import { askJson, askPlainFourLetterWord } from './query-member.ts'

const HOST = '127.0.0.1'
const LONG_MS = 30_000
const TOO_LONG = 'x'.repeat(5 << 20)

async function portOf(t: TestContext, server: Server) {
  await once(server.listen(0, HOST), 'listening')
  t.after(() => void server.close())
  return (server.address() as AddressInfo).port
}

void test('the answer to a word says whether it is whole', async t => {
  const server = createServer(socket => {
    socket.on('error', () => {})
    socket.on('data', word => {
      if (String(word) === 'ruok') socket.end('imok')
      if (String(word) === 'dump') socket.end(TOO_LONG)
    })
  })
  const port = await portOf(t, server)
  const whole = { text: 'imok', wasConnected: true, end: 'closed' }
  assert.deepEqual(await askPlainFourLetterWord(HOST, port, 'ruok', LONG_MS), whole)
  assert.equal((await askPlainFourLetterWord(HOST, port, 'dump', LONG_MS)).end, 'cut off')
  assert.equal((await askPlainFourLetterWord(HOST, port, 'mute', 1)).end, 'cut off')
  server.close()
  const refused = { text: '', wasConnected: false, end: 'failed' }
  assert.deepEqual(await askPlainFourLetterWord(HOST, port, 'ruok', LONG_MS), refused)
})

void test('only a JSON object within the limits is an answer, and no redirect is followed', async t => {
  const server = createHttpServer(({ url }, response) => {
    if (url === '/object') response.end('{"myid":1}')
    if (url === '/null') response.end('null')
    if (url === '/long') response.end(`{"text":"${TOO_LONG}"}`)
    if (url === '/moved') response.writeHead(302, { location: '/object' }).end('{}')
  })
  const url = `http://${HOST}:${await portOf(t, server)}`
  assert.deepEqual(await askJson(`${url}/object`, LONG_MS), { myid: 1 })
  for (const path of ['null', 'long', 'moved']) {
    assert.equal(await askJson(`${url}/${path}`, LONG_MS), undefined, path)
  }
  assert.equal(await askJson(`${url}/mute`, 1), undefined)
})

void test('requests work on a Node.js before 20.16, which has no getBuiltinModule', async t => {
  const server = createHttpServer((_request, response) => response.end('{"myid":1}'))
  const url = `http://${HOST}:${await portOf(t, server)}`
  t.mock.property(process, 'getBuiltinModule', undefined)
  assert.deepEqual(await askJson(url, LONG_MS), { myid: 1 })
})
