/**
 * Lets the container image run any command, as the official ZooKeeper image does: `docker run IMAGE
 * bash`.
 */
import { accessSync, closeSync, constants, openSync, readSync } from 'node:fs'
import { delimiter, join, resolve } from 'node:path'
import { withShellFiles } from '../image/shell-files.ts'
import { environmentAsMap, writeImageFiles } from './member-config.ts'

const NODE_SCRIPT = '#!/usr/bin/env node\n'

/**
 * Replaces this process with the program that the first argument names. The program keeps the
 * process id, so it receives the container's signals. If the argument doesn't name a program, this
 * function just returns.
 */
export function runIfProgram([name = '', ...args]: readonly string[]): void {
  const path = findProgram(name)
  if (path === undefined) return
  // Our own commands start with `#!/usr/bin/env node`, but the base image may lack `env`. So run
  // them directly with Node.js. They don't need zoo.cfg or myid.
  const isOurs = headOfExecutable(path) === NODE_SCRIPT
  if (isOurs) replaceProcess(process.execPath, ['node', path, ...args])
  prepareFiles()
  replaceProcess(path, [name, ...args])
}

/**
 * Returns the path of a script or a binary. Like a shell, it searches PATH unless `name` contains a
 * slash.
 */
export function findProgram(name: string): string | undefined {
  const folders = (process.env['PATH'] ?? '').split(delimiter)
  const paths = name.includes('/') ? [resolve(name)] : folders.map(each => join(each, name))
  // Check the file's first bytes, not just its mode. A zoo.cfg that is mounted from Windows is
  // marked executable too.
  return paths.find(path => ['#!', '\x7fELF'].some(mark => headOfExecutable(path).startsWith(mark)))
}

/**
 * Writes zoo.cfg and myid for a script. Problems are reported but aren't fatal, because the user
 * may be starting a shell to fix those problems.
 */
export function prepareFiles(): void {
  try {
    writeImageFiles(withShellFiles(environmentAsMap(process.env)))
  } catch (error) {
    process.stderr.write(`zoo.cfg and myid are not prepared: ${(error as Error).message}\n`)
  }
}

/** `argv` begins with the name of the program. */
export function replaceProcess(path: string, argv: readonly string[]): never {
  if (process.execve === undefined) throw new Error(`${path} cannot be run on ${process.platform}`)
  // Node.js ignores SIGPIPE, and a program would inherit that. Install a handler instead, because
  // `execve` resets handled signals to their default action.
  process.on('SIGPIPE', () => undefined)
  return process.execve(path, argv, process.env)
}

/** Returns the first bytes of a file, or '' if this user may not execute it. */
function headOfExecutable(path: string): string {
  let file: number | undefined
  try {
    accessSync(path, constants.X_OK)
    file = openSync(path, 'r')
    const head = Buffer.alloc(NODE_SCRIPT.length)
    return head.toString('latin1', 0, readSync(file, head))
  } catch {
    return ''
  } finally {
    if (file !== undefined) closeSync(file)
  }
}
