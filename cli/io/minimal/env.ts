/**
 * `env` for the minimal image, which has no coreutils. Scripts name it in their first line, and
 * `kubectl exec` has no other way to set a variable such as ZK_AUTH.
 */
import { accessSync, constants } from 'node:fs'
import { join } from 'node:path'

function fail(message: string, code: number): never {
  process.stderr.write(`env: ${message}\n`)
  process.exit(code)
}

function isProgram(path: string): boolean {
  try {
    accessSync(path, constants.X_OK)
    return true
  } catch {
    return false
  }
}

const args = process.argv.slice(2)
if (args[0]?.startsWith('-') === true) fail('this image has only: env [NAME=value]... command', 125)
const variables = { ...process.env }
while (args[0]?.includes('=') === true) {
  const [name = '', ...value] = args.shift()!.split('=')
  variables[name] = value.join('=')
}
const [command] = args
if (command === undefined) {
  for (const [name, value] of Object.entries(variables)) process.stdout.write(`${name}=${value}\n`)
} else {
  const folders = variables['PATH']?.split(':') ?? []
  const candidates = command.includes('/') ? [command] : folders.map(each => join(each, command))
  const program = candidates.find(isProgram) ?? fail(`${command}: not found in this image`, 127)
  process.execve?.(program, args, variables)
}
