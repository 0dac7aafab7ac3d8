/**
 * What charts do with their pods. `ZKCLUSTER_SWAP=3.8.4,3.9.6` names other releases of Apache for
 * the change of the image.
 */

import { deepEqual, doesNotMatch, equal, match, ok, rejects } from 'node:assert/strict'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { get } from 'node:https'
import { describe, test } from 'node:test'
import type { ZkClient } from '../../../client/client.ts'
import { type ConnectOptions, connect } from '../../../client/io/index.ts'
import { askHttp } from '../../../lib/base/io/query-member.ts'
import { LOCALHOST } from '../../../tools/test-helpers/certificates.ts'
import { AUTHORITY, pemStores } from '../harness/tls-files.ts'
import { pause, until } from '../harness/wait.ts'
import { BackgroundWriter, whileWriting } from '../harness/writer.ts'
import { writeAwkwardData } from '../storage/awkward-data.ts'
import { type Pod, START_MS, withPods } from './pod.ts'

const AUTH = { ZOO_ENABLE_AUTH: 'yes', ZOO_SERVER_USERS: 'ann,bob', ZOO_SERVER_PASSWORDS: 'a,b' }
const BOB = { sasl: { user: 'bob', password: 'b' } }

async function withClient<T>(
  pods: readonly Pod[],
  use: (client: ZkClient) => Promise<T>,
  options: ConnectOptions = {},
): Promise<T> {
  for (const pod of pods) await pod.awaitServing()
  const servers = pods.map(({ port }) => `127.0.0.1:${port}`).join()
  const client = await connect(servers, { sessionTimeoutMs: 40_000, ...options })
  try {
    return await use(client)
  } finally {
    await client.close()
  }
}

async function assertAllHave(pods: readonly Pod[], paths: readonly string[]): Promise<void> {
  for (const pod of pods) {
    await withClient([pod], async client => {
      await client.sync('/')
      const found = await Promise.all(paths.map(path => client.exists(path)))
      deepEqual(
        paths.filter((_, i) => found[i] === undefined),
        [],
      )
    })
  }
}

// They run side by side, because most of their time is spent waiting.
void describe('a stand-in', { concurrency: 2 }, () => {
  for (const version of (process.env['ZKCLUSTER_SWAP'] ?? '3.7.1').split(',')) {
    test(`a rolling change from Apache ${version} and back keeps all writes and the session`, () =>
      withPods(async pods => {
        const toApache = (pod: Pod): Promise<void> => pod.runApache(pods, version)
        await Promise.all(pods.map(toApache))
        await withClient(pods, async client => {
          await writeAwkwardData(pods[0].port, '/awkward')
          await client.create('/alive', '', { mode: 'ephemeral' })
          const create = (i: number): Promise<string> =>
            client.create(`/${i}`, '').then(() => `/${i}`)
          const writer = new BackgroundWriter(create, { pauseMs: 50, isExpected: () => true })
          await whileWriting([writer], async () => {
            for (const replace of [(pod: Pod) => pod.runOurs(pods), toApache]) {
              for (const pod of pods.toReversed()) await replace(pod)
              await writer.more(1, START_MS)
              await assertAllHave(pods, ['/alive', ...writer.acknowledged])
            }
          })
        })
        for (const pod of pods) doesNotMatch(pod.log, /tree digest differs/)
      }))
  }

  test('from one replica to three, all get the data, and new SASL users close no tree in use', () =>
    withPods(async pods => {
      const [first, ...added] = pods
      await first.runApache([])
      await withClient([first], client => client.create('/before', ''))
      await Promise.all(added.map(pod => pod.runOurs(pods, AUTH)))
      // Empty members that may vote elect a leader after 10 s.
      await pause(11_000)
      for (const pod of added) {
        match(await pod.ask('srvr'), /not currently serving/)
        equal(await pod.ask('ruok'), 'imok')
      }
      await withClient([first], client => client.create('/meanwhile', ''))
      await first.runOurs(pods, AUTH)
      await assertAllHave(pods, ['/before', '/meanwhile'])
      await withClient(pods, client => client.create('/anonymous', ''))
    }))

  test('a member whose data conflicts fails ruok until a person decides', () =>
    withPods(async pods => {
      const [first, second] = pods
      for (const pod of [first, second]) {
        await pod.runOurs([])
        await withClient([pod], client => client.create(`/of-${pod.id}`, ''))
        await pod.stop()
      }
      await Promise.all(pods.map(pod => pod.runOurs(pods)))
      await until(
        'ruok fails',
        async () => /waits for a decision/.test(await first.ask('ruok')),
        START_MS,
      )
      writeFileSync(`${first.dataDir}/recover`, '')
      await first.runOurs(pods)
      await assertAllHave(pods, ['/of-1'])
      equal(await first.ask('ruok'), 'imok')
      await withClient(pods, client => client.create('/cured', ''))
      await Promise.all(pods.map(pod => pod.stop()))
      await Promise.all(pods.map(pod => pod.runOurs(pods)))
      await assertAllHave(pods, ['/of-1', '/cured'])
    }))

  for (const size of [1, 3]) {
    test(`the root of a new ensemble of ${size} belongs to its SASL users, also for Apache`, () =>
      withPods(async three => {
        const pods = three.slice(0, size)
        const [first] = three
        const isClosed = (client: ZkClient): Promise<void> =>
          rejects(client.create('/anonymous', ''), { code: 'noAuth' })
        await Promise.all(pods.map(pod => pod.runOurs(pods, AUTH)))
        await withClient(pods, isClosed)
        await withClient(pods, client =>
          rejects(client.getData('/zookeeper/quota'), { code: 'noAuth' }),
        )
        await withClient(pods, client => client.create('/bob', ''), BOB)
        await first.runApache(pods)
        await withClient([first], isClosed)
        ok(!/digests? (are not matching|mismatch)/i.test(first.log))
      }))
  }

  test('metrics on httpsPort need TLS and a certificate', () =>
    withPods(async ([pod, { port }, plain]) => {
      const own = AUTHORITY.issue({ name: 'metrics', ...LOCALHOST })
      const stores = Object.entries(pemStores('metricsProvider.ssl.', 'metrics', own))
      await pod.runOurs([], {
        ZOO_ENABLE_PROMETHEUS_METRICS: 'yes',
        ZOO_PROMETHEUS_METRICS_PORT_NUMBER: plain.port,
        ZOO_CFG_metricsProvider_httpsPort: port,
        ...Object.fromEntries(stores.map(([key, path]) => [`ZOO_CFG_${key}`, path])),
      })
      await until('the ports are open', () => pod.log.includes('metricsPort'), START_MS)
      const scrape = async (identity: object): Promise<number | undefined> => {
        const options = { ca: AUTHORITY.certificate, agent: false, ...identity }
        const request = get(`https://127.0.0.1:${port}/metrics`, options)
        const [response] = (await once(request, 'response')) as [IncomingMessage]
        await once(response.resume(), 'end')
        return response.statusCode
      }
      equal(await scrape({ key: own.key, cert: own.certificate }), 200)
      await rejects(scrape({}))
      await rejects(askHttp(`http://127.0.0.1:${port}/metrics`, START_MS))
      match((await askHttp(`http://127.0.0.1:${plain.port}/metrics`, START_MS)).text, /znode_count/)
    }))
})
