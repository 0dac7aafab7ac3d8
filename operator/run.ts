/**
 * Runs the operator. It holds a lease for leader election, and reconciles the resources that its
 * Kubernetes watches put into a work queue.
 */

import { LineLog, parseLogLevel } from '../lib/base/line-log.ts'
import { findAccount } from '../lib/kubernetes/io/account.ts'
import { type ApplicationPorts, reconcileApplications } from './applications/reconcile.ts'
import { ApplicationIndex } from './cache/application-index.ts'
import { Cache } from './cache/cache.ts'
import { Lease } from './controller/lease.ts'
import { type ReconcileResult, WorkQueue } from './controller/queue.ts'
import { type Controller, reconcile } from './controller/reconcile.ts'
import { readEnvironment } from './io/environment.ts'
import { GuardedClient } from './io/guarded-client.ts'
import { serveHealth } from './io/health.ts'
import { keepHeapSmall } from './io/heap.ts'
import { KubeClient, TIMEOUTS } from './io/kube-client.ts'
import { MemberClient } from './io/member-client.ts'
import { OperatorMetrics } from './io/metrics.ts'
import { systemPki } from './io/pki.ts'
import { systemClock, systemHash, systemRandom, systemTimers } from './io/system-ports.ts'
import { TreeClient } from './io/tree-client.ts'
import { watchAll } from './io/watches.ts'
import { OLD_ENSEMBLE_CLIENT } from './migration/io/old-ensemble-client.ts'
import { StoredQueue } from './upgrades/stored-queue.ts'

/**
 * The timing of the lease. The operator gives up 26 s after it began its last successful renewal.
 * That outlasts a restart of the API server, or a node that leaves the operator no CPU for a while,
 * and leaves time for a third attempt after two that got no answer.
 */
const LEASE = { durationMs: 30_000, renewMs: 4000, callMs: 8000 } as const
const BACK_OFF_MS = { first: 500, max: 60_000 } as const
const EXIT_LEASE_LOST = 1
/**
 * The maximum number of concurrent reconciliations while as many requests wait for the API server.
 * A live pass makes about fifteen requests, and all share sixteen connections.
 */
const WORKERS_MAX = 8

keepHeapSmall()
const environment = readEnvironment(process.env)
const level = parseLogLevel(environment.logLevel)
if (level === undefined) {
  throw new Error(`LOG_LEVEL=${environment.logLevel}: expected trace, debug, info, warn, error`)
}
const write = (line: string): void => void process.stdout.write(line)
const log = new LineLog({ level, isTerminal: false, write, wallMs: Date.now, facts: {} })
const account = await findAccount(process.env, () => systemClock.monotonicMs())
const ending = new AbortController()
const Client = environment.guardsPods ? GuardedClient : KubeClient
const client = new Client(account, { ...TIMEOUTS, ending: ending.signal })
/**
 * The lease has its own client, so that renewals don't queue behind the requests of
 * reconciliations.
 */
const leaseClient = new KubeClient(account, { callMs: LEASE.callMs, retryForMs: LEASE.callMs })

const givesUsers = environment.detectsOpenShift
  ? await client.hasApiGroup('security.openshift.io')
  : environment.settings.givesUsers === true

const upgrades = new StoredQueue({
  kube: client,
  clock: systemClock,
  limit: environment.upgradesMax,
  lease: {
    namespace: environment.settings.operatorNamespace,
    name: `${environment.leaseName}-upgrades`,
    labels: environment.leaseLabels,
  },
  namespaces: environment.namespaces,
})

const cache = new Cache(client, environment)

const controller: Controller = {
  cache,
  ports: {
    kube: client,
    ensemble: new MemberClient(),
    old: OLD_ENSEMBLE_CLIENT,
    random: systemRandom,
    hash: systemHash,
    pki: systemPki,
  },
  settings: { ...environment.settings, givesUsers },
  clock: systemClock,
  log,
  upgrades: environment.upgradesMax === 0 ? undefined : upgrades,
  refreshed: new Map(),
  stuck: new Map(),
  figures: new Map(),
  loginFailures: new Map(),
  onGone: (namespace, cluster) => {
    metrics.forget(namespace, cluster).catch((error: unknown) => {
      log.warn('metrics', { error: String(error) })
    })
  },
  onStatus: (namespace, cluster, status) => metrics.setBackup(namespace, cluster, status),
  onPlan: (name, { step, desired }, conditions) => {
    const [namespace = '', cluster = ''] = name.split('/')
    metrics.steps.inc({ step: step.step })
    metrics.lastReconcile.set({ namespace, cluster }, systemClock.wallMs() / 1000)
    // Remove the metric for LoginsApplied before setting the current conditions. That condition
    // disappears when `spec.auth` is removed, and its metric would otherwise keep the last value.
    metrics.condition.remove({ namespace, cluster, type: 'LoginsApplied' })
    for (const { type, status } of conditions) {
      metrics.condition.set({ namespace, cluster, type }, status === 'True' ? 1 : 0)
    }
    // Expect no observers during a migration, because they start only when it has finished.
    const { isStopped, migration } = desired.input.facts
    const expectsNone = isStopped === true || migration !== undefined
    metrics.setPools(
      namespace,
      cluster,
      desired.pools.map(({ pool: { resource } }) => ({
        pool: resource.meta.name,
        // The status as the previous reconciliation wrote it.
        ready: resource.status.readyReplicas ?? 0,
        minimum: expectsNone
          ? 0
          : (resource.spec.autoscaling?.minReplicas ?? resource.spec.replicas),
      })),
    )
  },
}

const PACE = {
  clock: systemClock,
  timers: systemTimers,
  random: systemRandom,
  backOffMs: BACK_OFF_MS.first,
  backOffMaxMs: BACK_OFF_MS.max,
  ratePerSecond: environment.ratePerSecond,
  workersMax: WORKERS_MAX,
  isApiBusy: () => client.openCalls >= WORKERS_MAX,
}

const queue: WorkQueue = new WorkQueue({ ...PACE, work: reconcileCluster })

const index = new ApplicationIndex(client, cache, systemClock)

const forApplications: ApplicationPorts = {
  ...controller.ports,
  kube: index.kube,
  index,
  tree: new TreeClient(),
  clock: systemClock,
  namespaces: environment.namespaces,
  loginFailures: controller.loginFailures,
}

const applications = new WorkQueue({
  ...PACE,
  work: (name, expectsWork) => {
    const [namespace = '', cluster = ''] = name.split('/')
    return reconcileApplications(forApplications, namespace, cluster, expectsWork).catch(
      (error: unknown) => {
        log.error('applications failed', { namespace, cluster, error: String(error) })
        return { againMs: undefined, failed: true }
      },
    )
  },
})

const metrics: OperatorMetrics = new OperatorMetrics(() => queue.depth)

async function reconcileCluster(name: string, expectsWork: boolean): Promise<ReconcileResult> {
  const [namespace = '', cluster = ''] = name.split('/')
  const startedMs = systemClock.monotonicMs()
  try {
    const result = await reconcile(controller, namespace, cluster, expectsWork)
    metrics.reconciles.inc({ result: result.failed ? 'failed' : 'done' })
    return result
  } catch (error) {
    metrics.reconciles.inc({ result: 'failed' })
    log.error('reconcile failed', { namespace, cluster, error: String(error) })
    return { againMs: undefined, failed: true }
  } finally {
    metrics.seconds.observe((systemClock.monotonicMs() - startedMs) / 1000)
  }
}

const lease = new Lease({
  kube: leaseClient,
  clock: systemClock,
  timers: systemTimers,
  log,
  namespace: environment.settings.operatorNamespace,
  name: environment.leaseName,
  labels: environment.leaseLabels,
  holder: environment.podName,
  durationMs: LEASE.durationMs,
  renewMs: LEASE.renewMs,
  onGained: () => {
    metrics.leading.set(1)
    watchAll({
      client,
      log,
      caches: cache.caches,
      onWake: ({ loop, cluster, isEdit }) =>
        (loop === 'cluster' ? queue : applications).add(cluster, isEdit),
      signal: ending.signal,
    }).catch((error: unknown) => {
      log.error('watching failed', { error: String(error) })
      process.exit(EXIT_LEASE_LOST)
    })
  },
  onLost: () => {
    log.error('the lease is lost, another operator may act')
    process.exit(EXIT_LEASE_LOST)
  },
})

/** Finishes the reconciliations in progress, then releases the lease. */
async function stop(signal: string): Promise<void> {
  log.info('stopping', { signal })
  ending.abort()
  queue.stop()
  applications.stop()
  await Promise.all([queue.idle(), applications.idle()])
  await lease.stop()
  process.exit(0)
}

for (const signal of ['SIGTERM', 'SIGINT'] as const) {
  process.once(signal, () => {
    stop(signal).catch((error: unknown) => {
      log.error('stopping failed', { error: String(error) })
      process.exit(EXIT_LEASE_LOST)
    })
  })
}

await serveHealth(environment, metrics, () => leaseClient.hasAnswered)
lease.start()
log.info('operator', {
  namespaces: environment.namespaces.map(name => name || 'all'),
  image: environment.settings.image,
  pod: environment.podName,
})
