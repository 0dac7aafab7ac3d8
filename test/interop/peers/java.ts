/** Java 11, which Bitnami's and Confluent's images contain. */
import { join } from 'node:path'
import { cacheRoot, installOnce } from './cache.ts'
import { run } from './command.ts'

const PACKAGE = 'openjdk=11.0.30'

/** The folder with its `java`. Needs micromamba, because Debian has only one version of Java. */
export async function java11Programs(): Promise<string> {
  // A server needs only the system's libraries, and Java finds its own files after the rename.
  const folder = await installOnce(PACKAGE.replace('=', '-'), async staging => {
    const create = ['create', '-y', '-q', '--no-deps', '-p', join(staging, 'env')]
    const env = { MAMBA_ROOT_PREFIX: join(cacheRoot(), 'mamba') }
    await run('micromamba', [...create, '-c', 'conda-forge', PACKAGE], { env })
  })
  return join(folder, 'env', 'lib', 'jvm', 'bin')
}
