#!/usr/bin/env node
/**
 * Implements the container image's `zkServer.sh`, with the commands `start-foreground` and
 * `status`.
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { confDirOf } from '../../node/config/image/layout.ts'
import { pathInPackage } from '../../node/io/package-root.ts'
import { environmentAsMap } from '../../node/io/process/member-config.ts'
import { replaceProcess } from '../../node/io/process/run-program.ts'
import { CommandError } from '../errors.ts'
import { serverStatus } from './members/server-status.ts'
import { runProgram } from './program.ts'

const USAGE = 'zkServer.sh [--config folder] start-foreground|status [zoo.cfg]'

await runProgram(async terminal => {
  const words = process.argv.slice(2)
  const [, folder] = words[0] === '--config' ? words.splice(0, 2) : []
  const [command, name] = words
  const zooCfg = configOf(folder, name)
  if (command === 'status') return await serverStatus([command, ...zooCfg], terminal)
  if (command !== 'start-foreground') {
    throw new CommandError(USAGE, 'the member runs in the foreground and stops on SIGTERM')
  }
  const main = fileURLToPath(pathInPackage('dist/node/main.js'))
  return replaceProcess(process.execPath, ['node', main, ...zooCfg])
})

/**
 * The arguments that name the configuration file. As in Apache's script, a name without a folder is
 * looked for in the configuration folder.
 */
function configOf(folder: string | undefined, name: string | undefined): readonly string[] {
  if (name === undefined) return folder === undefined ? [] : [join(folder, 'zoo.cfg')]
  const inFolder = join(folder ?? confDirOf(environmentAsMap(process.env)), name)
  return [name.includes('/') || !existsSync(inFolder) ? name : inFolder]
}
