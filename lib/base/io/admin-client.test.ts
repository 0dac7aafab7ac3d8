import { deepEqual, equal, match } from 'node:assert/strict'
import { once } from 'node:events'
import { createServer as createHttp, type RequestListener } from 'node:http'
import { createServer as createHttps } from 'node:https'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { type TestContext, test } from 'node:test'
import { Authority, LOCALHOST } from '../../../tools/test-helpers/certificates.ts'
import { AdminClient } from './admin-client.ts'

const AUTHORITY = new Authority('members')
const TRUST = { httpsOptions: () => ({ ca: AUTHORITY.certificate }) }
const LOGIN = { auth: 'digest super:secret' }

/** `plain` has the requests that have crossed the network unencrypted. */
async function serve(t: TestContext, by?: Authority) {
  const plain: string[] = []
  const answer: RequestListener = ({ headers }, response) =>
    response.end(JSON.stringify({ auth: headers.authorization }))
  const { key, certificate: cert } = by?.issue({ name: 'member', ...LOCALHOST }) ?? {}
  const server = by ? createHttps({ key, cert }, answer) : createHttp(answer)
  const front = createServer()
  front.on('connection', (socket: Socket) =>
    socket.once('data', (chunk: Buffer) => {
      if (chunk.includes('HTTP/1.1')) plain.push(chunk.toString())
      socket.pause().unshift(chunk)
      server.emit('connection', socket)
      process.nextTick(() => socket.resume())
    }),
  )
  await once(front.listen(0, '127.0.0.1'), 'listening')
  front.on('connection', (socket: Socket) => t.after(() => void socket.destroy()))
  t.after(() => void front.close())
  return { plain, address: `127.0.0.1:${(front.address() as AddressInfo).port}` }
}

test('an unknown scheme is found out once, and without the login', async t => {
  const { plain, address } = await serve(t, AUTHORITY)
  const admin = new AdminClient(address, TRUST)
  equal((await admin.send('top', 5000, LOGIN)).text, JSON.stringify(LOGIN))
  deepEqual(await admin.ask('monitor'), {})
  equal(plain.length, 1)
  equal(plain[0]!.includes('secret'), false)
})

test('a scheme from the user or the member is used as it is', async t => {
  const { plain, address } = await serve(t, AUTHORITY)
  deepEqual(await new AdminClient(`https://${address}`, TRUST).ask('monitor'), {})
  deepEqual(await new AdminClient(address, TRUST, { isHttps: true }).ask('monitor'), {})
  deepEqual(plain, [])
  equal(await new AdminClient(`http://${address}`, TRUST).ask('monitor'), undefined)
})

test('HTTPS never falls back to plain text', async t => {
  const { plain, address } = await serve(t)
  const admin = new AdminClient(address, TRUST)
  equal(
    await admin
      .overHttps()
      .send('top', 5000, LOGIN)
      .catch(() => 'failed'),
    'failed',
  )
  deepEqual(plain, [])
  deepEqual(await admin.ask('monitor'), {})
})

test('the reason why HTTPS fails is kept', async t => {
  const admin = new AdminClient((await serve(t, new Authority('others'))).address, TRUST)
  equal(await admin.ask('monitor'), undefined)
  match(admin.httpsFailure ?? '', /not signed by a CA that is trusted/)
})
