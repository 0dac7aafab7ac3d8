import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { TestRandom } from '../../lib/base/testing/random.ts'
import { KubeError } from '../../lib/kubernetes/errors.ts'
import { textAt } from '../api/read.ts'
import { Lease } from './lease.ts'
import { TestKube } from './testing/kube.ts'

const silent = (): void => {}
const RENEW_MS = 4000

/** Timers that the test fires by timers. */
class ManualTimers {
  readonly kube: TestKube = new TestKube(new TestRandom(1))
  readonly changes: string[] = []
  readonly logged: string[] = []
  nowMs = 0
  /** Pause until the last caller tries again. */
  pauseMs = 0
  readonly #next = new Map<string, () => void>()
  /** When each holder must stop acting. */
  readonly #ends = new Map<string, { readonly atMs: number; readonly callback: () => void }>()

  lease(holder: string, labels: Readonly<Record<string, string>> = {}): Lease {
    const lease = new Lease({
      kube: this.kube,
      clock: { wallMs: () => this.nowMs, monotonicMs: () => this.nowMs },
      timers: {
        after: (ms, callback) => {
          if (ms <= RENEW_MS) this.pauseMs = ms
          if (ms <= RENEW_MS) this.#next.set(holder, callback)
          else this.#ends.set(holder, { atMs: this.nowMs + ms, callback })
          return { cancel: () => (ms <= RENEW_MS ? this.#next : this.#ends).delete(holder) }
        },
        every: () => ({ cancel: silent }),
        soon: silent,
      },
      log: {
        trace: silent,
        debug: silent,
        info: (what, facts) => this.logged.push(`${holder}: ${what} ${JSON.stringify(facts)}`),
        warn: silent,
        error: silent,
      },
      namespace: 'zk-system',
      name: 'operator',
      labels,
      holder,
      durationMs: 15_000,
      renewMs: RENEW_MS,
      onGained: () => this.changes.push(`${holder} gained`),
      onLost: () => this.changes.push(`${holder} lost`),
    })
    lease.start()
    return lease
  }

  /** `holder` tries once to get or renew the lease. */
  async renew(holder: string): Promise<void> {
    const callback = this.#next.get(holder)
    this.#next.delete(holder)
    callback?.()
    for (let i = 0; i < 30; i++) await Promise.resolve()
  }

  pass(ms: number): void {
    this.nowMs += ms
    for (const [holder, { atMs, callback }] of this.#ends) {
      if (atMs > this.nowMs) continue
      this.#ends.delete(holder)
      callback()
    }
  }

  holder(): string | undefined {
    return textAt(this.kube.find('Lease', 'operator'), 'spec', 'holderIdentity')
  }
}

test('one of two operators holds the lease as long as it renews it', async () => {
  const timers = new ManualTimers()
  timers.lease('a')
  timers.lease('b')
  await timers.renew('a')
  for (let i = 0; i < 10; i++) {
    await timers.renew('a')
    await timers.renew('b')
    timers.pass(4000)
  }
  deepEqual(timers.changes, ['a gained'])
  equal(timers.holder(), 'a')
  const ofB = timers.logged.filter(line => line.startsWith('b'))
  deepEqual(ofB, ['b: lease held {"name":"operator","holder":"a"}'], 'once')
})

test('an expired lease goes to the other operator, after the first one has stopped', async () => {
  for (const isSilent of [false, true]) {
    const timers = new ManualTimers()
    timers.lease('a')
    timers.lease('b')
    await timers.renew('a')
    await timers.renew('a')
    await timers.renew('b')
    // The first operator cannot reach the API server. It stops before the other takes over.
    const get = timers.kube.get.bind(timers.kube)
    timers.kube.get = () =>
      isSilent
        ? Promise.withResolvers<undefined>().promise
        : Promise.reject(new KubeError('Unavailable', 'no answer'))
    await timers.renew('a')
    timers.kube.get = get
    timers.pass(12_000)
    deepEqual(timers.changes, ['a gained', 'a lost'])
    await timers.renew('b')
    equal(timers.holder(), 'a')
    timers.pass(4000)
    await timers.renew('b')
    deepEqual(timers.changes, ['a gained', 'a lost', 'b gained'])
  }
})

test('a late answer to a renewal does not extend the lease', async () => {
  const timers = new ManualTimers()
  timers.lease('a')
  await timers.renew('a')
  await timers.renew('a')
  const patch = timers.kube.patch.bind(timers.kube)
  timers.kube.patch = async (...args) => {
    await patch(...args)
    timers.pass(5000)
  }
  await timers.renew('a')
  timers.pass(5999)
  deepEqual(timers.changes, ['a gained'])
  timers.pass(1)
  deepEqual(timers.changes, ['a gained', 'a lost'])
})

test('the lease survives a single failed call', async () => {
  const timers = new ManualTimers()
  timers.lease('a')
  await timers.renew('a')
  await timers.renew('a')
  timers.pass(timers.pauseMs)
  const get = timers.kube.get.bind(timers.kube)
  timers.kube.get = () => {
    timers.pass(3000)
    return Promise.reject(new KubeError('Unavailable', 'no answer'))
  }
  await timers.renew('a')
  timers.kube.get = get
  timers.pass(timers.pauseMs)
  await timers.renew('a')
  timers.pass(timers.pauseMs)
  deepEqual(timers.changes, ['a gained'])
})

test('an operator that stops releases the lease', async () => {
  const timers = new ManualTimers()
  const first = timers.lease('a')
  timers.lease('b')
  await timers.renew('a')
  await timers.renew('a')
  await timers.renew('b')
  await first.stop()
  await timers.renew('b')
  deepEqual(timers.changes, ['a gained', 'b gained'])
})

test('the lease has its labels when it is created, and an existing one gets them', async () => {
  const timers = new ManualTimers()
  const labels = () => timers.kube.find('Lease', 'operator')?.metadata.labels
  timers.lease('a', { team: 'search' })
  await timers.renew('a')
  deepEqual(labels(), { team: 'search' })
  timers.kube.find('Lease', 'operator')!.metadata.labels = {}
  for (let i = 0; i < 2; i++) await timers.renew('a')
  deepEqual(labels(), { team: 'search' })
})
