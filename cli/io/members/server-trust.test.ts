/** Which servers the command line trusts with the stores of zkCli.sh, on real connections. */
import { equal, match } from 'node:assert/strict'
import { once } from 'node:events'
import type { AddressInfo } from 'node:net'
import { test } from 'node:test'
import { createServer } from 'node:tls'
import { askFourLetterWord } from '../../../client/io/sockets.ts'
import { tlsFile } from '../../../test/interop/harness/tls-files.ts'
import { Authority, type Certificate, LOCALHOST } from '../../../tools/test-helpers/certificates.ts'
import { readConnectionSettings } from '../settings.ts'
import { tlsOptionsOf } from './probes.ts'

const NAME = 'authority'
const PLACE = { host: 'localhost', address: '127.0.0.1', name: 'server' }
const authorities = [new Authority(NAME), new Authority(NAME)]
const trusted = tlsFile('both.pem', ...authorities.map(({ certificate }) => certificate))

async function tlsWith(flags: Readonly<Record<string, string>>) {
  const all = { 'client.secure': 'true', 'ssl.trustStore.location': trusted, ...flags }
  const words = Object.entries(all).map(([key, value]) => `-Dzookeeper.${key}=${value}`)
  const given = { values: new Map<string, string>(), flags: new Set<string>(), words: [] }
  return tlsOptionsOf(
    (await readConnectionSettings(given, { CLIENT_JVMFLAGS: words.join(' ') })).options,
  )
}

async function ask(
  { key, certificate: cert }: Certificate,
  flags: Readonly<Record<string, string>> = {},
): Promise<string> {
  const options = { key, cert, requestCert: true, rejectUnauthorized: false }
  const server = createServer(options, socket => {
    const { validTo = 'nothing' } = socket.getPeerX509Certificate() ?? {}
    socket.on('error', () => {}).end(validTo === 'nothing' ? 'welcome' : validTo)
  })
  server.on('tlsClientError', () => {})
  await once(server.listen(0, '127.0.0.1'), 'listening')
  try {
    const { port } = server.address() as AddressInfo
    const { text, reason } = await askFourLetterWord(
      { ...PLACE, port },
      'ruok',
      await tlsWith(flags),
    )
    return text === '' ? reason : text
  } finally {
    server.close()
  }
}

test('of two authorities with the same name, each is tried', async () => {
  for (const authority of authorities) {
    for (const name of ['server', NAME]) {
      equal(await ask(authority.issue({ name, ...LOCALHOST })), 'welcome', name)
    }
  }
})

test('the certificate must be of a trusted authority and have the name of the server', async () => {
  const untrusted = new Authority(NAME).issue({ name: 'server', ...LOCALHOST })
  match(await ask(untrusted), /CN=server is signed by no authority that is trusted here$/)
  for (const authority of authorities) {
    const other = authority.issue({ name: 'server', hosts: ['example.org'] })
    match(await ask(other), /is for example.org, and not for localhost/)
    equal(await ask(other, { 'ssl.hostnameVerification': 'false' }), 'welcome')
  }
})

test('of several keys, the first with a valid certificate is used', async () => {
  const [authority] = authorities
  const [old, renewed] = [-0.5, 1].map(days => authority!.issue({ name: 'alice', days }))
  const text = [old!, renewed!].map(({ key, certificate }) => key + certificate).join('')
  const server = authority!.issue({ name: 'server', ...LOCALHOST })
  const until = await ask(server, { 'ssl.keyStore.location': tlsFile('keys.pem', text) })
  equal(Date.parse(until) > Date.now(), true, until)
})
