/** One session on each member, outside all packet filters. They see when an ephemeral is gone. */
import { connect, type ZkClient } from '../../../client/io/index.ts'
import { retryTransient } from '../../../client/retry.ts'
import type { Ensemble } from '../ensemble/ensemble.ts'
import { nowMs } from './program.ts'

export class Witnesses {
  /** For each lock, when the first member showed that its holder's znode was deleted. */
  readonly goneMs: Map<string, number> = new Map()
  readonly #sessions: ZkClient[] = []

  async open(ensemble: Ensemble): Promise<void> {
    for (const { server } of ensemble.members) {
      const options = { sessionTimeoutMs: 40_000, renew: true }
      this.#sessions.push(await connect(server.connectString, options))
    }
  }

  /** The session on member 1, which no scene stops. */
  get zk(): ZkClient {
    return this.#sessions[0]!
  }

  /** Watches the only child of the lock. */
  async watch(lock: string): Promise<void> {
    for (const zk of this.#sessions) {
      await zk.sync(lock)
      const path = `${lock}/${(await zk.getChildren(lock)).children[0]}`
      const gone = (): void => {
        if (!this.goneMs.has(lock)) this.goneMs.set(lock, nowMs())
      }
      const watch = ({ type }: { type: string }): void => {
        if (type === 'deleted') gone()
        // In a new session, a watch reports a change that did not happen.
        else retryTransient(zk, () => zk.getData(path, { watch })).catch(gone)
      }
      await zk.getData(path, { watch })
    }
  }

  async close(): Promise<void> {
    await Promise.all(this.#sessions.map(zk => zk.close()))
  }
}
