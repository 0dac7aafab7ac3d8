import { equal } from 'node:assert/strict'
import type { IncomingMessage } from 'node:http'
import { test } from 'node:test'
import { mayComeFromWebPage, originRefusal } from './page-origin.ts'

test('internal names and those of members are accepted, other names may belong to an attacker', () => {
  const table: readonly (readonly [host: string | undefined, isKnown: boolean])[] = [
    ['127.0.0.1:8080', true],
    ['[::1]:8080', true],
    ['localhost:8080', true],
    ['zk-0.zk.prod.svc:8080', true],
    ['zk1.example.com:8080', true],
    ['ZK1.example.com.:8080', true],
    ['example.com', false],
    ['zk1.example.com.evil.net', false],
    ['127.0.0.1.evil.net', false],
    ['', false],
    [undefined, false],
  ]
  for (const [host, isKnown] of table) {
    const request = { headers: { host }, socket: {} } as unknown as IncomingMessage
    equal(
      originRefusal(request, () => ['Zk1.Example.com']) === undefined,
      isKnown,
      host ?? 'no header',
    )
  }
})

test('behind a proxy that replaces Host, the page needs a name that is known', () => {
  const isAccepted = (origin: string, forwarded?: string): boolean => {
    const headers = { host: '10.0.0.1:8080', origin, 'x-forwarded-host': forwarded }
    const listed = ['ops.example.com']
    return originRefusal({ headers, socket: {} }, () => listed, false, listed) === undefined
  }
  equal(isAccepted('https://ops.example.com'), true)
  equal(isAccepted('https://ops.example.com:8443', 'ops.example.com:8443'), true)
  equal(isAccepted('http://proxy:81', 'proxy:81, inner'), true)
  equal(isAccepted('https://ops.example.com:8443'), false)
  equal(isAccepted('https://other.example.net', 'ops.example.com'), false)
  equal(isAccepted('https://other.example.net', 'other.example.net'), false)
  equal(isAccepted('null'), false)
})

test('another site may link to a member, but may load nothing from it, and a port is another origin', () => {
  const crossSite = { 'sec-fetch-site': 'cross-site' }
  for (const [headers, socket, isAccepted] of [
    [{ ...crossSite, 'sec-fetch-mode': 'navigate' }, {}, true],
    [{ ...crossSite, 'sec-fetch-mode': 'no-cors' }, {}, false],
    [{ origin: 'http://localhost:81' }, {}, false],
    [{ host: 'a.svc.example' }, {}, false],
    [{ host: 'a.svc.example' }, { encrypted: true }, true],
  ] as const) {
    const refusal = originRefusal(
      { headers: { host: 'localhost:8080', ...headers }, socket },
      () => [],
    )
    equal(refusal === undefined, isAccepted, JSON.stringify(headers))
  }
})

test('any one header of a browser marks a request as that of a page', () => {
  for (const name of ['user-agent', 'accept-language', 'origin', 'sec-fetch-site']) {
    equal(mayComeFromWebPage({ headers: { [name]: 'Mozilla/5.0' } }), true, name)
  }
})
