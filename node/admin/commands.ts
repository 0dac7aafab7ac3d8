/**
 * Lists the commands of the AdminServer, finds a command by the name in the URL, and formats its
 * answer.
 */

import type { TextPieces } from '../../lib/base/time-slicer.ts'
import { CAUSE_COMMANDS } from './cause-commands.ts'
import { CLIENT_COMMANDS } from './client-commands.ts'
import type { AdminCommand, QueryParameters } from './command.ts'
import { type Visibility, visibilityFor } from './details.ts'
import { PROCESS_COMMANDS } from './diagnostics.ts'
import { JsonEntries, type JsonValue, printJson } from './json.ts'
import { LOAD_COMMANDS } from './load-commands.ts'
import { OK_TO_STOP_COMMAND } from './ok-to-stop.ts'
import { OWN_COMMANDS } from './own-commands.ts'
import { QUORUM_COMMANDS } from './quorum-commands.ts'
import { SERVER_COMMANDS } from './server-commands.ts'
import { SHED_COMMAND } from './shed-command.ts'
import type { AdminView } from './view.ts'

/**
 * The HTTP layer runs these commands itself, because they need credentials, rate limits, and a
 * request or response body.
 */
export const SNAPSHOT_COMMANDS: ReadonlyMap<string, 'snapshot' | 'restore'> = new Map([
  ['snapshot', 'snapshot'],
  ['snap', 'snapshot'],
  ['restore', 'restore'],
  ['rest', 'restore'],
])

const COMMANDS: readonly AdminCommand[] = [
  ...SERVER_COMMANDS,
  ...CLIENT_COMMANDS,
  ...QUORUM_COMMANDS,
  ...LOAD_COMMANDS,
  ...CAUSE_COMMANDS,
]

const BY_NAME: ReadonlyMap<string, AdminCommand> = new Map(
  COMMANDS.flatMap(each => [each.name, ...each.aliases].map(name => [name, each] as const)),
)

/** The primary names of all commands, sorted as `/commands` lists them. */
export const COMMAND_NAMES: readonly string[] = [
  ...COMMANDS.map(each => each.name),
  'snapshot',
  'restore',
  SHED_COMMAND,
  OK_TO_STOP_COMMAND,
  ...OWN_COMMANDS.keys(),
  ...PROCESS_COMMANDS,
].sort()

export const NOT_SERVING = 'This ZooKeeper instance is not currently serving requests'

/**
 * Finds a command by its name or an alias. Commands that the HTTP layer runs itself aren't found.
 */
export function findCommand(name: string): AdminCommand | undefined {
  return BY_NAME.get(name)
}

/**
 * The answer to `GET /commands/<name>`; every answer has the status 200. Without `visibility`, it
 * shows what anybody may see.
 */
export function runCommand(
  name: string,
  view: AdminView,
  query: QueryParameters,
  visibility: Visibility = visibilityFor(view),
): TextPieces {
  const found = findCommand(name)
  if (found === undefined) return commandAnswer(name, [], `Unknown command: ${name}`)
  // As in Apache, the `command` field of the answer has the command's primary name only if the
  // command has run. Otherwise it has the name or alias that was requested.
  if (found.needsServer && !view.isServing()) return commandAnswer(name, [], NOT_SERVING)
  const fields = found.run(view, query, visibility)
  const entries = fields instanceof JsonEntries ? fields.entries : Object.entries(fields)
  return commandAnswer(found.name, entries, null)
}

type Entries = Iterable<readonly [string, JsonValue]>

/**
 * Formats an answer as a JSON object. The fields in `entries` come first, followed by the fields
 * `command` and `error`. If `entries` has its own `error` field, the parameter `error` is ignored.
 */
export function commandAnswer(name: string, entries: Entries, error: string | null): TextPieces {
  return printJson(new JsonEntries(withOutcome(name, entries, error)))
}

function* withOutcome(name: string, entries: Entries, error: string | null): Entries {
  let hasError = false
  for (const entry of entries) {
    if (entry[0] === 'error') hasError = true
    yield entry
  }
  yield ['command', name]
  if (!hasError) yield ['error', error]
}
