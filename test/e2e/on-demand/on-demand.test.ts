/**
 * Overloaded voters get observers, which go away again (docs/kubernetes/observers.md). The members
 * have 0.12 cores each, so that they saturate first. The comparison of throughput needs two
 * cores with little other work.
 * UPDATE_TRANSCRIPTS=1 redraws the chart of that page.
 *
 * Add-ons: netpol, nodes.
 */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { type TestContext, test } from 'node:test'
import { parse } from 'yaml'
import { askJson } from '../../../lib/base/io/query-member.ts'
import type { ZkObservers } from '../../../operator/api/objects.ts'
import type { ZkClusterSpec, ZkClusterStatus } from '../../../operator/api/types.ts'
import { mean } from '../../../operator/plan/observers/demand.ts'
import { commandBlocks } from '../../../tools/test-helpers/manual.ts'
import { pause, poll } from '../../interop/harness/wait.ts'
import { kazooPython } from '../../interop/peers/kazoo.ts'
import { kubectl, read } from '../harness/kube.ts'
import { eventMessages, removeEnsemble } from '../harness/members.ts'
import {
  createEnsemble,
  installOperator,
  members,
  NAME,
  patch,
  ready,
} from '../harness/scenario-setup.ts'
import { chartOf, type Phase, type Point } from './chart.ts'
import type { ReadersReport } from './readers.ts'
import { type Sample, wrongSteps } from './steps.ts'

const [READERS, KAZOO_READERS, LOCK_HOLDERS] = [200, 30, 10]
const CALM_READS_PER_SECOND = 50
const SAMPLE_MS = 5000
/** The target of the guide's manifest. Three observers are right from 43 to 66 %. */
const TARGET_PERCENT = 60
const STEADY_PERCENT = 53

type KazooReport = Record<'reads' | 'expired' | 'readerDisconnects' | 'holderDisconnects', number>

/** The manifest of the guide, with small members and a short delay before a scale-down. */
function smallSpec(): object {
  const [manifest = ''] = commandBlocks(
    'kubernetes/observers.md',
    'Add observers on demand',
    'yaml',
  )
  assert.ok(readFileSync('manifests/examples/observers-on-demand.yaml', 'utf8').endsWith(manifest))
  const { spec } = parse(manifest) as { spec: ZkClusterSpec }
  const resources = { limits: { cpu: '120m', memory: '512Mi' } }
  const autoscaling = { ...spec.observers?.autoscaling, maxReplicas: 3, scaleDownAfterSeconds: 30 }
  // All clients have one address.
  return {
    ...spec,
    resources,
    config: { maxClientCnxns: '0' },
    observers: { resources, autoscaling },
    // The test reads the members' figures from outside the cluster.
    networkPolicy: { adminFrom: [{ ipBlock: { cidr: '0.0.0.0/0' } }] },
  }
}

/** Runs a program of this machine on a node, from where it reaches Services. */
async function onNode<Report>(
  t: TestContext,
  isReady: (report: Report) => boolean,
  ...command: readonly (string | number)[]
) {
  const child = spawn(
    'test/e2e/cluster/cluster-exec.sh',
    ['-n', 'node-1', ...command.map(String)],
    { stdio: ['pipe', 'pipe', 'inherit'] },
  )
  t.after(() => void child.stdin.end())
  let last: Report | undefined
  createInterface(child.stdout).on('line', line => (last = JSON.parse(line) as Report))
  await poll('clients have connected', async () => (last && isReady(last)) || undefined, 120_000)
  const report = (): Report => {
    assert.equal(child.exitCode, null, 'the clients still run')
    return last!
  }
  return { report, tell: (value: number) => child.stdin.write(`${value}\n`) }
}

/** The figures of the members that serve, as they report them. */
async function figures() {
  const addresses = (await members()).flatMap(pod => pod.status.podIP ?? [])
  const answers = await Promise.all(
    addresses.map(ip => askJson(`http://${ip}:8080/commands/monitor`, SAMPLE_MS)),
  )
  return answers.flatMap(answer =>
    answer?.['load_utilization_percent'] === undefined
      ? []
      : {
          isObserver: answer['server_state'] === 'observer',
          utilization: Number(answer['load_utilization_percent']),
          movable:
            Number(answer['num_alive_connections']) - Number(answer['load_ephemeral_owners']),
        },
  )
}

/** Samples the cluster while the scenario waits. */
class Recording {
  readonly points: Point[] = []
  readonly phases: Phase[] = []
  readonly samples: Sample[] = []
  movable: readonly number[] = []
  pool!: ZkObservers
  readonly #report: () => ReadersReport
  readonly #startMs = performance.now()
  #before: ReadersReport

  constructor(report: () => ReadersReport) {
    this.#report = report
    this.#before = report()
  }

  get seconds(): number {
    return Math.round((performance.now() - this.#startMs) / 1000)
  }

  get isEven(): boolean {
    const share = mean(this.movable, count => count)
    return this.movable.every(count => count >= 0.7 * share && count <= 1.3 * share)
  }

  /** Returns the points that were recorded meanwhile. */
  async until(
    what: string,
    isReached: () => boolean | Promise<boolean>,
  ): Promise<readonly Point[]> {
    const from = this.points.length
    await poll(what, async () => (await this.#sample().then(isReached)) || undefined, 420_000)
    return this.points.slice(from)
  }

  during(seconds: number): Promise<readonly Point[]> {
    const end = this.seconds + seconds
    return this.until(`${seconds} s have passed`, () => this.seconds >= end)
  }

  async #sample(): Promise<void> {
    await pause(SAMPLE_MS)
    const serving = await figures()
    this.pool = await read<ZkObservers>('zkobservers', NAME)
    this.movable = serving.map(each => each.movable)
    const [before, now] = [this.#before, this.#report()]
    this.#before = now
    const reads = now.reads - before.reads
    const voters = serving.filter(each => !each.isObserver)
    const point = {
      seconds: this.seconds,
      readsPerSecond: Math.round((1000 * reads) / (now.atMs - before.atMs)),
      utilizationPercent: Math.round(mean(voters, each => each.utilization)),
      observers: serving.length - voters.length,
      latencyMs: Math.round((10 * (now.latencyMs - before.latencyMs)) / reads) / 10,
    }
    this.points.push(point)
    const observers = serving.filter(each => each.isObserver)
    this.samples.push({
      seconds: point.seconds,
      voterPercent: point.utilizationPercent,
      busiestPercent: Math.max(
        point.utilizationPercent,
        mean(observers, each => each.utilization),
      ),
      replicas: this.pool.spec.replicas,
    })
    const { reason } = this.pool.status.autoscaling ?? {}
    const { state, message } = (await readRebalancing()) ?? {}
    const rebalancing = state === 'Waiting' ? message : state
    const line = { ...point, reason, movable: this.movable, rebalancing }
    process.stdout.write(`# ${JSON.stringify(line)}\n`)
  }
}

async function readRebalancing() {
  const { status } = await read<{ status: ZkClusterStatus }>('zk', NAME)
  return status.rebalance?.[0]
}

async function isBalanced(): Promise<boolean> {
  return (await readRebalancing())?.state === 'Balanced'
}

function throughput(points: readonly Point[]): number {
  return Math.round(mean(points, point => point.readsPerSecond))
}

test('the judge of the steady load notices flapping and steps without a cause', () => {
  const judge = (...phases: readonly (readonly [number, number])[]): string => {
    const samples = phases.map(([replicas, percent], i) => {
      return { seconds: 20 * i, replicas, voterPercent: percent, busiestPercent: percent }
    })
    return wrongSteps(samples, { targetPercent: TARGET_PERCENT, voters: 3 }).join()
  }
  assert.equal(judge([3, 77], [5, 58], [5, 58]), '')
  assert.equal(judge([3, 40], [2, 48]), '')
  assert.match(judge([3, 55], [4, 47]), /from 3 to 4 .* no cause/)
  assert.match(judge([3, 55], [2, 66]), /from 3 to 2 .* no cause/)
  assert.match(judge([3, 70], [5, 40], [4, 46]), /^the step from 5 to 4 .* reverses/)
})

test('observers relieve overloaded voters, and go away when the load ends', async t => {
  await installOperator()
  t.after(removeEnsemble)
  await createEnsemble(smallSpec())
  await ready(3)
  const service = `${await kubectl('get', 'service', NAME, '-o=jsonpath={.spec.clusterIP}')}:2181`
  const kazoo = await onNode<KazooReport>(
    t,
    ({ reads }) => reads > 0,
    await kazooPython(),
    'test/e2e/on-demand/kazoo_clients.py',
    service,
    KAZOO_READERS,
    LOCK_HOLDERS,
  )
  const readers = await onNode<ReadersReport>(
    t,
    ({ connected }) => connected === READERS,
    process.execPath,
    'test/e2e/on-demand/readers.ts',
    service,
    READERS,
  )
  const run = new Recording(readers.report)
  const begin = (name: string, readsPerSecond: number): number => {
    readers.tell(readsPerSecond)
    run.phases.push({ name, seconds: run.seconds })
    return run.seconds
  }
  await run.during(20)
  assert.equal(run.pool.spec.replicas, 0)

  const overloadAt = begin('Overload', Number.POSITIVE_INFINITY)
  await run.until('three observers have their share', () => run.movable.length === 6 && run.isEven)
  const reliefSeconds = run.seconds - overloadAt
  await run.until('the rebalancing ends', isBalanced)
  const withObservers = throughput(await run.during(60))
  const { movable, isEven } = run
  process.stdout.write(await kubectl('get', 'zk,zkobservers'))

  // The peak says little about the cost of a lighter load, whose requests arrive one by one. So
  // the load is adjusted to the members, and the pool is held at its size meanwhile.
  await patch({ observers: { autoscaling: { minReplicas: 3 } } })
  let steadyRate = withObservers / 8
  begin('Steady load', steadyRate)
  for (let adjustments = 0; ; adjustments++) {
    await run.during(20)
    const percent = mean(run.samples.slice(-2), each => each.busiestPercent)
    if (Math.abs(percent - STEADY_PERCENT) <= 5) break
    assert.ok(adjustments < 8, `no load keeps the members near ${STEADY_PERCENT} %`)
    steadyRate *= STEADY_PERCENT / percent
    readers.tell(steadyRate)
  }
  const steadyFrom = run.samples.length - 2
  await patch({ observers: { autoscaling: { minReplicas: 0, maxReplicas: 6 } } })
  await run.during(90)
  await run.until('the pool settles', () => run.pool.status.autoscaling?.reason === 'Steady')
  const steadySamples = run.samples.slice(steadyFrom)
  process.stdout.write(await kubectl('get', 'zk,zkobservers'))

  begin('The load ends', CALM_READS_PER_SECOND)
  await run.until('all observers are gone', () => run.pool.status.replicas === 0)
  await run.during(15)
  await ready(3)
  const chart = chartOf(run.points, run.phases)

  // Measured last, because voters that have just started are slower and would flatter the result.
  await patch({ paused: true })
  readers.tell(Number.POSITIVE_INFINITY)
  await run.during(10)
  const votersAlone = throughput(await run.during(45))

  const [ours, theirs] = [readers.report(), kazoo.report()]
  t.diagnostic(JSON.stringify({ reliefSeconds, votersAlone, withObservers, movable, ours, theirs }))
  if (process.env['UPDATE_TRANSCRIPTS']) writeFileSync('docs/kubernetes/observers.svg', chart)
  assert.deepEqual(
    [ours.expired, theirs.expired, theirs.holderDisconnects, ours.errors],
    [0, 0, 0, []],
  )
  assert.ok(theirs.readerDisconnects > 0, 'kazoo clients have moved too')
  assert.ok(isEven, 'each member has 0.7 to 1.3 times the mean')
  assert.ok(reliefSeconds < 120, 'observers carry their share within two minutes')
  assert.ok(withObservers >= 1.5 * votersAlone, 'three observers add half of the throughput')
  assert.deepEqual(wrongSteps(steadySamples, { targetPercent: TARGET_PERCENT, voters: 3 }), [])
  assert.deepEqual(await eventMessages('ShedFailed'), [])
})
