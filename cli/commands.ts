/** All commands that need a session. */
import type { Command } from './command.ts'
import { ENSEMBLE_COMMANDS } from './ensemble-commands.ts'
import { QUOTA_COMMANDS } from './quota-commands.ts'
import { SESSION_COMMANDS } from './session-commands.ts'
import { SUBTREE_COMMANDS } from './subtree-commands.ts'
import { COPY_COMMANDS } from './transfer/copy-commands.ts'
import { ZNODE_COMMANDS } from './znode-commands.ts'

export const COMMANDS: Readonly<Record<string, Command>> = {
  ...ZNODE_COMMANDS,
  ...SESSION_COMMANDS,
  ...QUOTA_COMMANDS,
  ...ENSEMBLE_COMMANDS,
  ...SUBTREE_COMMANDS,
  ...COPY_COMMANDS,
}
