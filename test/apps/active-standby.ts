/** Two processes of an application, of which one is active and the other stands by. */
import { poll } from '../interop/harness/wait.ts'
import { type Jvm, STEP_MS } from './jvm.ts'

export class Pair {
  readonly #launch: (i: number) => Jvm
  readonly #started: RegExp
  readonly #jvms: Jvm[] = []

  /** `started`: what both the active process and the standby log once they run. */
  constructor(launch: (i: number) => Jvm, started: RegExp) {
    this.#launch = launch
    this.#started = started
  }

  get jvms(): readonly Jvm[] {
    return this.#jvms
  }

  async start(which: readonly number[] = [0, 1]): Promise<void> {
    for (const i of which) this.#jvms[i] = this.#launch(i)
    await Promise.all(which.map(i => this.#jvms[i]!.logs(this.#started)))
  }

  async stop(): Promise<void> {
    await Promise.all(this.#jvms.map(jvm => jvm.stop('SIGTERM')))
  }

  /** Kills the process that `active` names, and starts it again once `active` names the other. */
  async failOver(active: () => Promise<number>): Promise<void> {
    const activeOf = (wanted: readonly number[]): Promise<number> => {
      const ask = async () => {
        const i = await active().catch(() => -1)
        return wanted.includes(i) ? i : undefined
      }
      return poll(`process ${wanted.join(' or ')} is active`, ask, STEP_MS, 1000)
    }
    const old = await activeOf([0, 1])
    await this.#jvms[old]!.stop('SIGKILL')
    await activeOf([1 - old])
    await this.start([old])
  }
}
