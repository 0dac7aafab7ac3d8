/** Apache's Java client over TLS. It uses Netty sockets, which plaintext clients do not use. */
import assert from 'node:assert/strict'
import { Authority, LOCALHOST } from '../../../tools/test-helpers/certificates.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { suite } from '../harness/suite.ts'
import { AUTHORITY, pemStores, tlsFile } from '../harness/tls-files.ts'
import { apachePeer } from '../peers/apache.ts'
import { run } from '../peers/command.ts'

const [securePort = 0] = await freePorts(1)
const server = AUTHORITY.issue({ name: 'server', ...LOCALHOST })
const alice = AUTHORITY.issue({ name: 'alice' })

/** A CA with the same name but another key, as the renewal of a CA with a new key leaves behind. */
const old = new Authority('zkcluster tests')
const both = tlsFile('both.pem', old.certificate, AUTHORITY.certificate)

const OPTIONS = {
  cfg: {
    ...pemStores('ssl.', 'server', server),
    'ssl.trustStore.location': both,
    secureClientPort: securePort,
    serverCnxnFactory: 'org.apache.zookeeper.server.NettyServerCnxnFactory',
  },
}

suite('Java client with TLS', OPTIONS, item => {
  item('238: it writes, reads large data and is identified by its certificate', async () => {
    const { classPath } = await apachePeer()
    const properties = {
      'zookeeper.clientCnxnSocket': 'org.apache.zookeeper.ClientCnxnSocketNetty',
      'zookeeper.client.secure': 'true',
      ...pemStores('zookeeper.ssl.', 'alice', alice),
    }
    const flags = Object.entries(properties).map(([key, value]) => `-D${key}=${value}`)
    const jvm = ['-Xmx128m', '-XX:TieredStopAtLevel=1', ...flags, '-cp', classPath]
    const main = ['org.apache.zookeeper.ZooKeeperMain', '-waitforconnection']
    const large = 'x'.repeat(200_000)
    const input = `create /tls ${large} auth::cdrwa\ngetAcl /tls\nget /tls\nquit\n`
    const args = [...jvm, ...main, '-server', `127.0.0.1:${securePort}`]
    const output = await run('java', args, { input, timeoutMs: 60_000 })
    assert.ok(output.includes("'x509,'CN=alice"), output.slice(0, 2000))
    assert.ok(output.split('\n').includes(large), 'the data is complete')
  })
})
