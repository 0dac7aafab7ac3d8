/** Keys of Apache that do nothing here, with the reason and their defaults in Apache. */
import { type Key, type KeySource, type KeyUse, keyFrom, text } from '../key.ts'

/** A warning tells the administrator about any other value than the default. */
const WITHOUT_EFFECT = `
One thread serves all connections, so there is no pool to size.
  property nio.numSelectorThreads nio.numWorkerThreads nio.shutdownTimeout=5000
  zoo.cfg quorum.cnxn.threads.size=20
The stages of a request run one after the other on one thread.
  property commitProcessor.numWorkerThreads commitProcessor.maxReadBatchSize=-1
  property commitProcessor.maxCommitBatchSize=1 commitProcessor.shutdownTimeout=5000
  property follower.skipLearnerRequestToNextProcessor=false
  property forward_learner_requests_to_commit_processor_disabled=false
Reading from a connection always stops while too many of its requests wait.
  property netty.advancedFlowControl.enabled=false
The key netty.server.outstandingHandshake.limit limits handshakes instead.
  property netty.server.earlyDropSecureConnectionHandshakes=false
Waiting requests continue as soon as the limit allows.
  property request_throttle_stall_time=100
Waiting requests of a closed connection are always dropped.
  property request_stale_connection_check=true
Time limits for stopping are fixed: two seconds to answer requests, four for connections.
  property request_throttler.shutdownTimeout=10000
The cache of large replies takes its size from the memory limit.
  property maxResponseCacheSize=400 maxGetChildrenResponseCacheSize=400
Each connection keeps its buffer, which grows as needed.
  property nio.directBufferBytes=65536 intBufferStartingSizeBytes=1024
A batch contains all writes that arrive while the disk writes the previous batch.
  property flushDelay=0 maxWriteQueuePollTime maxBatchSize=1000
Observers always keep logs and snapshots; otherwise each start would cost a whole snapshot.
  zoo.cfg syncEnabled=true
  property observer.syncEnabled=true
An observer master serves the history that every member keeps: see commitLogCount.
  property observerMaster.sizeLimit=33554432
A learner tries again at once, and then after growing waits.
  property leaderConnectDelayDuringRetryMs=100
Packets are sent at the end of each turn of the event loop, without delay.
  jvm leader.nodelay=true follower.nodelay=true
Sending and closing never block.
  property leader.closeSocketAsync=false learner.closeSocketAsync=false
  property learner.asyncSending=false
Packets are not recorded; the log shows the last events of a connection.
  property messageTracker.Enabled=false messageTracker.BufferSize=10
The realm and its KDCs come from krb5.conf.
  jvm java.security.krb5.realm java.security.krb5.kdc
Tickets are renewed after a quarter of their life, without the program kinit.
  property kerberos.minReLoginTimeMs=60000 kinit=/usr/bin/kinit
TLS is always OpenSSL.
  property ssl.sslProvider=JDK ssl.quorum.sslProvider=JDK
The scheme is always x509, because custom Java classes cannot be loaded.
  property ssl.authProvider=x509
The AdminServer supports HTTP/1.1 and older clients.
  property admin.httpVersion=11
Metrics are plain numbers that are read on request.
  zoo.cfg metricsProvider.numWorkerThreads=1 metricsProvider.maxQueueSize=1000000
  zoo.cfg metricsProvider.workerShutdownTimeoutMs=1000
There is one watch manager, and it has all modes.
  property watchManagerName=org.apache.zookeeper.server.watch.WatchManager
Watches of a closed connection are removed at once.
  property watcherCleanThreadsNum=2 watcherCleanThreshold=1000 bitHashCacheSize=10
  property watcherCleanIntervalInSeconds=600 maxInProcessingDeadWatchers=-1
There are no statistics per request path.
  property pathStats.enabled=false pathStats.slotCapacity=60 pathStats.slotDuration=15
  property pathStats.maxDepth=6 pathStats.sampleRate=0.1 pathStats.initialDelay=5
  property pathStats.delay=5 pathStats.topPathMax=20`

/** Any other value than the default stops the start. */
const REFUSED = `
Revocation is not checked here, and starting without it would be unsafe.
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
      keys.push({ ...keyFrom(source as KeySource, name, text(value)), use, reason })
    }
  }
  return keys
}
