/** The type of an AdminServer command; the tables are in the files of their topics. */

import type { JsonEntries, JsonObject } from './json.ts'
import type { AdminView } from './view.ts'

/** The query parameters of a request. If a name is repeated, the last value counts. */
export type Query = ReadonlyMap<string, string>

export interface Command {
  /** The primary name, which the answer gives as `command`. */
  readonly name: string
  readonly aliases: readonly string[]
  /** False for commands that are answered before there is a quorum. */
  readonly needsServer: boolean
  /**
   * True if the command changes something, so that requests from other machines need credentials.
   */
  readonly isChange?: boolean
  /**
   * Runs the command, and returns the entries that precede `command` and `error`. An entry named
   * `error` replaces the default one.
   */
  readonly run: (view: AdminView, query: Query) => JsonObject | JsonEntries
}

export function command(
  name: string,
  aliases: readonly string[],
  run: Command['run'],
  needsServer: boolean = true,
): Command {
  return { name, aliases, needsServer, run }
}

export function change(changing: Command): Command {
  return { ...changing, isChange: true }
}
