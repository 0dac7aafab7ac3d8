/** Builds the dashboard if it is missing, as in a new clone, because `npm start` serves it. */
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'

if (!existsSync('dist/dashboard/index.html')) {
  const { status } = spawnSync('vite', ['build', 'dashboard', '--logLevel=warn'], {
    stdio: 'inherit',
  })
  process.exitCode = status ?? 1
}
