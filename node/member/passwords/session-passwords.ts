/** The rule for session passwords that is in force on this member, and its file. */
import { errorMessageOf } from '../../../lib/base/error-message.ts'
import type { Hash, Log, Random } from '../../../lib/base/ports.ts'
import type { SessionId } from '../../../lib/wire/ids.ts'
import { utf8Bytes } from '../../../lib/wire/utf8.ts'
import type { PasswordPort } from '../../pipeline/ports.ts'
import {
  acceptsPassword,
  issuedKind,
  issuedPassword,
  newSecret,
  type PasswordRule,
  type PasswordStage,
  PUBLIC_RULE,
  parseRule,
  printRule,
} from '../../sessions/password-rule.ts'
import { type Disk, readText, writeAtomically } from '../../storage/disk.ts'

export const SESSION_SECRET_FILE = 'sessionSecret'
const FILE_MAX_BYTES = 256

interface PasswordPorts {
  readonly disk: Disk
  readonly hash: Hash
  readonly random: Random
  readonly log: Log
}

/** The clients of this member. */
export interface PasswordHolders {
  readonly areAnyConnected: () => boolean
  readonly localSessions: () => readonly SessionId[]
  /** Closes the connections of global sessions. Resolves to false if that isn't possible now. */
  readonly reconnect: () => Promise<boolean>
}

export class SessionPasswords implements PasswordPort {
  readonly #ports: PasswordPorts
  readonly #dataDir: string
  #rule: PasswordRule
  #stored: string
  #holders: PasswordHolders | undefined = undefined
  /** True while connected clients have a kind of password that is no longer given out. */
  #mustReconnect = false
  /**
   * Local sessions that have the earlier kind of password. They keep it, because their clients
   * would lose them by reconnecting to another member.
   */
  #earlierLocal: ReadonlySet<SessionId> = new Set()
  #work: Promise<void> | undefined = undefined
  #hasWarned = false

  static async load(ports: PasswordPorts, dataDir: string): Promise<SessionPasswords> {
    const file = `${dataDir}/${SESSION_SECRET_FILE}`
    const text = await readText(ports.disk, file, FILE_MAX_BYTES)
    const rule = text === undefined ? PUBLIC_RULE : parseRule(text)
    if (rule !== undefined) return new SessionPasswords(ports, dataDir, rule)
    // A damaged file must not let in public passwords. Any other member's rule outranks this one.
    ports.log.warn('the secret of the sessions is damaged, and is replaced', { file })
    const secret = newSecret(ports.random)
    const closed = { version: 0, stage: 'secret', goal: 'secret', secret } as const
    return new SessionPasswords(ports, dataDir, closed, '')
  }

  /** `stored` is the rule as the file has it. */
  constructor(
    ports: PasswordPorts,
    dataDir: string,
    rule: PasswordRule = PUBLIC_RULE,
    stored: string = printRule(rule),
  ) {
    this.#ports = ports
    this.#dataDir = dataDir
    this.#rule = rule
    this.#stored = stored
  }

  connect(holders: PasswordHolders): void {
    this.#holders = holders
  }

  get rule(): PasswordRule {
    return this.#rule
  }

  get stage(): PasswordStage {
    return this.#rule.stage
  }

  /** Whether the rule is durable, and all connected clients have got their passwords by it. */
  get isSettled(): boolean {
    return this.#work === undefined && !this.#hasWork
  }

  of(id: SessionId): Uint8Array {
    return issuedPassword(this.#rule, this.#ports.hash, id)
  }

  matches(id: SessionId, given: Uint8Array): boolean {
    const isEarlier = this.#earlierLocal.has(id)
    const rule: PasswordRule = isEarlier ? { ...this.#rule, stage: 'changing' } : this.#rule
    return acceptsPassword(rule, this.#ports.hash, id, given)
  }

  /** Puts a rule into force at once, and stores it in the background. */
  adopt(rule: PasswordRule): void {
    const former = this.#rule
    this.#rule = rule
    if (rule.stage !== former.stage) {
      this.#ports.log.info('session passwords', { stage: rule.stage, goal: rule.goal })
    }
    if (issuedKind(rule) !== issuedKind(former)) {
      this.#mustReconnect = this.#holders?.areAnyConnected() === true
      this.#earlierLocal = new Set(this.#holders?.localSessions())
    }
    void this.settle()
  }

  /** Makes one attempt to become settled, unless one is under way. Never rejects. */
  settle(): Promise<void> {
    if (this.#hasWork) this.#work ??= this.#attempt().finally(() => (this.#work = undefined))
    return this.#work ?? Promise.resolve()
  }

  /** Writes the file again after `dataDir` may have been deleted. */
  async putBack(): Promise<void> {
    if (this.#rule === PUBLIC_RULE) return
    await this.#ports.disk.makeDir(this.#dataDir)
    await this.#work
    this.#stored = ''
    await this.settle()
  }

  /** Resolves when the member no longer writes the file. */
  async stop(): Promise<void> {
    this.#holders = undefined
    await this.#work
  }

  get #hasWork(): boolean {
    return this.#mustReconnect || this.#stored !== printRule(this.#rule)
  }

  async #attempt(): Promise<void> {
    const { disk, log } = this.#ports
    try {
      for (let text; (text = printRule(this.#rule)) !== this.#stored; this.#stored = text) {
        await writeAtomically(disk, this.#dataDir, SESSION_SECRET_FILE, utf8Bytes(`${text}\n`))
      }
    } catch (error) {
      const facts = { error: errorMessageOf(error) }
      if (!this.#hasWarned) log.warn('the secret of the sessions cannot be stored yet', facts)
      this.#hasWarned = true
      return
    }
    if (!this.#mustReconnect) return
    this.#mustReconnect = false
    if ((await this.#holders?.reconnect()) === false) this.#mustReconnect = true
  }
}
