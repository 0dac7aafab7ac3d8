/** The names and descriptions of all commands. */
import type { Command } from '../command.ts'
import { COMMANDS } from '../commands.ts'
import { type CommandForm, commandListText, commandOverviewText } from '../help.ts'
import { POINT_IN_TIME_TOOLS } from './backups/backup-tools.ts'
import { START_OPTIONS } from './settings.ts'
import { TOOLS } from './tools.ts'

export const PROGRAM_USAGE: CommandForm = {
  name: 'zk',
  usage:
    '[-server host:port,host:port/chroot] [-timeout ms] [-r] [-waitforconnection] [-client-configuration file] [--json] [command arguments]',
  does:
    'runs a command, or starts a shell if you give none; `help command` explains the options ' +
    'of a command',
  options: START_OPTIONS,
}

export type LocalCommandName =
  | 'cd'
  | 'pwd'
  | 'close'
  | 'completion'
  | 'connect'
  | 'help'
  | 'printwatches'
  | 'version'

/** The commands that the session handles itself, such as `cd` and `close`. */
export const LOCAL_COMMANDS: Readonly<Record<LocalCommandName, Omit<Command, 'run'>>> = {
  cd: {
    usage: '[path]',
    does:
      'changes the current znode, which relative paths start from; `cd -` returns to the ' +
      'previous one',
    words: [0, 1],
  },
  pwd: { usage: '', does: 'prints the path of the current znode', words: [0, 0] },
  close: { usage: '', does: 'closes the session', words: [0, 0] },
  completion: {
    usage: 'bash|zsh',
    does: 'prints a tab completion script for bash or zsh',
    words: [1, 1],
  },
  connect: { usage: 'host:port', does: 'closes the session and opens a new one', words: [0, 1] },
  help: {
    usage: '[command]',
    does: 'lists the commands, or explains the options of one',
    words: [0, 1],
  },
  printwatches: {
    usage: 'on|off',
    does: 'turns the printing of watch events on or off',
    words: [0, 1],
  },
  version: { usage: '', does: 'prints the version', words: [0, 0] },
}

/** All commands. `history`, `redo` and `quit` are run by the shell itself. */
const KNOWN: Readonly<Record<string, Omit<Command, 'run'>>> = {
  ...COMMANDS,
  ...LOCAL_COMMANDS,
  ...TOOLS,
  history: { usage: '', does: 'lists the most recent commands', words: [0, 0] },
  redo: { usage: 'cmdno', does: 'runs a command from the history again', words: [1, 1] },
  quit: { usage: '', does: 'exits the shell', words: [0, 0] },
}

export const COMMAND_NAMES: readonly string[] = Object.keys(KNOWN).sort()

/** All forms of all commands, sorted by name. */
export const COMMAND_FORMS: readonly CommandForm[] = COMMAND_NAMES.flatMap(formsOfCommand)

export function formsOfCommand(name: string): readonly CommandForm[] {
  return [KNOWN, POINT_IN_TIME_TOOLS].flatMap(table =>
    Object.hasOwn(table, name) ? [{ ...table[name]!, name }] : [],
  )
}

/** Every command is in one group. */
export const COMMAND_GROUPS: Readonly<Record<string, readonly string[]>> = Object.fromEntries(
  Object.entries({
    'Read znodes': 'ls get stat tree find du getAllChildrenNumber getEphemerals sync',
    'Change znodes': 'create set delete rm deleteall',
    'Copy subtrees': 'cp mv export import',
    'Watch znodes': 'addWatch removewatches printwatches',
    'Permissions and quotas': 'getAcl setAcl addauth whoami listquota setquota delquota',
    'Find out what is wrong': 'status doctor top expiries report health',
    'Operate the ensemble': 'ok-to-stop hand-over rebalance config reconfig migrate recover',
    'Backups and history': 'archive backups restore undo blame log snapshot',
    'The shell': 'cd pwd connect close history redo completion version help quit',
  }).map(([title, names]) => [title, names.split(' ')]),
)

/** `zkCli.sh` lists its commands in alphabetical order, as Apache's does. */
export function commandsText(isClassic: boolean): string {
  return isClassic
    ? commandListText(COMMAND_FORMS)
    : commandOverviewText(COMMAND_GROUPS, formsOfCommand)
}
