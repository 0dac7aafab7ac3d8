// The commands of package.json must exist before the first build: npx links them only once, and
// skips those that are missing. This is JavaScript, because it runs on the user's own Node.js.
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { fileURLToPath } from 'node:url'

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
  // The terminal sends Ctrl-C to the program too, which decides whether to end.
  process.on('SIGINT', () => {})
  const words = [fileURLToPath(urlOf(source)), ...process.argv.slice(2)]
  process.exit(spawnSync(fileURLToPath(node), words, { stdio: 'inherit' }).status ?? 1)
}
