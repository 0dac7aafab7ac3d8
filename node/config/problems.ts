import { quotableValue } from './secret-typos.ts'

/**
 * Tells the self-check whether other environment variables could solve a problem. A running member
 * can't see the variables of its next start.
 *
 * - line: a line of zoo.cfg is wrong in itself, so no variable can help.
 * - noJaasFile: a setting needs a JAAS file, and only a variable can name that file.
 */
export type ProblemCause = 'line' | 'noJaasFile'

/**
 * Thrown for a configuration that a member cannot start with. All problems are reported at once,
 * each in one sentence that names the key, the value (never a secret) and what would be valid.
 */
export class ConfigError extends Error {
  readonly problems: readonly string[]
  /** The same problems, each with its cause if that is known. */
  readonly details: readonly { readonly text: string; readonly cause: ProblemCause | undefined }[]

  /**
   * The message includes the warnings, because they may explain a problem. For example, a key may
   * be missing because it is misspelt.
   */
  constructor(
    problems: readonly string[],
    warnings: readonly string[] = [],
    causes?: ReadonlyMap<string, ProblemCause>,
  ) {
    super([...cut(problems), ...cut(warnings).map(each => `Also: ${each}`)].join('\n'))
    this.name = 'ConfigError'
    this.problems = problems
    this.details = problems.map(text => ({ text, cause: causes?.get(text) }))
  }
}

/** Longest value that is repeated in a message; the rest is cut. */
const SHOWN_VALUE_MAX = 200

/**
 * The limits for the number and length of the messages shown. A file that causes more messages than
 * this is probably not a configuration file at all.
 */
const LISTED_MAX = 200
const SENTENCE_MAX = 1000

function cut(sentences: readonly string[]): readonly string[] {
  const listed = sentences.slice(0, LISTED_MAX).map(each => cutText(each, SENTENCE_MAX))
  const more = sentences.length - listed.length
  return more === 0 ? listed : [...listed, `... and ${more} more`]
}

function cutText(text: string, length: number): string {
  return text.length > length ? `${text.slice(0, length)}...` : text
}

/** Problems and warnings that are found while a configuration is read. */
export class ConfigFindings {
  readonly problems: string[] = []
  readonly warnings: string[] = []
  readonly #causes = new Map<string, ProblemCause>()

  problem(sentence: string, cause?: ProblemCause): void {
    if (cause !== undefined) this.#causes.set(sentence, cause)
    this.problems.push(sentence)
  }

  warn(sentence: string): void {
    this.warnings.push(sentence)
  }

  /** The warnings to show: each once, up to a limit. */
  get listed(): readonly string[] {
    return cut([...new Set(this.warnings)])
  }

  /** Throws ConfigError when there is any problem. */
  throwIfAny(): void {
    if (this.problems.length === 0) return
    throw new ConfigError([...new Set(this.problems)], [...new Set(this.warnings)], this.#causes)
  }
}

/** Formats `key=value` for a message, without any secret that a typo may have put into the value. */
export function formatSetting(key: string, value: string): string {
  return `${key}=${cutText(quotableValue(key, value), SHOWN_VALUE_MAX)}`
}
