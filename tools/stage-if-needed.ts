/**
 * The build step of the Dockerfile. If build/images/ was already staged from the same sources, it
 * does nothing, and then needs neither npm, a shell nor the network.
 */
import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { STAGED_DIGEST, sourceDigest } from './source-digest.ts'

/**
 * The npm commands that stage the files. `--ignore-scripts` keeps npm from downloading a second
 * Node.js.
 */
const STEPS = ['ci --include=dev --ignore-scripts --no-audit', 'run build', 'run stage:images']

const NO_NPM =
  'This image has no npm, and build/images/ is missing or older than the sources. Run ' +
  '`npm run build && npm run stage:images` first, or pass --build-arg BUILDER=<image with npm>.\n'

if (!existsSync(STAGED_DIGEST) || readFileSync(STAGED_DIGEST, 'utf8') !== sourceDigest()) {
  for (const step of STEPS) {
    const { status, error } = spawnSync('npm', step.split(' '), { stdio: 'inherit' })
    if (error !== undefined) process.stderr.write(NO_NPM)
    if (status !== 0) process.exit(status ?? 1)
  }
}
