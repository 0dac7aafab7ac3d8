// The commands of package.json must exist before the first build: npx links them only once, and
// skips those that are missing. This is JavaScript, because it runs on the user's own Node.js.
import { spawn } from 'node:child_process'
import { existsSync } from 'node:fs'
import { isatty } from 'node:tty'
import { fileURLToPath } from 'node:url'

const FORWARDED = ['SIGTERM', 'SIGHUP', 'SIGQUIT', 'SIGUSR1', 'SIGUSR2']

const urlOf = path => new URL(`../${path}`, import.meta.url)

/** Runs the built program. In a clone without a build, runs its source on the project's Node.js. */
export async function launch(built, source) {
  if (existsSync(urlOf(built))) {
    await import(urlOf(built).href)
    return
  }
  const node = urlOf(`node_modules/node/bin/node${process.platform === 'win32' ? '.exe' : ''}`)
  if (!existsSync(node)) {
    process.stderr.write('The dependencies are not installed yet. Run `npm ci`, and try again.\n')
    process.exit(1)
  }
  const words = [fileURLToPath(urlOf(source)), ...process.argv.slice(2)]
  runInstead(fileURLToPath(node), words)
}

/** Runs a program so that it gets the signals for this process, which ends in the same way. */
function runInstead(program, words) {
  // `execve` needs Node.js 22.15, and doesn't exist on Windows.
  if (process.execve !== undefined && process.platform !== 'win32') {
    process.execve(program, [program, ...words], process.env)
  }
  const child = spawn(program, words, { stdio: 'inherit' })
  for (const signal of FORWARDED) process.on(signal, () => child.kill(signal))
  // A terminal sends Ctrl-C to the program too, which must not get it twice.
  process.on('SIGINT', () => [0, 1, 2].some(isatty) || child.kill('SIGINT'))
  child.on('exit', (code, signal) => {
    if (signal === null) process.exit(code)
    process.removeAllListeners(signal)
    process.exitCode = 1
    process.kill(process.pid, signal)
  })
}
