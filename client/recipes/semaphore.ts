import { COUNT_RULE, checkArgument } from '../arguments.ts'
import { childPathOf } from '../chroot.ts'
import type { ZkClient } from '../client.ts'
import { Acquirable, checkLock, type LockOptions, MUTEX_RULES } from './lock.ts'
import { WaitingLine } from './waiting-line.ts'

/**
 * A semaphore, which is a lock that can be held up to `leases` times at once. All clients must pass
 * the same value for `leases`. The semaphore is compatible with Curator's InterProcessSemaphoreV2.
 */
export class Semaphore extends Acquirable {
  readonly #holders: WaitingLine
  readonly #leases: number

  constructor(zk: ZkClient, path: string, leases: number, options: LockOptions = {}) {
    checkLock('Semaphore', path, options)
    checkArgument('leases', leases, COUNT_RULE, { operation: 'Semaphore', path })
    const rules = { name: 'lease-', rivals: ['lease-'], places: leases }
    const holders = new WaitingLine(zk, childPathOf(path, 'leases'), rules, options)
    // Curator counts every child of the znode `leases` as a granted lease, so waiting clients can't
    // all queue there. They first queue for a separate lock under the znode `locks`. Only the
    // client that holds this lock may create a child of `leases` and wait for a lease.
    const waiters = new WaitingLine(zk, childPathOf(path, 'locks'), MUTEX_RULES, options)
    super(
      {
        path,
        enter: async (data, signal) => {
          const first = await waiters.enter(data, signal)
          try {
            return await holders.enter(data, signal)
          } finally {
            void first.release().catch(() => {})
          }
        },
        tryEnter: (data, signal) => holders.tryEnter(data, signal),
      },
      options,
    )
    this.#holders = holders
    this.#leases = leases
  }

  /** Returns the `identifier` of each client that holds a lease. */
  async holders(): Promise<readonly string[]> {
    return (await this.#holders.identifiers()).slice(0, this.#leases)
  }
}
