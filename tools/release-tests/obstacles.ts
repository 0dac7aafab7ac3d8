/** Each function returns the reason why this machine can't run a kind of test, or undefined. */
import { execFileSync, spawnSync } from 'node:child_process'
import { homedir } from 'node:os'
import { join } from 'node:path'

export function findKubernetesObstacle(): string | undefined {
  const { E2E_BIN, ZKCLUSTER_CACHE, XDG_CACHE_HOME = join(homedir(), '.cache') } = process.env
  const programs = E2E_BIN ?? join(ZKCLUSTER_CACHE ?? join(XDG_CACHE_HOME, 'zkcluster'), 'e2e/bin')
  const reason = execFileSync('test/e2e/cluster/obstacle.sh', [programs], { encoding: 'utf8' })
  return reason.trim() || undefined
}

export function findDockerObstacle(): string | undefined {
  const isReady = succeeds('docker', 'info') && succeeds('docker', 'compose', 'version')
  return isReady ? undefined : 'it needs a running Docker engine with Compose'
}

export function findEmulatorObstacle(): string | undefined {
  const isReady = process.arch === 'x64' && process.getuid?.() === 0 && succeeds('apt-get', '-v')
  return isReady ? undefined : 'it needs root on Debian for amd64'
}

export function findMissingProgram(program: string): string | undefined {
  return succeeds('sh', '-c', `command -v ${program}`) ? undefined : `${program} is not installed`
}

function succeeds(program: string, ...args: readonly string[]): boolean {
  return spawnSync(program, args, { stdio: 'ignore', timeout: 60_000 }).status === 0
}
