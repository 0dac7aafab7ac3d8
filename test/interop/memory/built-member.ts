import { join } from 'node:path'
import { run } from '../peers/command.ts'

/** The promise is for the build that users get. From its sources a member needs 15 MiB more. */
export async function builtMember(): Promise<string> {
  const root = join(import.meta.dirname, '..', '..', '..')
  await run('npm', ['--prefix', root, 'run', '-s', 'build'])
  return join(root, 'dist', 'node', 'main.js')
}
