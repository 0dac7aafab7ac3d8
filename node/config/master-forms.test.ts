/** Settings of Apache's master branch that 3.9 does not have. */
import { deepEqual, equal, throws } from 'node:assert/strict'
import { test } from 'node:test'
import type { Config } from './config.ts'
import { rewriteZooCfg } from './dynamic-files.ts'
import { PROMETHEUS_PROVIDER } from './keys/admin.ts'
import { parseZooCfg } from './zoo-cfg.ts'

function parse(...lines: readonly string[]): Config {
  return parseZooCfg({
    text: ['dataDir=/data', 'server.1=a:2888:3888;2181', ...lines].join('\n'),
    path: '/conf/zoo.cfg',
    systemProperties: new Map(),
    readFile: path => (path === '/data/myid' ? '1' : undefined),
  })
}

test('a server line names the port for TLS clients', () => {
  const lines = ['server.1=a:2888:3888;;2281', 'ssl.keyStore.location=/a.pem']
  const { client, auth } = parse(...lines)
  deepEqual([client.plain, client.secure?.port, auth.x509.isServed], [undefined, 2281, true])
  throws(() => parse(...lines, 'secureClientPort=3181'), /secureClientPortAddress say .*3181/)
  equal(rewriteZooCfg('secureClientPort=1', '/d', false, true), 'dynamicConfigFile=/d\n')
})

test('the interval of purges may have a unit', () => {
  const ms = (text: string): number =>
    parse(`autopurge.purgeInterval=${text}`).storage.purge.intervalMs
  deepEqual(['500ms', '2S', '30m', '1h', '1', '2d'].map(ms), [500, 2e3, 18e5, 36e5, 36e5, 1728e5])
  for (const text of ['1w', '1.5h', 'h']) throws(() => ms(text), /with ms, s, m, h or d/)
})

test('with httpsPort, metrics are served in plaintext only if httpPort asks for it', () => {
  const https = [`className=${PROMETHEUS_PROVIDER}`, 'httpsPort=7443']
  const stores = ['ssl.keyStore.location=/a.pem', 'ssl.trustStore.location=/b.pem']
  const ports = (...lines: readonly string[]): unknown =>
    parse(...[...https, ...lines].map(line => `metricsProvider.${line}`)).metrics.ports
  const secure = { port: 7443, hasTls: true, isPlaintextAllowed: false }
  const plain = { port: 7000, hasTls: false, isPlaintextAllowed: true }
  deepEqual(ports(...stores), [secure])
  deepEqual(ports(...stores, 'httpPort=7000'), [plain, secure])
  deepEqual(ports(...stores, 'httpPort=7443'), [{ ...secure, isPlaintextAllowed: true }])
  throws(() => ports(), /keyStore.location\n.*trustStore.location/)
})
