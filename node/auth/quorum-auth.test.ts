/**
 * quorum.md "Authentication between members": captured exchanges in chunks of any size, and every
 * way to fail.
 */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import * as fc from 'fast-check'
import type { Hash } from '../../lib/base/ports.ts'
import { TestRandom } from '../../lib/base/testing/random.ts'
import {
  DigestMd5Client,
  DigestMd5Server,
  makeNonce,
  QUORUM_SASL_SERVICE,
} from '../../lib/wire/digest-md5.ts'
import {
  AcceptingExchange,
  type AuthExchange,
  type AuthStep,
  admitMember,
  ConnectingExchange,
} from './quorum-auth.ts'

const hash: Hash = {
  digest: (algorithm, bytes) => createHash(algorithm).update(bytes).digest(),
}
const NOTHING = new Uint8Array(0)
const NONCES = new TestRandom(1)
const BEHIND = Uint8Array.of(0, 0, 0, 11, 1, 2, 3, 4, 5)

function connecting(password = 'secretpw', cnonce = makeNonce(NONCES)): AuthExchange {
  const login = { user: 'zkq', password }
  return new ConnectingExchange(new DigestMd5Client(hash, QUORUM_SASL_SERVICE, login, cnonce))
}

function accepting(isRequired = true, nonce = makeNonce(NONCES)): AuthExchange {
  const passwordOf = (user: string): string | undefined => (user === 'zkq' ? 'secretpw' : undefined)
  return new AcceptingExchange(
    new DigestMd5Server(hash, QUORUM_SASL_SERVICE, passwordOf, nonce),
    isRequired,
  )
}

/** Feeds the bytes in random pieces; each piece is overwritten after use. */
function feed(exchange: AuthExchange, bytes: Uint8Array, random: TestRandom): AuthStep {
  const sent: Uint8Array[] = []
  let at = 0
  for (;;) {
    const end = Math.min(bytes.length, at + random.between(1, 40))
    const piece = bytes.slice(at, end)
    const step = exchange.push(piece)
    piece.fill(0xee)
    at = end
    sent.push(step.send)
    const send = new Uint8Array(Buffer.concat(sent))
    if (step.state === 'done') {
      const rest = new Uint8Array(Buffer.concat([step.rest, bytes.subarray(at)]))
      return { ...step, send, rest }
    }
    if (step.state === 'failed' || at === bytes.length) return { ...step, send }
  }
}

function captured(name: string): Uint8Array {
  return new Uint8Array(readFileSync(`lib/wire/testdata/${name}.bin`))
}

/** The exchange within a capture: from its first packet to the end of its last one. */
function partOf(bytes: Uint8Array, last: string): readonly [number, number] {
  const buffer = Buffer.from(bytes)
  return [buffer.indexOf('5f243501', 'hex'), buffer.indexOf(last) + last.length]
}

test('both sides repeat the captured exchanges, with chunks of any size', () => {
  for (const name of ['sasl-1-election-DIGEST-MD5', 'sasl-2-quorum-DIGEST-MD5']) {
    const [fromClient, fromServer] = [captured(`${name}.c2s`), captured(`${name}.s2c`)]
    const [start, end] = partOf(fromClient, 'authzid="zkq"')
    const rspauth = /rspauth=[0-9a-f]+/.exec(Buffer.from(fromServer).toString('latin1'))?.[0] ?? ''
    const [, serverEnd] = partOf(fromServer, rspauth)
    const nonceOf = (text: string, key: string): string =>
      new RegExp(`[^c]${key}="([^"]+)"`).exec(text)?.[1] ?? ''
    const text = Buffer.from(fromClient).toString('latin1')
    fc.assert(
      fc.property(fc.integer(), seed => {
        const random = new TestRandom(seed)
        // The server answers the hello before the response comes.
        const server = accepting(true, nonceOf(text, 'nonce'))
        const hello = feed(server, fromClient.slice(start, start + 16), random)
        const last = feed(server, fromClient.slice(start + 16), random)
        deepEqual(
          new Uint8Array(Buffer.concat([hello.send, last.send])),
          fromServer.slice(0, serverEnd),
        )
        ok(last.state === 'done')
        equal(last.user, 'zkq')
        deepEqual(last.rest, fromClient.slice(end))

        const client = connecting('secretpw', nonceOf(text, 'cnonce'))
        const challenge = feed(client, hello.send, random)
        const done = feed(client, fromServer.slice(hello.send.length), random)
        deepEqual(
          new Uint8Array(Buffer.concat([client.opening, challenge.send, done.send])),
          fromClient.slice(start, end),
        )
        ok(done.state === 'done')
        deepEqual(done.rest, fromServer.slice(serverEnd))
      }),
    )
  }
})

test('a wrong password is refused only if authentication is required', () => {
  for (const isRequired of [true, false]) {
    const [client, server] = [connecting('wrong'), accepting(isRequired)]
    const response = client.push(server.push(client.opening).send)
    const verdict = server.push(response.send)
    equal(verdict.state, isRequired ? 'failed' : 'done')
    if (verdict.state === 'done') equal(verdict.user, undefined)
    const end = client.push(verdict.send)
    deepEqual(end, { state: 'failed', send: NOTHING, reason: 'refused' })
  }
})

test('a peer without authentication is accepted if none is required, and no data is lost', () => {
  const step = accepting(false).push(BEHIND)
  deepEqual(step, { state: 'done', send: NOTHING, rest: BEHIND, user: undefined })
  const refused = accepting(true).push(BEHIND)
  ok(refused.state === 'failed')
  match(refused.reason, /does not authenticate itself/)
})

test('a connection that closes without data fails', () => {
  equal(accepting(false).end('gone').state, 'done')
  equal(accepting(true).end('gone').state, 'failed')
  equal(connecting().end('gone').state, 'failed')
})

test('a success before any proof is a failure', () => {
  const client = connecting()
  const hello = client.opening
  const success = hello.slice()
  success[11] = 1
  const step = client.push(success)
  equal(step.state, 'failed')
})

test('oversized packets are refused before they arrive', () => {
  const long = connecting().opening.slice()
  long[13] = 0x7f
  const [step, early] = [accepting().push(long), accepting().push(twice(connecting().opening))]
  for (const refused of [step, early]) {
    ok(refused.state === 'failed')
    equal(refused.send[11], 0xff, 'status ERROR')
  }
})

test("a member has the host of a server line, and this member's service and realm", () => {
  const own = { learner: 'zk/shared@R', server: 'quorum/zk2.example@R', listed: [] }
  const admitted = (principals: readonly string[], listed: readonly string[] = []) =>
    principals.filter(each => 'user' in admitMember(each, { ...own, listed }, ['Zk1.example']))
  const members = ['zk/zk1.example@R', 'quorum/ZK1.example@R', 'zk/shared@R']
  deepEqual(admitted(members), members)
  const strangers = [
    'hbase/zk1.example@R',
    'zk/zk1.example@X',
    'zk/zk3.example@R',
    'zk/_HOST@X',
    'zk1.example@R',
    'other/shared@R',
    'zk/shared@X',
    'zk/zk1.example/b@R',
  ]
  deepEqual(admitted(strangers), [])
  deepEqual(admitted(strangers, ['zk/_HOST@X', 'other/shared@R']), [
    'zk/zk1.example@X',
    'other/shared@R',
  ])
})

function twice(bytes: Uint8Array): Uint8Array {
  return new Uint8Array([...bytes, ...bytes])
}
