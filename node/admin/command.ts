/**
 * The type of an AdminServer command. The commands themselves are in the `*-commands.ts` files,
 * grouped by topic.
 */

import { ALL_HIDDEN, type Visibility } from './details.ts'
import type { JsonEntries, JsonObject } from './json.ts'
import type { AdminView } from './view.ts'

/** The query parameters of a request. If a name is repeated, the last value counts. */
export type QueryParameters = ReadonlyMap<string, string>

export interface AdminCommand {
  /** The command's primary name. The response reports it in the field `command`. */
  readonly name: string
  readonly aliases: readonly string[]
  /**
   * True if the command works only while the member is serving. Other commands are answered even
   * without a quorum.
   */
  readonly needsServer: boolean
  /**
   * True if the command changes something. A request for such a command needs credentials if it
   * comes from another machine.
   */
  readonly isChange?: boolean
  /**
   * Runs the command, and returns the fields of its answer. The fields `command` and `error` are
   * appended to them. If the result has its own `error` field, that is used instead of the default
   * one. It leaves out what `visibility` doesn't allow.
   */
  readonly run: (
    view: AdminView,
    query: QueryParameters,
    visibility: Visibility,
  ) => JsonObject | JsonEntries
}

export function adminCommand(
  name: string,
  aliases: readonly string[],
  run: AdminCommand['run'],
  needsServer: boolean = true,
): AdminCommand {
  return { name, aliases, needsServer, run }
}

/** For a command whose whole answer consists of details. */
export function withOnlyDetails(command: AdminCommand): AdminCommand {
  return {
    ...command,
    run: (view, query, visibility) =>
      visibility.showsDetails() ? command.run(view, query, visibility) : ALL_HIDDEN,
  }
}

export function asChangingCommand(changing: AdminCommand): AdminCommand {
  return { ...changing, isChange: true }
}
