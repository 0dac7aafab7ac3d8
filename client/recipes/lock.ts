import { checkArgument, FUNCTION_RULE, TEXT_RULE } from '../arguments.ts'
import type { ZkClient } from '../client.ts'
import { type Hold, runWhileHolding } from './hold.ts'
import { checkedSignalOf, checkRecipe, type RecipeOptions, type Waiting } from './steps.ts'
import { WaitingLine, type WaitingLineRules } from './waiting-line.ts'

/** The name prefixes of exclusive locks in Curator, go-zookeeper and kazoo. */
const WRITERS = ['lock-', '__WRIT__', '__lock__']
/** The name prefixes of read locks in Curator and kazoo. */
const READERS = ['__READ__', '__rlock__']

export const MUTEX_RULES: WaitingLineRules = { name: 'lock-', rivals: [...WRITERS, ...READERS] }
const WRITE: WaitingLineRules = { name: '__WRIT__', rivals: [...WRITERS, ...READERS] }
const READ: WaitingLineRules = { name: '__READ__', rivals: WRITERS }

export interface LockOptions extends RecipeOptions {
  /**
   * A text that tells others who holds the lock or waits for it, such as a host name. It is stored
   * as the data of this client's znode, as in kazoo. Default: an empty text.
   */
  readonly identifier?: string | undefined
}

/** Throws ZkError for wrong arguments of the constructor of a lock or semaphore. */
export function checkLock(operation: string, path: string, options: LockOptions): void {
  checkRecipe(operation, path, options, { identifier: TEXT_RULE })
}

/**
 * The methods that locks and semaphores have in common. Locks and semaphores are not reentrant: if
 * a client calls `acquire` twice, the second call is treated as if it came from another client.
 */
export class Acquirable {
  readonly #line: Pick<WaitingLine, 'path' | 'enter' | 'tryEnter'>
  readonly #identifier: string

  constructor(line: Pick<WaitingLine, 'path' | 'enter' | 'tryEnter'>, options: LockOptions) {
    this.#line = line
    this.#identifier = options.identifier ?? ''
  }

  /**
   * Waits until this client gets the lock, or a lease of the semaphore, and returns it as a `Hold`.
   * Clients are served in the order in which they asked.
   */
  async acquire(options: Waiting = {}): Promise<Hold> {
    const signal = checkedSignalOf(options, 'acquire', this.#line.path)
    return await this.#line.enter(this.#identifier, signal)
  }

  /** Like `acquire`, but returns undefined instead of waiting for another client. */
  async tryAcquire(options: Waiting = {}): Promise<Hold | undefined> {
    const signal = checkedSignalOf(options, 'tryAcquire', this.#line.path)
    return await this.#line.tryEnter(this.#identifier, signal)
  }

  /**
   * Acquires the lock or lease, runs `work`, and releases it afterwards. Rejects with LostHoldError
   * if the lock or lease was lost, or the client was closed, before `work` ended.
   */
  async run<T>(work: (hold: Hold) => Promise<T>, options: Waiting = {}): Promise<T> {
    checkArgument('work', work, FUNCTION_RULE, { operation: 'run', path: this.#line.path })
    return await runWhileHolding(await this.acquire(options), work)
  }
}

/**
 * A lock that only one client can hold at a time. It is compatible with Curator's
 * InterProcessMutex.
 */
export class Lock extends Acquirable {
  readonly #line: WaitingLine

  constructor(zk: ZkClient, path: string, options: LockOptions = {}) {
    checkLock('Lock', path, options)
    const line = new WaitingLine(zk, path, MUTEX_RULES, options)
    super(line, options)
    this.#line = line
  }

  /** Returns the `identifier` of the holder, followed by those of the waiting clients in order. */
  async contenders(): Promise<readonly string[]> {
    return await this.#line.identifiers()
  }
}

/**
 * A lock for many readers or one writer. A reader waits for the writers that came before it. The
 * lock is compatible with Curator's InterProcessReadWriteLock.
 */
export class ReadWriteLock {
  readonly read: Acquirable
  readonly write: Acquirable
  /** The line of the writers, which includes the readers because writers wait for them too. */
  readonly #line: WaitingLine

  constructor(zk: ZkClient, path: string, options: LockOptions = {}) {
    checkLock('ReadWriteLock', path, options)
    this.#line = new WaitingLine(zk, path, WRITE, options)
    this.read = new Acquirable(new WaitingLine(zk, path, READ, options), options)
    this.write = new Acquirable(this.#line, options)
  }

  /**
   * Returns the `identifier` of each reader and writer. The holders come first, followed by the
   * waiting clients in order.
   */
  async contenders(): Promise<readonly string[]> {
    return await this.#line.identifiers()
  }
}
