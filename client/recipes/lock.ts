import { checkArgument, FUNCTION_RULE } from '../arguments.ts'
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

/**
 * The methods that locks and semaphores have in common. Locks and semaphores are not reentrant: if
 * a client calls `acquire` twice, the second call is treated as if it came from another client.
 */
export class Acquirable {
  readonly #line: Pick<WaitingLine, 'path' | 'enter' | 'tryEnter'>

  constructor(line: Pick<WaitingLine, 'path' | 'enter' | 'tryEnter'>) {
    this.#line = line
  }

  /**
   * Waits until this client gets the lock, or a lease of the semaphore, and returns it as a `Hold`.
   * Clients are served in the order in which they asked.
   */
  async acquire(options: Waiting = {}): Promise<Hold> {
    return await this.#line.enter('', checkedSignalOf(options, 'acquire', this.#line.path))
  }

  /** Like `acquire`, but returns undefined instead of waiting for another client. */
  async tryAcquire(options: Waiting = {}): Promise<Hold | undefined> {
    return await this.#line.tryEnter('', checkedSignalOf(options, 'tryAcquire', this.#line.path))
  }

  /**
   * Acquires the lock or lease, runs `work`, and releases it afterwards. Rejects with LostHoldError
   * if the lock or lease was lost before `work` ended.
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
  constructor(zk: ZkClient, path: string, options: RecipeOptions = {}) {
    checkRecipe('Lock', path, options)
    super(new WaitingLine(zk, path, MUTEX_RULES, options))
  }
}

/**
 * A lock for many readers or one writer. A reader waits for the writers that came before it. The
 * lock is compatible with Curator's InterProcessReadWriteLock.
 */
export class ReadWriteLock {
  readonly read: Acquirable
  readonly write: Acquirable

  constructor(zk: ZkClient, path: string, options: RecipeOptions = {}) {
    checkRecipe('ReadWriteLock', path, options)
    this.read = new Acquirable(new WaitingLine(zk, path, READ, options))
    this.write = new Acquirable(new WaitingLine(zk, path, WRITE, options))
  }
}
