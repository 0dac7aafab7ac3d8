/** A member that refuses the probes of `zk` doesn't count them as a broken application. */
import { equal, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { connect } from '../../../client/io/index.ts'
import { startServer } from '../../../test/interop/harness/server.ts'
import { AUTHORITY, pemStores } from '../../../test/interop/harness/tls-files.ts'
import { LOCALHOST } from '../../../tools/test-helpers/certificates.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { openProbe } from './probes.ts'

const REFUSED = { code: 'sessionClosedRequireSaslAuth' }

test('where TLS is required, a probe counts as no refusal, and an application as one', async t => {
  const [secureClientPort = 0, metricsPort = 0] = await freePorts(2)
  const stores = pemStores('ssl.', 'member', AUTHORITY.issue({ name: 'member', ...LOCALHOST }))
  const cfg = {
    ...stores,
    secureClientPort,
    'client.tlsRequired': true,
    'metricsProvider.className':
      'org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider',
    'metricsProvider.httpPort': metricsPort,
  }
  const server = await startServer('ours', { cfg })
  t.after(() => server.stop())
  const refusals = async (): Promise<number> => {
    const text = await (await fetch(`http://127.0.0.1:${metricsPort}/metrics`)).text()
    return Number(/^zkcluster_refusals_total\{kind="plaintext",\} (\d+)/m.exec(text)?.[1])
  }
  await rejects(openProbe(server.connectString, {}), REFUSED)
  equal(await refusals(), 0)
  await rejects(connect(server.connectString), REFUSED)
  equal(await refusals(), 1)
})
