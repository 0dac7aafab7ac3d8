/** The older versions of Node.js that the npm package supports. */
import { join } from 'node:path'
import { installOnce } from './cache.ts'
import { run } from './command.ts'

/** The first release of each line that docs/reference/versions.md promises for servers. */
export const OLDER_NODES: readonly string[] = ['20.16.0', '22.3.0']

/** The path of the program; installs on first use. */
export async function olderNode(version: string): Promise<string> {
  const platform = `${process.platform}-${process.arch}`
  const name = platform === 'darwin-arm64' ? `node-bin-${platform}` : `node-${platform}`
  const folder = await installOnce(`${name}-${version}`, async staging => {
    await run('npm', ['pack', '--silent', `${name}@${version}`], { cwd: staging })
    await run('tar', ['-xzf', `${name}-${version}.tgz`, 'package/bin/node'], { cwd: staging })
  })
  return join(folder, 'package', 'bin', 'node')
}
