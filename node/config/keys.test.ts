import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { type KeySource, keysInTable } from './key.ts'
import { CONFIG_KEYS, DOCUMENTED_NAMES, findKey, KEY_TABLES, nearestKey } from './keys.ts'
import { parseZooCfg } from './zoo-cfg.ts'

/** Every key that Apache 3.9 reads. */
const REFERENCE: Readonly<Record<KeySource, string>> = {
  'zoo.cfg': `
    dataDir dataLogDir clientPort clientPortAddress secureClientPort secureClientPortAddress
    clientPortListenBacklog observerMasterPort tickTime initLimit syncLimit
    connectToLearnerMasterLimit maxClientCnxns minSessionTimeout maxSessionTimeout electionAlg
    quorumListenOnAllIPs peerType syncEnabled localSessionsEnabled localSessionsUpgradingEnabled
    dynamicConfigFile standaloneEnabled reconfigEnabled autopurge.snapRetainCount
    autopurge.purgeInterval sslQuorum portUnification sslQuorumReloadCertFiles
    quorum.auth.enableSasl quorum.auth.serverRequireSasl quorum.auth.learnerRequireSasl
    quorum.auth.learner.saslLoginContext quorum.auth.server.saslLoginContext
    quorum.auth.kerberos.servicePrincipal quorum.cnxn.threads.size jvm.pause.monitor
    jvm.pause.sleep.time.ms jvm.pause.info-threshold.ms jvm.pause.warn-threshold.ms
    metricsProvider.className metricsProvider.httpHost metricsProvider.httpPort
    metricsProvider.exportJvmInfo metricsProvider.numWorkerThreads metricsProvider.maxQueueSize
    metricsProvider.workerShutdownTimeoutMs oraclePath server.N group.N weight.N version`,
  both: `
    multiAddress.enabled multiAddress.reachabilityCheckTimeoutMs
    multiAddress.reachabilityCheckEnabled`,
  property: `
    snapCount snapSizeLimitInKb txnLogSizeLimitInKb preAllocSize commitLogCount snapshotSizeFactor
    forceSync fsync.warningthresholdms flushDelay maxWriteQueuePollTime maxBatchSize
    snapshot.compression.method snapshot.trust.empty serializeLastProcessedZxid.enabled
    datadir.autocreate db.autocreate digest.enabled closeSessionTxn.enabled extendedTypesEnabled
    emulate353TTLNodes maxResponseCacheSize maxGetChildrenResponseCacheSize
    intBufferStartingSizeBytes enforceQuota jute.maxbuffer.extrasize
    serverCnxnFactory maxCnxns globalOutstandingLimit leaderServes clientTcpKeepAlive
    nio.numSelectorThreads nio.numWorkerThreads nio.sessionlessCnxnTimeout nio.directBufferBytes
    nio.shutdownTimeout netty.advancedFlowControl.enabled netty.server.outstandingHandshake.limit
    netty.server.earlyDropSecureConnectionHandshakes client.portUnification client.certReload
    request_throttle_max_requests request_throttle_stall_time request_throttle_drop_stale
    request_stale_connection_check request_stale_latency_check request_throttler.shutdownTimeout
    multiRead.maxOps multiRead.maxResponseBytes
    throttled_op_wait_time largeRequestMaxBytes largeRequestThreshold connection_throttle_tokens
    connection_throttle_fill_time connection_throttle_fill_count connection_throttle_freeze_time
    connection_throttle_drop_increase connection_throttle_drop_decrease
    connection_throttle_decrease_ratio connection_throttle_weight_enabled
    connection_throttle_global_session_weight connection_throttle_local_session_weight
    connection_throttle_renew_session_weight
    watchManagerName watcherCleanThreadsNum watcherCleanThreshold watcherCleanIntervalInSeconds
    maxInProcessingDeadWatchers bitHashCacheSize
    cnxTimeout quorumCnxnTimeoutMs tcpKeepAlive electionPortBindRetry
    fastleader.minNotificationInterval fastleader.maxNotificationInterval
    leader.maxTimeToWaitForEpoch leader.maxConcurrentSnapSyncs leader.maxConcurrentDiffSyncs
    leader.ackLoggingFrequency leader.closeSocketAsync learner.closeSocketAsync
    learner.asyncSending leaderConnectDelayDuringRetryMs
    follower.skipLearnerRequestToNextProcessor
    forward_learner_requests_to_commit_processor_disabled forceSnapshotSync
    observer.reconnectDelayMs observer.election.DelayMs observer.syncEnabled
    observerMaster.sizeLimit commitProcessor.numWorkerThreads commitProcessor.maxReadBatchSize
    commitProcessor.maxCommitBatchSize commitProcessor.shutdownTimeout messageTracker.Enabled
    messageTracker.BufferSize kerberos.canonicalizeHostNames kerberos.minReLoginTimeMs kinit
    authProvider.N DigestAuthenticationProvider.enabled DigestAuthenticationProvider.superDigest
    DigestAuthenticationProvider.digestAlg IPAuthenticationProvider.usexforwardedfor
    X509AuthenticationProvider.superUser superUser superUser.N
    SASLAuthenticationProvider.superPassword letAnySaslUserDoX sasl.serverconfig
    allowSaslFailedClients sessionRequireClientSASLAuth enforce.auth.enabled enforce.auth.schemes
    ensembleAuthName skipACL enableEagerACLCheck kerberos.removeHostFromPrincipal
    kerberos.removeRealmFromPrincipal security.auth_to_local fips-mode 4lw.commands.whitelist
    audit.enable audit.file audit.impl.class
    pathStats.enabled pathStats.slotCapacity pathStats.slotDuration pathStats.maxDepth
    pathStats.sampleRate pathStats.initialDelay pathStats.delay pathStats.topPathMax
    admin.enableServer admin.serverAddress admin.serverPort admin.commandURL admin.idleTimeout
    admin.httpVersion admin.portUnification admin.forceHttps admin.needClientAuth
    admin.snapshot.enabled admin.restore.enabled admin.rateLimiterIntervalInMS ssl.authProvider
    ${tlsNames('ssl.')} ${tlsNames('ssl.quorum.')}`,
  jvm: `
    jute.maxbuffer readonlymode.enabled znode.container.checkIntervalMs
    znode.container.maxPerMinute znode.container.maxNeverUsedIntervalMs leader.nodelay
    follower.nodelay
    java.net.preferIPv4Stack java.security.auth.login.config java.security.krb5.conf
    java.security.krb5.realm java.security.krb5.kdc`,
}

function tlsNames(prefix: string): string {
  const names = `keyStore.location keyStore.password keyStore.passwordPath keyStore.type
    trustStore.location trustStore.password trustStore.passwordPath trustStore.type clientAuth
    protocol enabledProtocols ciphersuites hostnameVerification clientHostnameVerification
    allowReverseDnsLookup crl ocsp context.supplier.class handshakeDetectionTimeoutMillis
    sslProvider`
  return names
    .split(/\s+/)
    .map(name => prefix + name)
    .join(' ')
}

/** Keys that Apache 3.9 does not have. */
const OWN: ReadonlySet<string> = new Set([
  'dashboard.enabled',
  'dashboard.writable',
  'dashboard.credentials',
  'dashboard.port',
  'admin.loginForDetails',
  'dashboard.hosts',
  'dashboard.members',
  'dashboard.links',
  'dashboard.compression',
  'memoryLimitInMb',
  'allowSingleServer',
  'watchdog.timeoutMs',
  'client.tlsRequired',
  'client.unreadMaxBytes',
  'session.maxWatches',
  'session.maxEphemerals',
  'session.maxRequestsPerSecond',
  'session.refuseAboveRate',
  'session.oldErrorCodes',
  'slowRequestThresholdMs',
  'observer.pinned',
  'sasl.closeRemovedUsers',
  'sasl.rootUsers',
  'quorum.firewalled',
  'quorum.auth.kerberos.memberPrincipals',
  'ruok.failsInConflict',
  'metricsProvider.httpsPort',
  ...keysInTable(KEY_TABLES.metricsTls).map(key => key.name),
  'quorum.compression',
  'fsync.quickms',
  'fsync.direct',
  'session.holdNotifications',
  'session.lockGuarantee',
  'session.passwords',
  'leader.sparesFollowers',
  'leader.timeoutMs',
  'leader.autoHandOver',
  'moveClientsWhenSlow',
  'snapshot.logSizeFactor',
  'ssl.allowWeakCertificates',
  'ssl.quorum.allowWeakCertificates',
])

test('the table has every key that Apache reads, with its source, and few others', () => {
  for (const [source, text] of Object.entries(REFERENCE)) {
    const expected = text.trim().split(/\s+/).sort()
    const found = CONFIG_KEYS.filter(key => key.source === source && !OWN.has(key.name)).map(
      key => key.name,
    )
    ok(expected.length > 0)
    deepEqual(found.sort(), expected, source)
  }
})

test('names are unique, and keys without a use have a reason', () => {
  equal(new Set(CONFIG_KEYS.map(key => key.name)).size, CONFIG_KEYS.length)
  for (const key of CONFIG_KEYS) {
    equal(key.reason === '', key.use === 'honoured', key.name)
    ok(key.reason === '' || key.reason.endsWith('.'), key.name)
  }
})

test('every default is a value that the key may have', () => {
  // A problem would be thrown.
  const { warnings } = parseZooCfg({
    text: `dataDir=/d\nclientPort=1\n${CONFIG_KEYS.filter(
      key => key.default !== '' && key.source !== 'jvm' && !key.name.endsWith('.N'),
    )
      .map(key => `${key.name}=${key.default}`)
      .filter(line => !/^(initLimit|syncLimit)/.test(line))
      .join('\n')}`,
    path: undefined,
    systemProperties: new Map(
      CONFIG_KEYS.filter(key => key.source === 'jvm' && key.default !== '').map(key => [
        key.name,
        key.default,
      ]),
    ),
    readFile: () => undefined,
  })
  deepEqual(warnings, [])
})

test('a key family accepts any suffix', () => {
  equal(findKey('server.12')?.name, 'server.N')
  equal(findKey('authProvider.sasl')?.name, 'authProvider.N')
  equal(findKey('superUser.')?.name, undefined)
  equal(findKey('superUser')?.name, 'superUser')
})

test('documented names lead to the names that are read', () => {
  ok(DOCUMENTED_NAMES.size > 0)
  for (const [wrong, right] of DOCUMENTED_NAMES) {
    equal(findKey(wrong), undefined)
    equal(nearestKey(wrong)?.name, right)
  }
})

test('a suggested key is similar to the unknown one', () => {
  equal(nearestKey('snapCont')?.name, 'snapCount')
  equal(nearestKey('maxClientCnxn')?.name, 'maxClientCnxns')
  equal(nearestKey('MAXCLIENTCNXNS')?.name, 'maxClientCnxns')
  equal(nearestKey('somethingOfMyOwn'), undefined)
  equal(nearestKey('x'), undefined)
})
