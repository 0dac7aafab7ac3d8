import type { ZkClient } from '../client.ts'
import type { Hold } from './hold.ts'
import { Line, type Waiting } from './line.ts'
import { contentOf, type RecipeOptions } from './steps.ts'

/** One leader among several candidates. Java programs take part with Curator's LeaderLatch. */
export class Election {
  readonly #zk: ZkClient
  readonly #path: string
  readonly #line: Line

  constructor(zk: ZkClient, path: string, options: RecipeOptions = {}) {
    this.#zk = zk
    this.#path = path
    this.#line = new Line(zk, path, 'latch-', options)
  }

  /** Waits until this candidate leads. `release` of the result gives up the lead. */
  async win(id: string, options: Waiting = {}): Promise<Hold> {
    return await this.#line.enter(id, options)
  }

  /** The ids of the candidates. The first one leads, the others follow in this order. */
  async candidates(): Promise<readonly string[]> {
    const names = await this.#line.names()
    const found = await Promise.all(names.map(name => contentOf(this.#zk, `${this.#path}/${name}`)))
    return found.flatMap(each => each?.text ?? [])
  }
}
