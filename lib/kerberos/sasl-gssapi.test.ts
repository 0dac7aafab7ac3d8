/** What real peers do not send. test/interop/kerberos has the exchanges with them. */
import { deepEqual, equal, match, ok } from 'node:assert/strict'
import { test } from 'node:test'
import type { SaslAnswer, SaslSide } from '../wire/digest-md5.ts'
import { plainUtf8Bytes } from '../wire/utf8.ts'
import { GssapiClient, GssapiServer, TOKEN_MAX_BYTES } from './sasl-gssapi.ts'
import { PlainContext, ticketOf } from './testing/plain-context.ts'

const EMPTY = new Uint8Array(0)

function lastAnswer(side: SaslSide, tokens: readonly Uint8Array[]): SaslAnswer {
  return tokens.map(token => side.answer(token)).at(-1)!
}

function ofServer(...tokens: readonly Uint8Array[]): SaslAnswer {
  const context = new PlainContext()
  const answer = lastAnswer(new GssapiServer(context, user => ({ user })), tokens)
  equal(context.isClosed, answer.outcome !== 'more')
  return answer
}

function reasonOf(answer: SaslAnswer): string {
  ok(answer.outcome === 'failed')
  return answer.reason
}

test('the user is the principal of the ticket, not the name that the client claims', () => {
  const claim = Uint8Array.from([1, 0, 0, 0, ...plainUtf8Bytes('admin@R')])
  deepEqual(ofServer(ticketOf('bob@R'), EMPTY, claim), {
    outcome: 'done',
    token: null,
    user: 'bob@R',
  })
})

test('a server refuses security layers, other mechanisms and a second attempt', () => {
  match(reasonOf(ofServer(ticketOf('bob@R'), EMPTY, Uint8Array.of(4, 0, 0, 0))), /security layer/)
  match(reasonOf(ofServer(ticketOf('bob@R'), EMPTY, EMPTY)), /security layer/)
  match(reasonOf(ofServer(EMPTY)), /no Kerberos ticket/)
  equal(reasonOf(ofServer(ticketOf('expired'))), 'Ticket expired')
  match(reasonOf(ofServer(ticketOf('expired'), ticketOf('bob@R'))), /is over/)
})

test('the longest token has 64 KiB', () => {
  equal(ofServer(ticketOf('x'.repeat(TOKEN_MAX_BYTES - 1))).outcome, 'more')
  match(
    reasonOf(ofServer(ticketOf('x'.repeat(TOKEN_MAX_BYTES)))),
    /65537 bytes; expected at most 65536/,
  )
})

test('a client trusts no server that has not proved its key', () => {
  const open = (): SaslSide => GssapiClient.open(new PlainContext('bob@R'), () => false).side
  match(reasonOf(lastAnswer(open(), [EMPTY])), /does not use SASL/)
  match(reasonOf(lastAnswer(open(), [plainUtf8Bytes('realm="zk-sasl-md5"')])), /not use Kerberos/)
  match(reasonOf(lastAnswer(open(), [ticketOf(''), Uint8Array.of(4, 1, 0, 0)])), /security layer/)
})

test('a client signs a claim of its own principal, and a server may refuse that principal', t => {
  const contexts = [new PlainContext('bob@R'), new PlainContext()] as const
  const calls = contexts.flatMap(each => [
    t.mock.method(each, 'wrap'),
    t.mock.method(each, 'unwrap'),
  ])
  const { side: client, token: ticket } = GssapiClient.open(contexts[0], () => false)
  const server = new GssapiServer(contexts[1], principal => ({ reason: `not ${principal}` }))
  let token = ticket
  for (const side of [server, client, server, client]) {
    const answer = side.answer(token)
    ok(answer.outcome === 'more')
    token = answer.token
  }
  deepEqual([...token], [1, 0, 0, 0, ...plainUtf8Bytes('bob@R')])
  equal(reasonOf(server.answer(token)), 'not bob@R')
  deepEqual(
    calls.map(({ mock }) => mock.callCount()),
    [1, 1, 1, 1],
  )
})
