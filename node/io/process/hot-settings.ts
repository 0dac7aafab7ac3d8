/** Settings that can change while a member runs. Their file is read periodically. */
import { readFileSync } from 'node:fs'
import { parseLogLevel } from '../../../lib/base/line-log.ts'
import type { Alarm, Log, LogLevel, Timers } from '../../../lib/base/ports.ts'
import { textHash } from '../../../lib/base/text-hash.ts'
import { parseProperties } from '../../config/properties.ts'

interface HotTargets {
  readonly setLogLevel: (level: LogLevel) => void
  readonly setFourLetterWords: (words: string) => void
}

const PERIOD_MS = 2000

export class HotSettings {
  readonly #path: string
  readonly #targets: HotTargets
  readonly #log: Log
  #hash: string | undefined

  constructor(path: string, targets: HotTargets, log: Log) {
    this.#path = path
    this.#targets = targets
    this.#log = log
  }

  /** Hash of the settings in force; undefined before the first read. */
  get hash(): string | undefined {
    return this.#hash
  }

  watch(timers: Timers): Alarm {
    this.reload()
    return timers.every(PERIOD_MS, () => this.reload())
  }

  /**
   * Reads the settings again. If the file is unreadable nothing changes, because a mount may be in
   * the middle of an update.
   */
  reload(): void {
    let text: string
    try {
      text = readFileSync(this.#path, 'utf8')
    } catch (error) {
      this.#log.debug('settings cannot be read', { path: this.#path, error: String(error) })
      return
    }
    const hash = textHash(text)
    if (hash === this.#hash) return
    const { entries } = parseProperties(text)
    const level = parseLogLevel(entries.get('logLevel') ?? 'info')
    if (level === undefined) {
      this.#log.warn('settings', { logLevel: entries.get('logLevel') })
    } else {
      this.#targets.setLogLevel(level)
    }
    this.#targets.setFourLetterWords(entries.get('4lw.commands.whitelist') ?? '')
    if (this.#hash !== undefined) this.#log.info('settings changed', { hash })
    this.#hash = hash
  }
}
