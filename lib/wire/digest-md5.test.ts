/** Compares with captured exchanges between two Apache members, and tests both sides together. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { cpuTimeMs } from '../../tools/test-helpers/cpu-time.ts'
import type { Hash } from '../base/ports.ts'
import { TestRandom } from '../base/testing/random.ts'
import {
  CLIENT_SASL_SERVICE,
  DigestMd5Client,
  DigestMd5Server,
  makeNonce,
  QUORUM_SASL_SERVICE,
  type SaslAnswer,
} from './digest-md5.ts'

const hash: Hash = {
  digest: (algorithm, bytes) => createHash(algorithm).update(bytes).digest(),
}
const NOTHING = new Uint8Array(0)
const ZKQ = { user: 'zkq', password: 'secretpw' }

/** The tokens of a captured exchange, found by the known words around them. */
function captured(name: string): { challenge: string; response: string; rspauth: string } {
  const read = (side: string): string =>
    readFileSync(`lib/wire/testdata/${name}.${side}.bin`).toString('latin1')
  const [fromServer, fromClient] = [read('s2c'), read('c2s')]
  return {
    challenge: /realm=.*?algorithm=md5-sess/.exec(fromServer)?.[0] ?? '',
    response: /charset=.*?authzid="zkq"/.exec(fromClient)?.[0] ?? '',
    rspauth: /rspauth=[0-9a-f]{32}/.exec(fromServer)?.[0] ?? '',
  }
}

function bytes(text: string): Uint8Array {
  return new Uint8Array(Buffer.from(text))
}

function text(answer: SaslAnswer): string {
  if (answer.outcome === 'failed') return `failed: ${answer.reason}`
  return answer.token === null ? '' : Buffer.from(answer.token).toString()
}

function server(passwords: Readonly<Record<string, string>>, nonce = 'once'): DigestMd5Server {
  return new DigestMd5Server(hash, CLIENT_SASL_SERVICE, user => passwords[user], nonce)
}

/** The server's answer to a response that `change` has modified. */
function verdictOn(change: (response: string) => string): string {
  const side = server({ bob: 'secret' })
  const client = new DigestMd5Client(
    hash,
    CLIENT_SASL_SERVICE,
    { user: 'bob', password: 'secret' },
    'c',
  )
  const response = text(client.answer(bytes(text(side.answer(NOTHING)))))
  const answer = side.answer(bytes(change(response)))
  return answer.outcome === 'failed' ? answer.reason : answer.outcome
}

test('both sides send the same bytes as Apache members', () => {
  for (const name of ['sasl-1-election-DIGEST-MD5', 'sasl-2-quorum-DIGEST-MD5']) {
    const { challenge, response, rspauth } = captured(name)
    const nonce = /nonce="([^"]+)"/.exec(challenge)?.[1] ?? ''
    const cnonce = /cnonce="([^"]+)"/.exec(response)?.[1] ?? ''
    const passwordOf = (): string => ZKQ.password
    const accepting = new DigestMd5Server(hash, QUORUM_SASL_SERVICE, passwordOf, nonce)
    const connecting = new DigestMd5Client(hash, QUORUM_SASL_SERVICE, ZKQ, cnonce)
    equal(text(accepting.answer(NOTHING)), challenge)
    equal(text(connecting.answer(bytes(challenge))), response)
    const last = accepting.answer(bytes(response))
    equal(text(last), rspauth)
    deepEqual(last, { outcome: 'done', token: bytes(rspauth), user: 'zkq' })
    deepEqual(connecting.answer(bytes(rspauth)), { outcome: 'done', token: null, user: 'zkq' })
  }
})

test('only a client that knows the password is accepted, whatever characters it has', () => {
  fc.assert(
    fc.property(
      fc.string({ unit: 'grapheme' }),
      fc.string({ unit: 'grapheme' }),
      fc.string({ unit: 'grapheme' }),
      fc.integer(),
      (user, password, tried, seed) => {
        const random = new TestRandom(seed)
        const side = new DigestMd5Server(
          hash,
          CLIENT_SASL_SERVICE,
          name => (name === user ? password : undefined),
          makeNonce(random),
        )
        const credentials = { user, password: tried }
        const client = new DigestMd5Client(
          hash,
          CLIENT_SASL_SERVICE,
          credentials,
          makeNonce(random),
        )
        const last = side.answer(bytes(text(client.answer(bytes(text(side.answer(NOTHING)))))))
        equal(last.outcome, tried === password ? 'done' : 'failed')
        if (last.outcome === 'done') equal(client.answer(last.token ?? NOTHING).outcome, 'done')
      },
    ),
  )
})

test('every part of the response must match the challenge', () => {
  equal(
    verdictOn(response => response),
    'done',
  )
  const wrong: readonly (readonly [string, string, RegExp])[] = [
    ['nonce="once"', 'nonce="twice"', /another nonce$/],
    ['realm="zk-sasl-md5"', 'realm="elsewhere"', /another realm$/],
    ['digest-uri="zookeeper/', 'digest-uri="hbase/', /another digest-uri$/],
    ['nc=00000001', 'nc=00000002', /another nc$/],
    ['qop=auth', 'qop=auth-int', /another qop$/],
    ['cnonce="c",', '', /another cnonce$/],
    ['username="bob"', 'username="eve"', /unknown user or the wrong password/],
    ['authzid="bob"', 'authzid="eve"', /unknown user or the wrong password/],
    ['response=', 'response=0', /unknown user or the wrong password/],
    ['maxbuf=65536', 'username="bob"', /unreadable/],
    ['maxbuf=65536', 'maxbuf', /unreadable/],
    ['maxbuf=65536', `maxbuf=${'1'.repeat(5000)}`, /unreadable/],
  ]
  for (const [part, other, reason] of wrong) {
    const verdict = verdictOn(response => {
      ok(response.includes(part), `${part} is in the response`)
      return response.replace(part, other)
    })
    ok(reason.test(verdict), `${part} -> ${other}: ${verdict}`)
  }
})

test('parsing a malicious response takes linear time', () => {
  const tookMs = cpuTimeMs(() => {
    // Each of these once blocked the member for a quarter of a second.
    for (let i = 0; i < 20; i++)
      match(
        verdictOn(() => `a=${' '.repeat(4000)}"`),
        /unreadable/,
      )
  })
  ok(tookMs < 1000, `${tookMs} ms`)
})

test('a finished exchange accepts no more tokens', () => {
  const side = server({ bob: 'secret' })
  equal(side.answer(bytes('anything')).outcome, 'more')
  equal(side.answer(NOTHING).outcome, 'failed')
  equal(side.answer(NOTHING).outcome, 'failed')
})

test('a server that does not know the password is refused', () => {
  const client = new DigestMd5Client(
    hash,
    CLIENT_SASL_SERVICE,
    { user: 'bob', password: 'secret' },
    'c',
  )
  equal(client.answer(bytes('realm="r",nonce="n",algorithm=md5-sess')).outcome, 'more')
  equal(client.answer(bytes(`rspauth=${'0'.repeat(32)}`)).outcome, 'failed')
})

test('a nonce is 40 characters of base64', () => {
  ok(/^[A-Za-z0-9+/]{40}$/.test(makeNonce(new TestRandom(1))))
})

test('a proof is refused if it only begins like the right one', () => {
  for (const proof of ['$1', '$1$2f']) {
    match(
      verdictOn(response => response.replace(/(response=\w{31})(\w)/, proof)),
      /wrong password/,
    )
  }
})

test('each password of a user works once, and an unknown user has none, not even an empty one', () => {
  for (const [user, password, outcome] of [
    ['bob', 'new', 'done'],
    ['bob', 'old', 'done'],
    ['eve', '', 'failed'],
  ] as const) {
    const side = new DigestMd5Server(
      hash,
      CLIENT_SASL_SERVICE,
      name => (name === 'bob' ? ['new', 'old'] : undefined),
      'n',
    )
    const client = new DigestMd5Client(hash, CLIENT_SASL_SERVICE, { user, password }, 'c')
    const response = bytes(text(client.answer(bytes(text(side.answer(NOTHING))))))
    const last = side.answer(response)
    deepEqual(
      [last.outcome, client.answer(bytes(text(last))).outcome, side.answer(response).outcome],
      [outcome, outcome, 'failed'],
    )
  }
})

test('a name in ISO 8859-1 is hashed in that encoding, as RFC 2831 demands', t => {
  const digest = t.mock.fn((...all: Parameters<Hash['digest']>) => hash.digest(...all))
  const client = new DigestMd5Client(
    { digest },
    CLIENT_SASL_SERVICE,
    { user: 'ö', password: '€' },
    'c',
  )
  client.answer(bytes('realm="r",nonce="n",algorithm=md5-sess'))
  deepEqual([...digest.mock.calls[0]!.arguments[1]], [0xf6, ...bytes(':r:€')])
})
