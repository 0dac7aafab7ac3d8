/**
 * Apache's keys that have no effect in zkcluster, each with the reason and its default in Apache.
 */
import { declareKey, type Key, type KeySource, type KeyUse, textValue } from '../key.ts'

/** Keys that are ignored. Any value other than the default causes a warning. */
const WITHOUT_EFFECT = `
A single thread serves all connections, so there are no thread pools.
  property nio.numSelectorThreads nio.numWorkerThreads nio.shutdownTimeout=5000
  zoo.cfg quorum.cnxn.threads.size=20
All stages of a request run on the same thread, so there is no commit processor to tune.
  property commitProcessor.numWorkerThreads commitProcessor.maxReadBatchSize=-1
  property commitProcessor.maxCommitBatchSize=1 commitProcessor.shutdownTimeout=5000
  property follower.skipLearnerRequestToNextProcessor=false
  property forward_learner_requests_to_commit_processor_disabled=false
Flow control is always on, so connections with too many pending requests are paused.
  property netty.advancedFlowControl.enabled=false
Use netty.server.outstandingHandshake.limit to limit TLS handshakes.
  property netty.server.earlyDropSecureConnectionHandshakes=false
Throttled requests continue as soon as there is capacity, without a fixed delay.
  property request_throttle_stall_time=100
Queued requests are always dropped when their connection closes.
  property request_stale_connection_check=true
At shutdown, a member always allows two seconds for requests and four for closing connections.
  property request_throttler.shutdownTimeout=10000
The size of the response cache is derived from the memory limit.
  property maxResponseCacheSize=400 maxGetChildrenResponseCacheSize=400
Connection buffers grow automatically as needed.
  property nio.directBufferBytes=65536 intBufferStartingSizeBytes=1024
Writes are batched automatically while the previous batch is being flushed.
  property flushDelay=0 maxWriteQueuePollTime maxBatchSize=1000
Observers always write logs and snapshots, so that they don't need a full transfer at each start.
  zoo.cfg syncEnabled=true
  property observer.syncEnabled=true
Observer masters use the normal cache of recent transactions, which commitLogCount controls.
  property observerMaster.sizeLimit=33554432
A member retries its connection to the leader immediately, and then with increasing delays.
  property leaderConnectDelayDuringRetryMs=100
TCP_NODELAY is always on.
  jvm leader.nodelay=true follower.nodelay=true
Sockets are always written and closed asynchronously.
  property leader.closeSocketAsync=false learner.closeSocketAsync=false
  property learner.asyncSending=false
There is no message tracker, but the log shows the last events of a connection.
  property messageTracker.Enabled=false messageTracker.BufferSize=10
Set the realm and its KDCs in krb5.conf instead.
  jvm java.security.krb5.realm java.security.krb5.kdc
Members renew their tickets after a quarter of the ticket lifetime, and don't run kinit.
  property kerberos.minReLoginTimeMs=60000 kinit=/usr/bin/kinit
Members always close the connections of a user who was removed from the JAAS file.
  property sasl.closeRemovedUsers=true
Members always use OpenSSL for TLS.
  property ssl.sslProvider=JDK ssl.quorum.sslProvider=JDK
The scheme is always x509, because custom Java classes cannot be loaded.
  property ssl.authProvider=x509
The AdminServer supports HTTP/1.1 and older clients.
  property admin.httpVersion=11
The AdminServer hides its details by itself, as soon as the ensemble protects any data.
  property admin.loginForDetails=false
Metrics are recorded without worker threads or a queue.
  zoo.cfg metricsProvider.numWorkerThreads=1 metricsProvider.maxQueueSize=1000000
  zoo.cfg metricsProvider.workerShutdownTimeoutMs=1000
There is only one watch manager, and it supports all kinds of watches.
  property watchManagerName=org.apache.zookeeper.server.watch.WatchManager
Watches of a closed connection are removed at once.
  property watcherCleanThreadsNum=2 watcherCleanThreshold=1000 bitHashCacheSize=10
  property watcherCleanIntervalInSeconds=600 maxInProcessingDeadWatchers=-1
Use the command zk top to find the busiest paths.
  property pathStats.enabled=false pathStats.slotCapacity=60 pathStats.slotDuration=15
  property pathStats.maxDepth=6 pathStats.sampleRate=0.1 pathStats.initialDelay=5
  property pathStats.delay=5 pathStats.topPathMax=20`

/** Keys for which any value other than the default prevents the start. */
const REFUSED = `
Certificate revocation is not supported, and it would be unsafe to ignore this setting.
  property ssl.crl=false ssl.ocsp=false ssl.quorum.crl=false ssl.quorum.ocsp=false
Java classes cannot be loaded here.
  property audit.impl.class=org.apache.zookeeper.audit.Slf4jAuditLogger
  property ssl.context.supplier.class ssl.quorum.context.supplier.class`

export const UNUSED_KEYS: readonly Key[] = [
  ...parse(WITHOUT_EFFECT, 'warned'),
  ...parse(REFUSED, 'refused'),
]

function parse(list: string, use: KeyUse): readonly Key[] {
  const keys: Key[] = []
  let reason = ''
  for (const line of list.split('\n')) {
    if (!line.startsWith(' ')) {
      reason = line
      continue
    }
    const [source, ...settings] = line.trim().split(' ')
    for (const setting of settings) {
      const [name = '', value = ''] = setting.split('=')
      keys.push({ ...declareKey(source as KeySource, name, textValue(value)), use, reason })
    }
  }
  return keys
}
