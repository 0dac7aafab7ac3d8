/** Installs all peers, or one, into the cache: `node test/interop/peers/install.ts [NAME]`. */
import { apachePeer } from './apache.ts'
import { azuriteEntry } from './azurite.ts'
import { cClient } from './c-client.ts'
import { curatorClassPath } from './curator.ts'
import { fakeGcsProgram } from './fake-gcs.ts'
import { java11Programs } from './java.ts'
import { kafkaClassPath } from './kafka.ts'
import { kazooPython } from './kazoo.ts'
import { saslCClient } from './kerberos.ts'
import { nodeClientEntry } from './node-client.ts'
import { s3Programs } from './s3.ts'

const peers: readonly (readonly [string, () => Promise<unknown>])[] = [
  ['Apache ZooKeeper', apachePeer],
  ['Java 11', java11Programs],
  ['Curator', curatorClassPath],
  ['Kafka', kafkaClassPath],
  ['kazoo', kazooPython],
  ['C client', cClient],
  ["MIT's KDC, and the C client with SASL", saslCClient],
  ['node-zookeeper-client', nodeClientEntry],
  ['S3 servers', s3Programs],
  ['Azurite', azuriteEntry],
  ['fake-gcs-server', fakeGcsProgram],
]

// One after the other, because the package managers lock their caches.
for (const [name, install] of peers) {
  if (!name.startsWith(process.argv[2] ?? '')) continue
  const startedMs = Date.now()
  await install()
  console.log(`${name}: ready after ${Date.now() - startedMs} ms`)
}
