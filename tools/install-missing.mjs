// Runs `npm ci` if node_modules lacks a package of package.json or has another version of it.
// This is JavaScript, because it runs before Node.js 26 and the TypeScript tools are installed.
import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'

const manifestOf = folder => {
  const path = `${folder}/package.json`
  return existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : {}
}

const isComplete = Object.entries(manifestOf('.').devDependencies).every(
  ([name, version]) => manifestOf(`node_modules/${name}`).version === version,
)
if (!isComplete) {
  process.stderr.write('Installing the dependencies and Node.js 26 into node_modules (npm ci).\n')
  // The log level hides EBADENGINE warnings: they are about a Node.js that is not used afterwards.
  const install = 'npm ci --include=dev --prefer-offline --no-audit --no-fund --loglevel=error'
  process.exitCode = spawnSync(install, { shell: true, stdio: ['ignore', 2, 2] }).status ?? 1
}

// Node.js 26 needs a library that minimal Linux systems lack. Install scripts fail for it too.
const hasFailed = process.exitCode || spawnSync('node_modules/node/bin/node', ['-v']).status === 127
const libraries = hasFailed ? spawnSync('/sbin/ldconfig', ['-p']) : undefined
if (libraries?.status === 0 && !libraries.stdout.includes('libatomic.so.1')) {
  process.stderr.write(
    'Node.js 26 needs the library libatomic. Run `sudo apt install libatomic1` or ' +
      '`sudo dnf install libatomic`, and try again.\n',
  )
  process.exitCode = 1
}
