/** Test cases of golang.org/x/net/http/httpproxy, which kubectl uses. */
import { equal } from 'node:assert/strict'
import { test } from 'node:test'
import { proxyFor } from './proxy.ts'

const PROXY = 'http://proxy:3128'

test('each scheme has its variable, in capitals first', () => {
  const server = new URL('https://api.example.com:6443')
  equal(proxyFor(server, {}), undefined)
  equal(proxyFor(server, { HTTP_PROXY: PROXY }), undefined)
  equal(proxyFor(server, { HTTPS_PROXY: PROXY, https_proxy: 'http://b' }), PROXY)
  equal(proxyFor(server, { https_proxy: 'proxy:3128' }), PROXY)
  equal(proxyFor(server, { HTTPS_PROXY: 'socks5://proxy:1080' }), 'socks5://proxy:1080')
  equal(proxyFor(new URL('http://api.example.com'), { http_proxy: PROXY }), PROXY)
})

const DIRECT: readonly (readonly [server: string, exceptions: string])[] = [
  ['https://localhost:6443', ''],
  ['https://127.0.0.2:6443', ''],
  ['https://[::1]:6443', ''],
  ['https://api.example.com', '*'],
  ['https://api.example.com', 'other, Example.com'],
  ['https://api.example.com', '.example.com'],
  ['https://api.example.com', '*.example.com'],
  ['https://api.example.com:6443', 'api.example.com:6443'],
  ['https://api.example.com', 'api.example.com:443'],
  ['https://10.1.2.3', '10.0.0.0/8'],
  ['https://10.1.2.3', '10.1.2.3'],
  ['https://10.1.2.3:6443', '10.1.2.3:6443'],
  ['https://[fd00::1]', 'fd00::/8'],
  ['https://[fd00::1]', 'fd00::1'],
  ['https://[fd00::1]:6443', '[fd00::1]:6443'],
]

const PROXIED: readonly (readonly [server: string, exceptions: string])[] = [
  ['https://api.example.com', ''],
  ['https://example.com', '.example.com'],
  ['https://notexample.com', 'example.com'],
  ['https://api.example.com:6443', 'api.example.com:443'],
  ['https://11.1.2.3', '10.0.0.0/8'],
  ['https://10.1.2.34', '10.1.2.3'],
  ['https://10.1.2.3', '10.0.0.0/99'],
]

test('NO_PROXY names hosts, domains, ports and ranges', () => {
  for (const [server, exceptions] of DIRECT) {
    const env = { HTTPS_PROXY: PROXY, NO_PROXY: exceptions }
    equal(proxyFor(new URL(server), env), undefined, `${server} ${exceptions}`)
  }
  for (const [server, exceptions] of PROXIED) {
    const env = { HTTPS_PROXY: PROXY, no_proxy: exceptions }
    equal(proxyFor(new URL(server), env), PROXY, `${server} ${exceptions}`)
  }
})
