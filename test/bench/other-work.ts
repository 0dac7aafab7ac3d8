import { spawn } from 'node:child_process'

/**
 * Starts a shell command that competes with the servers. Returns the function that ends it, which
 * throws if the command has ended by itself: the machine was not busy all the time.
 */
export function startOtherWork(command: string): () => void {
  // With job control it gets a process group of its own. A session of its own would also give it
  // a share of the CPU of its own (autogroup).
  const script = `set -m; (${command}) >&2 & work=$!; trap 'kill -- -$work' TERM; wait $work`
  const shell = spawn('bash', ['-c', script], { stdio: ['ignore', 'ignore', 'inherit'] })
  process.once('exit', () => shell.kill())
  return () => {
    if (shell.exitCode !== null) throw new Error(`\`${command}\` ended before the last load`)
    shell.kill()
  }
}
