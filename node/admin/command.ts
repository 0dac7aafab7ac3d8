/**
 * The type of an AdminServer command. The commands themselves are in the `*-commands.ts` files,
 * grouped by topic.
 */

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
   * Runs the command, and returns the fields of its answer. The fields `command` and `error` are
   * appended to them. If the result has its own `error` field, that is used instead of the default
   * one.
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
