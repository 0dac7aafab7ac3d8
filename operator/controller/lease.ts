/**
 * Leader election by a Lease: one operator acts at a time. The holder renews the lease. Another
 * operator takes it over when it sees no renewal for the lease's duration. Clocks are not
 * compared: each operator measures the time since the object last changed.
 */
import type { Alarm, Clock, Log, Timers } from '../../lib/base/ports.ts'
import { hasErrorReason } from '../../lib/kubernetes/errors.ts'
import { KINDS } from '../api/kinds.ts'
import type { Labels } from '../api/manifest.ts'
import { numberAt, textAt } from '../api/read.ts'
import { formatTime } from '../api/time.ts'
import type { KubeApi, LiveObject } from '../ports/kube-api.ts'

interface LeaseOptions {
  readonly kube: KubeApi
  readonly clock: Clock
  readonly timers: Timers
  readonly log: Log
  readonly namespace: string
  readonly name: string
  readonly labels?: Labels
  /** This operator's identity: the name of its pod. */
  readonly holder: string
  readonly durationMs: number
  readonly renewMs: number
  readonly onGained: () => void
  /** Called when this operator may no longer act. The process should then end. */
  readonly onLost: () => void
}

export class Lease {
  readonly #options: LeaseOptions
  #alarm: Alarm | undefined
  #isHeld = false
  /**
   * The timer that makes us stop acting if the lease isn't renewed. It fires before other operators
   * may consider our lease expired.
   */
  #end: Alarm | undefined
  /**
   * The resource version that the Lease got when its holder last renewed it, and the time at which
   * we first saw that version.
   */
  #seen: { readonly renewal: string; readonly sinceMs: number } | undefined
  #isStopped = false
  /**
   * The name of the lease holder that we last logged. It keeps us from logging the same holder
   * again.
   */
  #awaited = ''

  constructor(options: LeaseOptions) {
    this.#options = options
  }

  get isHeld(): boolean {
    return this.#isHeld
  }

  start(): void {
    this.#next(0)
  }

  /** Releases the lease, so that the next operator need not wait for it to expire. */
  async stop(): Promise<void> {
    this.#isStopped = true
    this.#alarm?.cancel()
    this.#end?.cancel()
    if (!this.#isHeld) return
    this.#isHeld = false
    const found = await this.#read()
    if (found !== undefined && textAt(found, 'spec', 'holderIdentity') === this.#options.holder) {
      await this.#write(found, '')
    }
  }

  #next(ms: number): void {
    this.#alarm = this.#options.timers.after(ms, () => {
      this.#try().then(
        () => this.#again(this.#options.renewMs),
        (error: unknown) => {
          this.#options.log.warn('lease', { error: String(error) })
          this.#again(this.#options.renewMs / 4)
        },
      )
    })
  }

  #again(ms: number): void {
    if (!this.#isStopped) this.#next(ms)
  }

  /**
   * Sets the timer after which we give up the lease. The timer counts from `askedMs`, the time at
   * which we began to acquire or renew the lease. That way, we stop acting before other operators
   * may consider the lease expired.
   */
  #holdFrom(askedMs: number): void {
    const { clock, timers, durationMs, renewMs, onLost } = this.#options
    this.#end?.cancel()
    this.#end = timers.after(askedMs + durationMs - renewMs - clock.monotonicMs(), () => {
      this.#isHeld = false
      this.#isStopped = true
      this.#alarm?.cancel()
      onLost()
    })
  }

  async #try(): Promise<void> {
    const { kube, clock, namespace, name, holder, onGained } = this.#options
    const askedMs = clock.monotonicMs()
    const found = await this.#read()
    if (found === undefined) {
      await kube.apply({ ...KINDS.lease, metadata: { name, namespace, ...this.#labels() } })
      return
    }
    const owner = textAt(found, 'spec', 'holderIdentity') ?? ''
    if (owner !== holder && owner !== '' && !this.#hasEnded(found)) {
      if (owner !== this.#awaited) this.#options.log.info('lease held', { name, holder: owner })
      this.#awaited = owner
      return
    }
    try {
      await this.#write(found, holder)
    } catch (error) {
      if (hasErrorReason(error, 'Conflict')) return
      throw error
    }
    if (this.#isStopped) return
    this.#holdFrom(askedMs)
    if (this.#isHeld) return
    this.#isHeld = true
    this.#options.log.info('lease taken', { holder, before: owner })
    onGained()
  }

  #hasEnded(found: LiveObject): boolean {
    const { clock, durationMs } = this.#options
    const renewal = found.metadata.resourceVersion
    const nowMs = clock.monotonicMs()
    if (this.#seen?.renewal !== renewal) {
      this.#seen = { renewal, sinceMs: nowMs }
      return false
    }
    const seconds = numberAt(found, 'spec', 'leaseDurationSeconds')
    return nowMs - this.#seen.sinceMs > (seconds === undefined ? durationMs : seconds * 1000)
  }

  #read(): Promise<LiveObject | undefined> {
    const { kube, namespace, name } = this.#options
    return kube.get({ ...KINDS.lease, namespace, name })
  }

  #write(found: LiveObject, holder: string): Promise<void> {
    const { kube, clock, namespace, name, durationMs } = this.#options
    const { uid, resourceVersion } = found.metadata
    const spec = {
      holderIdentity: holder,
      leaseDurationSeconds: Math.ceil(durationMs / 1000),
      renewTime: formatTime(clock.wallMs()).replace('Z', '.000000Z'),
    }
    const patch = { metadata: this.#labels(), spec }
    return kube.patch({ ...KINDS.lease, namespace, name }, patch, { uid, resourceVersion })
  }

  /**
   * The lease's labels. Without them, an admission policy that requires a label would reject the
   * lease, and no operator could act.
   */
  #labels(): { readonly labels?: Labels } {
    const { labels = {} } = this.#options
    return Object.keys(labels).length === 0 ? {} : { labels }
  }
}
