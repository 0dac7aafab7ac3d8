/** A model of the watches that fill the operator's cache. They can lag, hang, break and expire. */
import { TestRandom } from '../../../lib/base/testing/random.ts'
import { Cache } from '../../cache/cache.ts'
import type { WatchedObjects } from '../../cache/watched-objects.ts'
import type { LiveObject } from '../../ports/kube-api.ts'
import { structured, type TestKube } from './kube.ts'

interface Stream {
  /** The objects as the latest event has described them, by uid. */
  sent: ReadonlyMap<string, LiveObject>
  readonly events: { readonly type: string; readonly object: LiveObject; readonly dueMs: number }[]
}

export class TestWatches {
  readonly cache: Cache
  /** Each event is late by up to this time. Events of one watch keep their order. */
  lagMs = 0
  /** The kinds whose watches deliver nothing, although the operator believes that they work. */
  hung: ReadonlySet<string> = new Set<string>()
  /**
   * In each round, one in this many watches breaks or expires. It loses its pending events, and
   * lists again a few rounds later. With 0, none does.
   */
  failureOdds = 0
  readonly #kube: TestKube
  readonly #random: TestRandom
  readonly #streams = new Map<WatchedObjects, Stream>()

  constructor(kube: TestKube, seed: number, watchesSecrets: boolean) {
    this.#kube = kube
    this.#random = new TestRandom(seed)
    this.cache = new Cache(kube, { namespaces: [''], watchesSecrets })
  }

  /** Ends all disturbances. */
  calm(): void {
    this.lagMs = 0
    this.hung = new Set()
    this.failureOdds = 0
  }

  /** One round of all watches. */
  run(): void {
    for (const cached of this.cache.caches) {
      const stream = this.#streams.get(cached)
      if (stream === undefined || !cached.isWatching) {
        if (this.failureOdds === 0 || this.#random.oneIn(3)) this.#list(cached)
      } else if (this.failureOdds > 0 && this.#random.oneIn(this.failureOdds)) {
        cached.isWatching = false
      } else this.#deliver(cached, stream)
    }
  }

  #list(cached: WatchedObjects): void {
    const sent = this.#selected(cached, new Map())
    this.#streams.set(cached, { sent, events: [] })
    cached.replace([...sent.values()])
  }

  #deliver(cached: WatchedObjects, stream: Stream): void {
    const { nowMs } = this.#kube
    const { sent, events } = stream
    const send = (type: string, object: LiveObject): void => {
      events.push({ type, object, dueMs: nowMs + this.#random.int(this.lagMs + 1) })
    }
    stream.sent = this.#selected(cached, sent)
    for (const [uid, object] of sent) if (!stream.sent.has(uid)) send('DELETED', object)
    for (const [uid, object] of stream.sent) if (sent.get(uid) !== object) send('MODIFIED', object)
    if (this.hung.has(cached.source.kind)) return
    const late = this.lagMs === 0 ? -1 : events.findIndex(({ dueMs }) => dueMs > nowMs)
    const due = events.splice(0, late < 0 ? events.length : late)
    for (const { type, object } of due) cached.update(type, object)
  }

  /** Returns copies of the objects that a watch selects. Unchanged ones are taken from `sent`. */
  #selected({ source }: WatchedObjects, sent: Stream['sent']): Stream['sent'] {
    const [label = '', value] = source.selector.split('=')
    const selected = new Map<string, LiveObject>()
    for (const object of this.#kube.all(source.kind)) {
      const { uid, resourceVersion, labels = {} } = object.metadata
      const hasLabel = value === undefined ? label in labels : labels[label] === value
      if (label !== '' && !hasLabel) continue
      const known = sent.get(uid)
      const isSame = known?.metadata.resourceVersion === resourceVersion
      selected.set(uid, isSame ? known : structured<LiveObject>(object))
    }
    return selected
  }
}
