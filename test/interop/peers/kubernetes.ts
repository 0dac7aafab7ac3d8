/** The API server of the oldest Kubernetes that the charts allow, with etcd and kubectl. */
import { join } from 'node:path'
import { cacheRoot, installOnce } from './cache.ts'
import { run } from './command.ts'

const VERSION = '1.29.4'

/** The folder with these programs. Needs micromamba. */
export async function oldestKubernetes(): Promise<string> {
  const packages = [`kubernetes-server=${VERSION}`, `kubernetes-client=${VERSION}`, 'etcd=3']
  const folder = await installOnce(`kubernetes-${VERSION}`, async staging => {
    const create = ['create', '-y', '-q', '--no-deps', '-p', join(staging, 'env')]
    const env = { MAMBA_ROOT_PREFIX: join(cacheRoot(), 'mamba') }
    await run('micromamba', [...create, '-c', 'conda-forge', ...packages], { env })
  })
  return join(folder, 'env', 'bin')
}
