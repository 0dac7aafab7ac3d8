/** The types of commands and of their environment. */
import type { ZkClient } from '../client/client.ts'
import type { PaceClock } from '../client/subtree/write-pace.ts'
import type { DecompressedValue } from '../client/values/compression.ts'
import type { Watcher } from '../client/watches.ts'
import type { CommandOptions } from './options.ts'
import type { WritingJob } from './request-size.ts'

/** The arguments of a command. */
export interface CommandArgs {
  readonly words: readonly string[]
  /** Options without a value. */
  readonly flags: ReadonlySet<string>
  readonly values: ReadonlyMap<string, string>
}

/** The text of a file. Each call reads it again from the beginning. */
export type FileText = () => AsyncIterable<string> | Iterable<string>

/** Everything that a command can use: the client, the terminal and files. */
export interface CommandContext extends WritingJob {
  /** True if the program runs as zkCli.sh. */
  readonly isClassic: boolean
  /**
   * The znode that relative paths start from, as set by `cd`. If it is undefined, all paths must be
   * absolute.
   */
  readonly here: string | undefined
  /**
   * Asks a user on a terminal, and rejects unless the answer is yes. Scripts are not asked.
   * `afterYes` runs only if a user has answered, to check that the question was still accurate.
   */
  readonly confirm: (question: string, afterYes?: () => Promise<void>) => Promise<void>
  /** Prints the events of a watch. */
  readonly watch: Watcher
  /**
   * Prints a line that looks like a watch event, such as the one for a removed watch. `type` is the
   * name of the event type in zkCli.sh.
   */
  readonly printEvent: (type: string, path: string) => void
  /** The clock by which `--rate` paces a command. */
  readonly clock: PaceClock
  /** Formats a time like `java.util.Date`. */
  readonly dateText: (wallMs: number) => string
  /** Removes gzip or zlib compression from a value. */
  readonly decompress: (data: Uint8Array) => DecompressedValue
  /** Throws if the file does not exist. */
  readonly readFile: (path: string) => string
  /** Reads a file's bytes, to be used as the data of a znode. */
  readonly readBytes: (path: string) => Promise<Uint8Array>
  /** Opens a text file of any size. The file is closed when the command ends. */
  readonly openText: (path: string) => Promise<FileText>
  /**
   * Writes the text to a new file that only this user can read, or prints it if there is no path.
   */
  readonly write: (path: string | undefined, text: AsyncIterable<string>) => Promise<void>
  /**
   * Connects to another ensemble with the same credentials. The connection is closed when the
   * command ends.
   */
  readonly open: (addresses: string) => Promise<ZkClient>
}

export interface CommandResult {
  /** The text to print, without its final newline. If it is undefined, nothing is printed. */
  readonly text?: string | undefined
  /** Printed instead of `text`, if the whole text might not fit into memory. */
  readonly lines?: Iterable<string>
  /**
   * The raw bytes of the znode data that `text` shows, for output to a file or another program. If
   * `isExact` is true, the user has asked for these bytes with nothing added.
   */
  readonly value?: { readonly bytes: Uint8Array; readonly isExact: boolean } | undefined
  /** The value that `--json` prints. */
  readonly json?: unknown
  /** True if the command has printed its result itself, piece by piece. */
  readonly isPrinted?: boolean
  readonly exitCode?: number
}

export interface Command {
  /** The arguments in the usage line, as zkCli.sh prints them. */
  readonly usage: string
  /** The description in `help`. */
  readonly does: string
  readonly options?: CommandOptions
  /** The minimum and maximum number of positional arguments. */
  readonly words: readonly [number, number]
  /** The index of the positional argument that is a znode path. That path may be relative. */
  readonly pathAt?: number
  /** If true, the path defaults to the znode that `cd` has chosen. */
  readonly isHereByDefault?: boolean
  readonly run: (given: CommandArgs, world: CommandContext) => Promise<CommandResult>
}
