/** Helm: from the PATH, or the one that the end-to-end tests install. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { cacheRoot } from './cache.ts'
import { capture, run } from './command.ts'

const BUILD = join(import.meta.dirname, '..', '..', 'e2e', 'cluster', 'tools.sh')
/** Without micromamba, a build of all of Kubernetes may be ahead of this one. */
const BUILD_MS = 1_800_000

/** Returns the path of a helm binary, and installs it on the first call. */
export async function installHelm(): Promise<string> {
  const found = await capture('which', ['helm'])
  if (found.code === 0) return found.stdout.trim()
  const folder = join(cacheRoot(), 'e2e')
  const env = { E2E_STATE: folder, E2E_BIN: join(folder, 'bin') }
  const helm = join(env.E2E_BIN, 'helm')
  // The script waits for every other installation, even if Helm is there already.
  if (!existsSync(helm)) await run(BUILD, ['helm'], { env, timeoutMs: BUILD_MS })
  return helm
}
