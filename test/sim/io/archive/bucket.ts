/** A store in memory that fails, fills, and loses objects. */
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { ArchiveError, damagedObjectError } from '../../../../archive/errors.ts'
import type { ListedObject, ObjectStore } from '../../../../archive/store.ts'
import type { World } from '../../event-scheduler.ts'
import { sleep, trueMs } from './runtime.ts'

export interface StoredObject extends ListedObject {
  readonly content: Buffer
}

export type Access = 'write' | 'remove'

export class Bucket {
  readonly objects: Map<string, StoredObject> = new Map()
  /** The share of requests that fail. A failed request may have had its effect. */
  failingPercent = 0
  capacityBytes: number = Number.POSITIVE_INFINITY
  clockErrorMs = 0
  readonly #world: World

  constructor(world: World) {
    this.#world = world
  }

  get usedBytes(): number {
    return [...this.objects.values()].reduce((sum, { bytes }) => sum + bytes, 0)
  }

  keys(pattern: RegExp): readonly string[] {
    return [...this.objects.keys()].filter(key => pattern.test(key)).sort()
  }

  put(key: string, content: Buffer): void {
    const writtenMs = trueMs() + this.clockErrorMs
    this.objects.set(key, { key, content, bytes: content.length, writtenMs, isCold: false })
  }

  /** Without `onChange`, requests take no time and never fail: that is the view of the checkers. */
  open(onChange?: (access: Access, key: string) => void): ObjectStore {
    const { objects } = this
    const networkHop = async (): Promise<void> => {
      if (onChange === undefined) return
      const { random } = this.#world
      await sleep(random.between(1, 30))
      if (random.chance(this.failingPercent)) throw new ArchiveError('store', 'the store is down')
    }
    return {
      location: 's3://sim',
      list: async (prefix: string, after: string = '') => {
        await networkHop()
        return [...objects.values()].filter(({ key }) => key.startsWith(prefix) && key > after)
      },
      async *read(key) {
        await networkHop()
        const found = objects.get(key)
        if (found?.isCold !== false) throw damagedObjectError(key, found ? 'is cold' : 'is missing')
        yield found.content
      },
      write: async (key, chunks) => {
        const content = await buffer(Readable.from(chunks))
        await networkHop()
        const { capacityBytes } = this
        if (Number.isFinite(capacityBytes) && this.usedBytes + content.length > capacityBytes) {
          throw new ArchiveError('store', 'the store is full')
        }
        onChange?.('write', key)
        this.put(key, content)
        await networkHop()
      },
      remove: async key => {
        await networkHop()
        if (objects.delete(key)) onChange?.('remove', key)
      },
    }
  }
}
