/**
 * zoo.cfg of a member, and the files that reconfigs write beside it (disk.md "Configuration
 * files").
 */

import {
  type Membership,
  printMembership,
  printMembershipLines,
} from '../../../lib/wire/config-string.ts'
import type { PeerId } from '../../../lib/wire/ids.ts'
import type { Config } from '../../../node/config/config.ts'
import {
  dynamicConfigPath,
  nextConfigPath,
  rewriteZooCfg,
} from '../../../node/config/dynamic-files.ts'
import { parseZooCfg } from '../../../node/config/zoo-cfg.ts'
import type { ConfigFiles } from '../../../node/member/ports.ts'

const PATH = '/zoo.cfg'
const NEXT = nextConfigPath(PATH)

export class SimulatedConfig {
  /** The next process reads these. */
  readonly systemProperties: Map<string, string> = new Map()
  readonly #id: PeerId
  readonly #files: Map<string, string>
  readonly #historyCount: number | undefined
  readonly #firstZooCfg: string
  #nextVersion = 0n

  /**
   * `historyCount`: transactions that a started member has in memory. Undefined: `commitLogCount`
   * of zoo.cfg, of which the least is more than a short run writes.
   */
  constructor(id: PeerId, zooCfg: string, historyCount: number | undefined) {
    this.#historyCount = historyCount
    this.#id = id
    this.#firstZooCfg = zooCfg
    this.#files = new Map([[PATH, `${zooCfg}\ndataDir=/data`]])
  }

  /** An administrator adds a line to zoo.cfg. The next process reads it. */
  add(line: string): void {
    this.#files.set(PATH, `${this.#files.get(PATH)}\n${line}`)
  }

  /** An administrator writes a new zoo.cfg, and removes the files of reconfigs. */
  replace(lines: readonly string[]): void {
    this.#files.clear()
    this.#files.set(PATH, [...lines, 'dataDir=/data'].join('\n'))
  }

  /** The files are as they were before the member stored any reconfig. */
  forgetReconfigs(): void {
    this.replace([this.#firstZooCfg])
  }

  /** The configuration that a starting process reads. */
  read(): Config {
    const config = parseZooCfg({
      text: this.#files.get(PATH) ?? '',
      path: PATH,
      systemProperties: this.systemProperties,
      readFile: path => (path.endsWith('myid') ? String(this.#id) : this.#files.get(path)),
    })
    const commitLogCount = this.#historyCount ?? config.storage.commitLogCount
    return { ...config, storage: { ...config.storage, commitLogCount } }
  }

  /** The writer of one process. After the process has ended, `pause` never resolves. */
  writer(pause: () => Promise<void>): ConfigFiles {
    if (!this.read().features.reconfigEnabled) return { writeNext: pause, activate: pause }
    // As in production, each write waits for the one before it.
    let written = Promise.resolve()
    const inTurn =
      (write: (membership: Membership) => Promise<void>) =>
      (membership: Membership): Promise<void> =>
        (written = written.then(() => write(membership)))
    return {
      writeNext: inTurn(async membership => {
        await pause()
        this.#files.set(NEXT, printMembership(membership))
        this.#nextVersion = membership.version
      }),
      activate: inTurn(async membership => {
        await pause()
        const path = dynamicConfigPath(PATH, membership.version)
        this.#files.set(path, printMembershipLines(membership).sort().join('\n'))
        await pause()
        this.#refer(path, membership)
        await pause()
        if (this.#nextVersion <= membership.version) this.#files.delete(NEXT)
      }),
    }
  }

  #refer(path: string, { members }: Membership): void {
    const own = members.find(({ id }) => id === this.#id)
    const text = this.#files.get(PATH) ?? ''
    this.#files.set(PATH, rewriteZooCfg(text, path, own?.clientAddress !== undefined))
  }
}
