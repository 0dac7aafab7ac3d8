/** The type of an AdminServer command; the tables are in the files of their topics. */

import type { JsonEntries, JsonObject } from './json.ts'
import type { AdminView } from './view.ts'

/** Parameters of the query; the last one of each name counts. */
export type Query = ReadonlyMap<string, string>

export interface Command {
  /** The primary name, which the answer gives as `command`. */
  readonly name: string
  readonly aliases: readonly string[]
  /** False for commands that are answered before there is a quorum. */
  readonly needsServer: boolean
  /** The command changes something: other machines need credentials for it. */
  readonly isChange?: boolean
  /** Entries before `command` and `error`; an entry `error` replaces the latter. */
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
