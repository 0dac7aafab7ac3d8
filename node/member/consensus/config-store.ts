/** Keeps the configuration files equal to what consensus has asked for (disk.md "Stored facts"). */
import type { Membership } from '../../../lib/wire/config-string.ts'
import type { Zxid } from '../../../lib/wire/ids.ts'
import type { StoredConfigs } from '../../zab/effects.ts'
import type { ConfigFiles } from '../ports.ts'

export class ConfigStore {
  readonly #files: ConfigFiles
  #committed: Membership
  #lastSeen: Membership
  /** The newest request, which may still wait behind other disk tasks. */
  #expected: StoredConfigs

  /** `found` is what the member has read from the files at its start. */
  constructor(files: ConfigFiles, found: StoredConfigs) {
    this.#files = files
    this.#committed = found.committed
    this.#lastSeen = found.lastSeen
    this.#expected = found
  }

  /** What the files say. */
  get stored(): StoredConfigs {
    return { committed: this.#committed, lastSeen: this.#lastSeen }
  }

  expect(configs: StoredConfigs): void {
    this.#expected = configs
  }

  /**
   * Writes what differs. The committed configuration comes first, because the file of the proposed
   * one may hold its only copy. After a failure, the call can be repeated.
   */
  async store({ committed, lastSeen }: StoredConfigs): Promise<void> {
    if (committed.version !== this.#committed.version) await this.#activate(committed, lastSeen)
    if (lastSeen.version !== this.#lastSeen.version) await this.#writeLastSeen(lastSeen)
  }

  /**
   * Writes the files again after they were lost, for a history that is saved from memory. Its tree
   * reaches `treeZxid`, and may have reconfigs whose steps were dropped.
   */
  async writeAgain(treeZxid: Zxid): Promise<void> {
    const { committed, lastSeen: expected } = this.#expected
    const isInTree = expected.version <= treeZxid && expected.version > committed.version
    const lastSeen = isInTree ? expected : this.#lastSeen
    // Without a version, the members are those of zoo.cfg.
    if (committed.version !== 0n) await this.#activate(committed, expected)
    if (lastSeen.version > committed.version) await this.#writeLastSeen(lastSeen)
  }

  async #activate(committed: Membership, next: Membership): Promise<void> {
    await this.#files.activate(committed, next)
    this.#committed = committed
    if (this.#lastSeen.version <= committed.version) this.#lastSeen = committed
  }

  async #writeLastSeen(lastSeen: Membership): Promise<void> {
    await this.#files.writeNext(lastSeen)
    this.#lastSeen = lastSeen
  }
}
