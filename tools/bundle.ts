/**
 * `npm run build`: writes the JavaScript for production to dist/. All modules of an entry become
 * one file, except those that are loaded on demand. This makes a member start faster: with two
 * hundred separate modules, loading them took 150 ms of the 270 ms of CPU time.
 */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { type BuildOptions, build } from 'esbuild'
import { copyDeclarations } from './declarations.ts'
import { lineTables } from './line-tables.ts'
import { noticesOf } from './notices.ts'
import { buildId } from './source-digest.ts'
import { withConstants } from './with-constants.ts'

const ROOT: string = resolve(dirname(fileURLToPath(import.meta.url)), '..')
const OUT: string = join(ROOT, 'dist')
const BUILD: string = JSON.stringify(buildId())

/**
 * A JavaScript expression that is true if Node.js is older than 24.9, the minimum for production.
 */
const IS_OLD: string = String.raw`/^(1?\d|2[0-3]|24\.[0-8])\./.test(process.versions.node)`

/**
 * The version check. It runs first in every file, because an old Node.js would otherwise fail with
 * an unclear error.
 */
const NEEDS_NODE = `if (${IS_OLD}) {
  console.error('Node.js 24.9 or newer is needed, this is ' + process.version)
  process.exit(2)
}`

/**
 * Build options for the servers of the npm package, which also run on older versions of Node.js,
 * for development and tests.
 */
const FOR_NODE_20: BuildOptions = { target: 'node20', inject: ['tools/node-20-shims.js'] }

/**
 * The version check for the library. It throws instead of exiting, because a library must not end
 * its user's process.
 */
const NEEDS_NODE_20 = `if (process.getBuiltinModule === undefined) {
  throw new Error('A zkcluster server needs Node.js 20.16, 22.3 or newer, this is ' + process.version)
}`

/** Defines `require`, with which bundled CommonJS packages load Node.js's modules. */
const REQUIRE = `import { createRequire } from 'node:module'
const require = createRequire(import.meta.url)`

const COMMON_JS: BuildOptions = {
  format: 'cjs',
  splitting: false,
  outExtension: { '.js': '.cjs' },
  define: { 'import.meta.dirname': '__dirname' },
}

/** Adds the tables with which stacks and profiles name source files (`line-tables.ts`). */
const MAPPED: BuildOptions = { sourcemap: 'external', sourcesContent: false }

interface Bundle extends BuildOptions {
  readonly entries: readonly string[]
  /**
   * The folder in dist/. It must be as many levels deep as the source folder, because the programs
   * find package.json by a relative path.
   */
  readonly folder: string
}

const BUNDLES: readonly Bundle[] = [
  // For the container images, npm packages aren't bundled, so that vulnerability scanners can find
  // them.
  {
    entries: ['node/main.ts'],
    folder: 'node',
    packages: 'external',
    banner: { js: NEEDS_NODE },
    ...MAPPED,
  },
  {
    entries: ['operator/main.ts'],
    folder: 'operator',
    packages: 'external',
    banner: { js: NEEDS_NODE },
  },
  {
    entries: [
      'cli/io/zk.ts',
      'cli/io/zk-cli.ts',
      'cli/io/zk-cleanup.ts',
      'cli/io/zk-server.ts',
      'cli/io/zk-snap-shot-toolkit.ts',
      'cli/io/zk-txn-log-toolkit.ts',
    ],
    folder: 'cli',
    packages: 'external',
    ...MAPPED,
  },
  // The members of all bundles start this thread.
  { entries: ['node/io/watchdog/watchdog-thread.ts'], folder: 'watchdog', target: 'node20' },
  // All other bundles start this program to get Kerberos tickets.
  { entries: ['lib/kerberos/io/ticket-process.ts'], folder: 'kerberos', target: 'node20' },
  // Everything is bundled, so that the npm package has no dependencies. Otherwise users of the
  // client would also have to install the packages that only the server needs.
  { entries: ['client/io/index.ts'], folder: 'client', target: 'node20' },
  // A CommonJS build for Jest, and for versions of Node.js whose `require` cannot load ES modules.
  { entries: ['client/io/index.ts'], folder: 'client', target: 'node20', ...COMMON_JS },
  {
    entries: ['node/io/dev/testing.ts'],
    folder: 'testing',
    banner: { js: `'use strict'\n${NEEDS_NODE_20}` },
    ...FOR_NODE_20,
    ...COMMON_JS,
  },
  {
    entries: ['cli/io/zk.ts', 'cli/io/zk-cli.ts'],
    folder: 'zk',
    target: 'node20',
    // These packages are large, so they aren't bundled. Users of `zk status --cluster`, or of
    // archives on Azure or Google Cloud, install them themselves.
    external: ['@kubernetes/client-node', '@azure/*', 'google-auth-library'],
    banner: { js: REQUIRE },
  },
  { entries: ['node/main.ts'], folder: 'bin', banner: { js: REQUIRE }, ...FOR_NODE_20, ...MAPPED },
]

/** The command of the npm package. Without arguments it does the same as `npm start`. */
const COMMAND = `#!/usr/bin/env node
${NEEDS_NODE_20}
if (process.argv.length === 2) process.argv.push('--laptop')
await import('./main.js')
`

async function bundle({ entries, folder, ...options }: Bundle): Promise<void> {
  const { outputFiles, metafile } = await build({
    absWorkingDir: ROOT,
    entryPoints: [...entries],
    outdir: join(OUT, folder),
    bundle: true,
    splitting: true,
    format: 'esm',
    platform: 'node',
    target: 'es2024',
    logLevel: 'warning',
    ...options,
    define: { ...options.define, ZKCLUSTER_BUILD: BUILD },
    write: false,
    metafile: true,
  })
  for (const { path, text } of outputFiles) {
    // `withConstants` keeps all lines where they are, so the tables stay valid.
    if (!path.endsWith('.map')) write(path, await withConstants(text))
  }
  for (const [path, table] of lineTables(outputFiles)) writeFileSync(path, table)
  const notices = noticesOf(ROOT, Object.keys(metafile.inputs))
  if (notices !== '') write(join(OUT, folder, 'NOTICES.txt'), notices)
}

function write(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true })
  // Make commands executable here. npx runs them in place, and npm sets the executable bit only
  // when it first links them.
  writeFileSync(path, text, { mode: text.startsWith('#!') ? 0o755 : 0o644 })
}

rmSync(OUT, { recursive: true, force: true })
for (const each of BUNDLES) await bundle(each)
write(join(OUT, 'bin', 'zkcluster.js'), COMMAND)
const TYPES = join(ROOT, 'build', 'types')
copyDeclarations(TYPES, 'client/io/index.d.ts', join(OUT, 'client', 'types'))
write(join(OUT, 'client', 'index.d.ts'), "export * from './types/client/io/index.js'\n")
copyDeclarations(TYPES, 'node/io/dev/testing.d.ts', join(OUT, 'testing', 'types'))
