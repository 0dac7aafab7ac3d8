/**
 * Observers are added and removed with the load, while clients write and read from them.
 *
 * Add-ons: metrics.
 */
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { poll } from '../../interop/harness/wait.ts'
import { apply, awaitSettled, kubectl, read } from '../harness/kube.ts'
import type { Report } from '../harness/load.ts'
import {
  assertUnnoticed,
  createEnsemble,
  installOperator,
  type LoadOptions,
  READY_MS,
  startLoad,
  stopAllLoad,
  stopLoad,
  underLoad,
} from '../harness/scenario-setup.ts'

const CLUSTER = 'auto'
/** A HorizontalPodAutoscaler uses averages over one minute and checks them every 15 seconds. */
const SCALE_MS = 360_000
const POLL_MS = 500

interface Pool {
  readonly spec: { readonly replicas: number }
  readonly status?: {
    readonly replicas?: number
    readonly readyReplicas?: number
    readonly autoscaling?: { readonly connections: number }
  }
}

async function createPool(name: string, spec: object): Promise<void> {
  await apply({
    apiVersion: 'zkcluster.dev/v1alpha1',
    kind: 'ZkObservers',
    metadata: { name, namespace: 'default' },
    spec: {
      cluster: CLUSTER,
      resources: { requests: { cpu: '100m', memory: '128Mi' } },
      ...spec,
    },
  })
}

/** Returns a function that returns the seconds since this call. */
function stopwatch(): () => number {
  const beginMs = performance.now()
  return () => Math.round((performance.now() - beginMs) / 100) / 10
}

/** Waits until the autoscaler has requested this number of observers. */
async function asked(name: string, count: number): Promise<void> {
  await until(name, count, ({ spec }) => spec.replicas === count)
}

/** Waits until this number of observers is requested and ready, and no others are left. */
async function complete(name: string, count: number): Promise<void> {
  await until(name, count, ({ spec, status }) => {
    const isComplete = status?.replicas === count && status.readyReplicas === count
    return spec.replicas === count && isComplete
  })
}

async function until(
  name: string,
  count: number,
  isReached: (pool: Pool) => boolean,
): Promise<void> {
  let last: Pool | undefined
  try {
    await poll(
      `${count} observers of ${name}`,
      async () => (isReached((last = await read<Pool>('zkobservers', name))) ? true : undefined),
      SCALE_MS,
      POLL_MS,
    )
  } catch (error) {
    throw new Error(`${String(error)}: ${JSON.stringify(last)}`, { cause: error })
  }
}

/**
 * Clients of a pool. `calm` clients run during the whole scenario, `busy` clients create the load.
 */
function calm(pool: string): LoadOptions {
  // Every request costs an observer CPU, and every write costs all observers CPU. The rate is low,
  // so that observers count as idle on a busy machine too: 120 requests per second were already
  // half of the load that adds an observer.
  const env = {
    LOAD_WRITERS: 1,
    LOAD_WRITE_PAUSE_MS: 200,
    LOAD_READERS: 2,
    LOAD_READ_FROM: `${pool}-observers`,
    LOAD_READ_PAUSE_MS: 200,
  }
  return { cluster: CLUSTER, env }
}

function busy(from: string, readers: number, batch: number): LoadOptions {
  const env = {
    LOAD_WRITERS: 1,
    LOAD_READERS: readers,
    LOAD_READ_FROM: from,
    LOAD_READ_BATCH: batch,
    LOAD_READ_PAUSE_MS: 10,
  }
  return { cluster: CLUSTER, env }
}

function unnoticedByReaders(report: Report): void {
  assertUnnoticed(report)
  assert.ok(report.reads > 0, 'clients read')
}

function printTimes(what: string, facts: object): void {
  process.stdout.write(`# ${what}: ${JSON.stringify(facts)}\n`)
}

void describe('observers follow the load', () => {
  before(async () => {
    await installOperator()
    await createEnsemble({ voters: 3, storage: { whenDeleted: 'Delete' } }, CLUSTER)
    await awaitSettled(CLUSTER, 3, READY_MS)
  })

  after(async () => {
    await stopAllLoad()
    await kubectl('delete', 'zkobservers', '--all', '--wait=false')
    await kubectl('delete', 'zk', CLUSTER, '--timeout=120s')
  })

  void test('a HorizontalPodAutoscaler adds observers under read load and removes them afterwards', async () => {
    await createPool('hpa', { replicas: 1 })
    await complete('hpa', 1)
    await apply(autoscaler('hpa'))
    const report = await underLoad(
      'hpa-calm',
      async () => {
        const elapsed = stopwatch()
        await startLoad('hpa-busy', busy('hpa-observers', 8, 16))
        await asked('hpa', 3)
        const askedS = elapsed()
        await complete('hpa', 3)
        const readyS = elapsed()
        // Existing connections do not move. New ones reach the new observers.
        await startLoad('hpa-last', busy(`hpa-observers-2.${CLUSTER}-headless`, 1, 1))
        unnoticedByReaders(await stopLoad('hpa-last'))
        unnoticedByReaders(await stopLoad('hpa-busy'))
        const since = stopwatch()
        await complete('hpa', 1)
        printTimes('hpa', { askedS, readyS, goneS: since() })
      },
      calm('hpa'),
    )
    unnoticedByReaders(report)
    await kubectl('delete', 'hpa', 'hpa')
    await kubectl('scale', 'zkobservers', 'hpa', '--replicas=0')
    await complete('hpa', 0)
  })

  void test('the operator adds observers for connections and removes them afterwards', async () => {
    const autoscaling = { maxReplicas: 3, connectionsPerObserver: 5, scaleDownAfterSeconds: 30 }
    await createPool('crowd', { autoscaling })
    await complete('crowd', 1)
    const report = await underLoad(
      'crowd-calm',
      async () => {
        // Eight readers. The two writers may connect to any member. Two observers can take ten
        // connections.
        const first = stopwatch()
        await startLoad('crowd-first', busy('crowd-observers', 6, 1))
        await complete('crowd', 2)
        const secondS = first()
        const second = stopwatch()
        await startLoad('crowd-second', busy('crowd-observers', 4, 1))
        await complete('crowd', 3)
        const thirdS = second()
        unnoticedByReaders(await stopLoad('crowd-second'))
        unnoticedByReaders(await stopLoad('crowd-first'))
        const since = stopwatch()
        await complete('crowd', 1)
        printTimes('crowd', { secondS, thirdS, goneS: since() })
      },
      calm('crowd'),
    )
    unnoticedByReaders(report)
    await kubectl('delete', 'zkobservers', 'crowd')
  })

  void test('the operator adds an observer while reads are slow, and removes it afterwards', async () => {
    const autoscaling = { maxReplicas: 2, readLatencyMs: 20, scaleDownAfterSeconds: 30 }
    // With this CPU limit, the number of reads alone makes them slow, even on an idle machine.
    const resources = { requests: { cpu: '100m', memory: '128Mi' }, limits: { cpu: '150m' } }
    await createPool('slow', { autoscaling, resources })
    await complete('slow', 1)
    const report = await underLoad(
      'slow-calm',
      async () => {
        const elapsed = stopwatch()
        await startLoad('slow-busy', busy('slow-observers', 4, 4000))
        await complete('slow', 2)
        const secondS = elapsed()
        unnoticedByReaders(await stopLoad('slow-busy'))
        const since = stopwatch()
        await complete('slow', 1)
        printTimes('slow', { secondS, goneS: since() })
      },
      calm('slow'),
    )
    unnoticedByReaders(report)
  })
})

function autoscaler(pool: string): object {
  const utilization = { type: 'Utilization', averageUtilization: 60 }
  return {
    apiVersion: 'autoscaling/v2',
    kind: 'HorizontalPodAutoscaler',
    metadata: { name: pool, namespace: 'default' },
    spec: {
      scaleTargetRef: { apiVersion: 'zkcluster.dev/v1alpha1', kind: 'ZkObservers', name: pool },
      minReplicas: 1,
      maxReplicas: 3,
      metrics: [{ type: 'Resource', resource: { name: 'cpu', target: utilization } }],
      behavior: { scaleDown: { stabilizationWindowSeconds: 15 } },
    },
  }
}
