/** SASL between members over real sockets. node/auth tests the exchange itself. */
import { deepEqual, equal, match } from 'node:assert/strict'
import { connect, createServer, type Socket } from 'node:net'
import { after, test } from 'node:test'
import { DigestMd5Client, QUORUM_SASL_SERVICE } from '../../../lib/wire/digest-md5.ts'
import { ConnectingExchange } from '../../auth/quorum-auth.ts'
import type { QuorumSaslConfig } from '../../config/config.ts'
import { Secret } from '../../config/secret.ts'
import { systemHash } from '../hash.ts'
import { SaslAuth, withLinkAuth } from './link-auth.ts'
import { type LinkSecurity, PLAINTEXT } from './link-security.ts'

const IN_TIME = { timeout: 10_000 }
const NOTHING = (): void => {}

const callers: Socket[] = []
after(() => {
  for (const caller of callers) caller.destroy()
})

function member(
  sasl: Partial<QuorumSaslConfig> = {},
  more: { readonly isFipsMode?: boolean; readonly timeoutMs?: number } = {},
): LinkSecurity {
  const auth = new SaslAuth({
    sasl: {
      learnerRequired: true,
      serverRequired: true,
      users: new Map([['zkq', new Secret('secretpw')]]),
      login: { user: 'zkq', password: new Secret('secretpw') },
      ...sasl,
    },
    isFipsMode: false,
    timeoutMs: 5000,
    log: { debug: NOTHING, warn: NOTHING } as never,
    ...more,
  })
  return withLinkAuth(PLAINTEXT, auth)
}

/** Listens as `accepting`. Returns the first bytes of the protocol that arrive, or undefined. */
async function heardBy(
  accepting: LinkSecurity,
  call: (port: number) => Socket,
): Promise<string | undefined> {
  const heard = Promise.withResolvers<string | undefined>()
  const take = accepting.receiver(socket => {
    socket.on('error', NOTHING)
    socket.once('data', (chunk: Buffer) => heard.resolve(chunk.toString()))
    socket.write('welcome')
  })
  const server = createServer(socket => {
    socket.once('close', () => heard.resolve(undefined))
    take(socket)
  })
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  const address = server.address()
  const caller = call(typeof address === 'object' && address !== null ? address.port : 0)
  caller.on('error', NOTHING)
  callers.push(caller)
  try {
    return await heard.promise
  } finally {
    server.close()
  }
}

function opening(security: LinkSecurity, onReady: (socket: Socket) => void) {
  return (port: number): Socket => {
    const socket = security.open({ host: '127.0.0.1', port }, false, () => onReady(socket))
    return socket
  }
}

test('both sides continue with their protocol after mutual authentication', IN_TIME, async () => {
  const answer = Promise.withResolvers<string>()
  const call = opening(member(), socket => {
    socket.once('data', (chunk: Buffer) => {
      answer.resolve(chunk.toString())
      socket.write('first packet')
    })
  })
  equal(await heardBy(member(), call), 'first packet')
  equal(await answer.promise, 'welcome')
})

test('data in the same chunk as the last authentication message is not lost', IN_TIME, async () => {
  const login = { user: 'zkq', password: 'secretpw' }
  const exchange = new ConnectingExchange(
    new DigestMd5Client(systemHash, QUORUM_SASL_SERVICE, login, 'cnonce'),
  )
  const call = (port: number): Socket => {
    const socket = connect(port, '127.0.0.1', () => socket.write(exchange.opening))
    socket.once('data', (chunk: Buffer) => {
      socket.write(Buffer.concat([exchange.push(chunk).send, Buffer.from('at once')]))
    })
    return socket
  }
  equal(await heardBy(member(), call), 'at once')
})

test('a peer without authentication is accepted only where none is required', IN_TIME, async () => {
  const silent = member({ learnerRequired: false })
  const say = (socket: Socket): void => void socket.write('a whole packet')
  equal(await heardBy(member(), opening(silent, say)), undefined)
  equal(await heardBy(member({ serverRequired: false }), opening(silent, say)), 'a whole packet')
})

test('a silent peer is accepted or refused after a timeout', IN_TIME, async () => {
  const silent = member({ learnerRequired: false })
  const quick = { timeoutMs: 20 }
  const seen: string[] = []
  const answer = (socket: Socket): void => {
    socket.once('data', (chunk: Buffer) => {
      seen.push(chunk.toString())
      socket.write('after you')
    })
  }
  equal(await heardBy(member({}, quick), opening(silent, answer)), undefined)
  const lenient = member({ serverRequired: false }, quick)
  equal(await heardBy(lenient, opening(silent, answer)), 'after you')
  deepEqual(seen, ['welcome'])
})

test('a wrong password and FIPS mode are reported to the connecting side', IN_TIME, async () => {
  const stranger = member({ login: { user: 'zkq', password: new Secret('guessed') } })
  for (const [caller, accepting] of [
    [stranger, member()],
    [member(), member({}, { isFipsMode: true })],
  ] as const) {
    const failure = Promise.withResolvers<Error>()
    const call = (port: number): Socket =>
      opening(caller, NOTHING)(port).on('error', failure.resolve)
    equal(await heardBy(accepting, call), undefined)
    match((await failure.promise).message, /^SASL: refused$/)
  }
})
