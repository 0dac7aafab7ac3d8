/** Reads variables by the rules of Bitnami's image. */
import { encodingProblem } from '../encoding.ts'
import type { ReadFile } from '../ensemble.ts'
import { type ConfigFindings, formatSetting } from '../problems.ts'
import { soundsSecret, withoutSecondSetting } from '../secret-typos.ts'
import type { Environment } from './layout.ts'

const KEY_PREFIX = 'ZOO_CFG_'

/** The key of zoo.cfg that a variable sets: `a.b` for `ZOO_CFG_a_b`. */
export function keyOfVariable(name: string): string | undefined {
  if (!name.startsWith(KEY_PREFIX)) return undefined
  return name.slice(KEY_PREFIX.length).replaceAll('_', '.')
}

export class BitnamiVariables {
  readonly environment: Environment
  /**
   * The names of the variables that have been looked up so far, both as `NAME` and as `NAME_FILE`.
   */
  readonly asked: Set<string> = new Set()
  readonly #readFile: ReadFile
  readonly #findings: ConfigFindings

  constructor(environment: Environment, readFile: ReadFile, findings: ConfigFindings) {
    this.environment = environment
    this.#readFile = readFile
    this.#findings = findings
  }

  /**
   * Reads a variable. `NAME_FILE` wins over `NAME`, and an empty value counts as absent. If the
   * file that `NAME_FILE` names is missing, Bitnami's image ignores it. We report it as a problem,
   * because the file may be meant to hold a password or the server list.
   */
  text(name: string, otherwise: string = ''): string {
    const fileVariable = `${name}_FILE`
    this.asked.add(name).add(fileVariable)
    const path = this.environment.get(fileVariable)
    if (!path) return this.environment.get(name) || otherwise
    const text = this.#readFile(path)
    if (text === undefined)
      this.#findings.problem(`${formatSetting(fileVariable, path)}: expected a file that exists`)
    const misencoded = text && encodingProblem(text)
    if (misencoded) this.#findings.problem(`${formatSetting(fileVariable, path)}: ${misencoded}`)
    return text?.replace(/(?<![\r\n])[\r\n]+$/, '') || otherwise
  }

  /**
   * Reads a yes/no variable, or undefined if it isn't set. Any other value is an error, because a
   * typo must not turn a protection off.
   */
  flag(name: string): boolean | undefined {
    const text = this.text(name)
    if (/^(yes|true|1)$/i.test(text)) return true
    if (/^(no|false|0|off)$/i.test(text)) return false
    if (text !== '') this.#findings.problem(`${formatSetting(name, text)}: expected yes or no`)
    return undefined
  }

  list(name: string): readonly string[] {
    const text = this.text(name)
    // The items of a list are quoted one by one, which would hide that they belong to a secret.
    return (soundsSecret(name) ? text : withoutSecondSetting(text)).split(/[\s,;]+/).filter(Boolean)
  }
}
