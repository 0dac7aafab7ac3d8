/** The types for CLI commands that may be able to run without a ZooKeeper session. */

import type { Command, CommandArgs, CommandResult } from '../command.ts'
import type { WritingJob } from '../request-size.ts'
import type { ConnectionSettings } from './settings.ts'
import type { Terminal } from './terminal.ts'

export interface ToolContext {
  readonly settings: ConnectionSettings
  readonly terminal: Terminal
  /** Aborts when the user stops the command. */
  readonly signal: AbortSignal
  readonly wantsJson: boolean
  /** True if the command was typed in the interactive shell. */
  readonly isShell: boolean
  /** Asks on a terminal, and throws unless the user agrees. Scripts are not asked. */
  readonly confirm: (question: string) => Promise<void>
  /**
   * Like `confirm`, but also throws in a script. Use it where the loss depends on a plan that only
   * the command has worked out, and offer `--yes` to skip it.
   */
  readonly demandConsent: (question: string) => Promise<void>
  /**
   * Returns a `SubtreeJob`, which holds a client and the callbacks for messages and progress. The
   * client normally uses the user's session. If `addresses` is given, the client gets a new session
   * instead, which ends with the command. With `isProbe`, members don't count the refusals of a new
   * session against an application.
   */
  readonly job: (addresses?: string, isProbe?: boolean) => Promise<WritingJob>
}

export interface Tool extends Omit<Command, 'run'> {
  readonly run: (given: CommandArgs, world: ToolContext) => Promise<CommandResult>
}
