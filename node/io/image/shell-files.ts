/**
 * Apache's start scripts run zookeeper-env.sh and java.env from the folder of zoo.cfg. These files
 * often set passwords, SASL and limits.
 */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { confDirOf, type Environment, imitatedImage } from '../../config/image/layout.ts'
import { ConfigError } from '../../config/problems.ts'

const LIMIT_MS = 10_000
const FLAGS: readonly string[] = ['JVMFLAGS', 'SERVER_JVMFLAGS', 'CLIENT_JVMFLAGS']

/**
 * The bash script that runs zookeeper-env.sh and java.env. It checks each file's syntax first.
 * After a syntax error, bash would otherwise skip the rest of that file and carry on.
 */
const SCRIPT = `for file; do bash -n "$file" || exit; . "$file" >&2; done
printf '%s\\0' ${FLAGS.map(name => `"\${${name}-}"`).join(' ')}`

/** In the order in which Apache's zkEnv.sh runs them. */
export const SHELL_FILE_NAMES: readonly string[] = ['zookeeper-env.sh', 'java.env']

/** Returns the files that exist. */
export function shellFilesIn(folder: string): readonly string[] {
  return SHELL_FILE_NAMES.map(name => join(folder, name)).filter(path => existsSync(path))
}

/**
 * Runs zookeeper-env.sh and java.env, and returns the environment with the Java flags that they
 * set. This happens only in the zkcluster images that are drop-in replacements for Bitnami's or the
 * official image. Elsewhere there may be no shell. Throws ConfigError.
 */
export function withShellFiles(
  environment: Environment,
  folder: string = confDirOf(environment),
): Environment {
  const files = imitatedImage(environment) === undefined ? [] : shellFilesIn(folder)
  if (files.length === 0) return environment
  for (const file of files) checkEncoding(file)
  const { spawnSync } = process.getBuiltinModule('node:child_process')
  const { status, stdout } = spawnSync('bash', ['-c', SCRIPT, 'bash', ...files], {
    env: { ...Object.fromEntries(environment), ZOOCFGDIR: folder },
    // Discard the shell's error messages, because they quote lines that may contain passwords.
    stdio: ['ignore', 'pipe', 'ignore'],
    encoding: 'utf8',
    timeout: LIMIT_MS,
  })
  const values = status === 0 ? stdout.split('\0') : []
  if (values.length <= FLAGS.length) {
    throw new ConfigError([
      `${files.join(', ')}: expected readable files that bash runs to their end`,
    ])
  }
  return new Map([...environment, ...FLAGS.map((name, i) => [name, values[i] ?? ''] as const)])
}

/**
 * Refuses a file with a byte order mark, because bash would skip the assignment that follows it.
 */
function checkEncoding(file: string): void {
  const text = readFileSync(file, 'utf8')
  if (!text.startsWith('\ufeff') && !text.includes('\0')) return
  throw new ConfigError([`${file}: expected UTF-8 without a byte order mark`])
}
