/** Implements the Log port: JSON lines for collectors, readable lines on a terminal. */

import type { Log, LogLevel, LogValue } from './ports.ts'

type Facts = Readonly<Record<string, LogValue>>

const RANKS: Readonly<Record<LogLevel, number>> = { trace: 0, debug: 1, info: 2, warn: 3, error: 4 }

/** The priorities of syslog, as sd-daemon(3) lists them. */
const PRIORITIES: typeof RANKS = { trace: 7, debug: 7, info: 6, warn: 4, error: 3 }

/** Parses a level in any letter case. Java's `fatal` and `off` become `error`. */
export function parseLogLevel(text: string): LogLevel | undefined {
  const name = text.trim().toLowerCase()
  if (Object.hasOwn(RANKS, name)) return name as LogLevel
  return name === 'fatal' || name === 'off' ? 'error' : undefined
}

interface LogOptions {
  readonly level: LogLevel
  readonly isTerminal: boolean
  /**
   * If true, each line begins with its syslog priority, which systemd's journal reads and removes.
   */
  readonly isJournal?: boolean
  /** Receives each line, including its line end. */
  readonly write: (line: string) => void
  /** Also receives the lines, always as JSON, except those of `always` and the level `trace`. */
  readonly keep?: (level: LogLevel, line: string) => void
  /** The present time in milliseconds since 1970. */
  readonly wallMs: () => number
  /** Fields that are added to every line, such as `myid`. */
  readonly facts: Facts
}

/**
 * Keys that every JSON line has. If an event has a field with one of these names, the field gets a
 * leading underscore.
 */
const RESERVED: ReadonlySet<string> = new Set(['ts', 'level', 'event'])

export class LineLog implements Log {
  readonly #options: LogOptions
  readonly #fixedFacts: string
  #rank: number

  constructor(options: LogOptions) {
    this.#options = options
    this.#rank = RANKS[options.level]
    this.#fixedFacts = jsonFacts(options.facts)
  }

  /** Changes the log level. A line below that level costs only one comparison. */
  setLevel(level: LogLevel): void {
    this.#rank = RANKS[level]
  }

  get isDebugging(): boolean {
    return this.#rank <= RANKS.debug
  }

  trace(event: string, facts?: Facts): void {
    if (this.#rank <= 0) this.#write('trace', event, facts, false)
  }

  debug(event: string, facts?: Facts): void {
    if (this.#rank <= 1) this.#write('debug', event, facts)
  }

  info(event: string, facts?: Facts): void {
    if (this.#rank <= 2) this.#write('info', event, facts)
  }

  warn(event: string, facts?: Facts): void {
    if (this.#rank <= 3) this.#write('warn', event, facts)
  }

  error(event: string, facts?: Facts): void {
    if (this.#rank <= 4) this.#write('error', event, facts)
  }

  /** Writes a line regardless of the configured level. */
  always(level: LogLevel, event: string, facts: Facts): void {
    this.#write(level, event, facts, false)
  }

  #write(level: LogLevel, event: string, facts: Facts = {}, isKept: boolean = true): void {
    const { isTerminal, isJournal, keep, wallMs, write } = this.#options
    const time = new Date(wallMs()).toISOString()
    const head = `{"ts":"${time}","level":"${level}","event":${JSON.stringify(event)}`
    const json = `${head}${this.#fixedFacts}${jsonFacts(facts)}}\n`
    if (isKept) keep?.(level, json)
    if (isTerminal) {
      const name = level.toUpperCase().padEnd(5)
      write(
        `${time.slice(11, 23)} ${name} ${event}${plainFacts({ ...this.#options.facts, ...facts })}\n`,
      )
      return
    }
    const priority = isJournal === true ? `<${PRIORITIES[level]}>` : ''
    write(`${priority}${json}`)
  }
}

function jsonFacts(facts: Facts): string {
  let text = ''
  for (const key of Object.keys(facts)) {
    const value = facts[key]
    if (value === undefined) continue
    text += `,${JSON.stringify(RESERVED.has(key) ? `_${key}` : key)}:${jsonText(value)}`
  }
  return text
}

function jsonText(value: LogValue): string {
  return JSON.stringify(value, (_key, each: unknown) => {
    if (typeof each === 'bigint') return hex(each)
    // JSON has no NaN or infinities, and null would not show which one it was.
    return typeof each === 'number' && !Number.isFinite(each) ? String(each) : each
  })
}

function hex(value: bigint): string {
  return `0x${BigInt.asUintN(64, value).toString(16)}`
}

function plainFacts(facts: Facts): string {
  let text = ''
  for (const key of Object.keys(facts)) {
    const value = facts[key]
    if (value !== undefined) text += ` ${key}=${plainText(value)}`
  }
  return text
}

/** Quotes values with spaces or control characters. */
function plainText(value: LogValue): string {
  if (typeof value === 'bigint') return hex(value)
  if (typeof value === 'string') return /^[!-~]+$/.test(value) ? value : JSON.stringify(value)
  return typeof value === 'object' ? jsonText(value) : String(value)
}
