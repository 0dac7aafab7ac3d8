/**
 * `npm run stage:images`: collects the files for the Dockerfile under build/images/: the built
 * JavaScript that each entry point reaches, and the packages that it imports.
 */
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { createRequire, isBuiltin } from 'node:module'
import { dirname, join, relative, resolve } from 'node:path'
import { buildSync } from 'esbuild'
import { LINE_TABLE_SUFFIX } from '../lib/base/io/source-lines.ts'
import { STAGED_DIGEST, sourceDigest } from './source-digest.ts'
import { stageScript } from './stage-script.ts'
import { stageStandIns } from './stage-stand-ins.ts'

const ROOT: string = resolve(import.meta.dirname, '..')
const OUT: string = join(ROOT, 'build', 'images')

interface Image {
  readonly name: string
  readonly entry: string
  /** Commands on the PATH of the image, by name. */
  readonly commands?: Readonly<Record<string, string>>
  /** Helper programs that the image's other programs start. */
  readonly programs?: readonly string[]
  /** Folders that the build creates and the program reads. */
  readonly folders?: readonly string[]
  /** The allowed packages. Importing another one violates the layering. */
  readonly packages: readonly string[]
  /** Packages that only some commands import, and that are left out of the image. */
  readonly without?: readonly string[]
}

const IMAGES: readonly Image[] = [
  // Node.js runs the TypeScript sources of tests directly.
  { name: 'load', entry: 'test/e2e/harness/load.ts', packages: [] },
  {
    name: 'node',
    entry: 'dist/node/main.js',
    commands: {
      zk: 'dist/cli/zk.js',
      'zkCleanup.sh': 'dist/cli/zk-cleanup.js',
      'zkCli.sh': 'dist/cli/zk-cli.js',
      'zkServer.sh': 'dist/cli/zk-server.js',
      'zkSnapShotToolkit.sh': 'dist/cli/zk-snap-shot-toolkit.js',
      'zkTxnLogToolkit.sh': 'dist/cli/zk-txn-log-toolkit.js',
    },
    programs: ['dist/kerberos/ticket-process.js', 'dist/watchdog/watchdog-thread.js'],
    folders: ['dist/dashboard'],
    packages: [
      '@aws-sdk/client-s3',
      '@azure/identity',
      '@azure/storage-blob',
      '@exodus/bytes',
      '@smithy/core',
      'croner',
      'google-auth-library',
      'jks-js',
      'node-forge',
      'prom-client',
      'ws',
    ],
    // This package is needed only outside Kubernetes. In a pod, `zk` reaches the API server without
    // it.
    without: ['@kubernetes/client-node'],
  },
  {
    name: 'operator',
    entry: 'dist/operator/main.js',
    packages: ['node-forge', 'prom-client', '@kubernetes/client-node'],
  },
]

/** Files of packages that are not needed at run time. */
const UNUSED: RegExp =
  /\.(?:d\.[cm]?ts|[cm]?ts|map|md|markdown|flow)$|\/(?:test|tests|docs|\.github|node-forge\/dist)\//

/** Some packages were published with the files of their authors' editors. */
const EDITOR_FILES: RegExp = /^\.(?:eslintrc|editorconfig|history)/

/** Microsoft's packages contain a build for each platform. */
const OTHER_PLATFORMS: RegExp =
  /\/@(?:azure|typespec)\/[^/]+\/dist\/(?:browser|react-native|workerd)\//

const LICENCE: RegExp = /^(?:licen[cs]e|notice)(?:\.\w+)?$/i

/**
 * Dependencies that are never loaded. They serve logins in a browser, listings in Arrow's format,
 * and versions of Node.js without web streams.
 */
const NEVER_LOADED: readonly string[] = [
  '@azure/msal-browser',
  'open',
  'apache-arrow',
  'web-streams-polyfill',
]

interface Reached {
  readonly files: ReadonlySet<string>
  readonly packages: ReadonlySet<string>
}

/** Follows imports from entry points, including dynamic ones. */
function reach(entries: readonly string[]): Reached {
  const { metafile } = buildSync({
    absWorkingDir: ROOT,
    entryPoints: [...entries],
    bundle: true,
    packages: 'external',
    platform: 'node',
    format: 'esm',
    outdir: OUT,
    write: false,
    metafile: true,
    logLevel: 'error',
  })
  const external = Object.values(metafile.inputs)
    .flatMap(({ imports }) => imports)
    .filter(({ external, path }) => external === true && !/^(node:|<runtime>)/.test(path))
  return {
    files: new Set(Object.keys(metafile.inputs).map(file => join(ROOT, file))),
    packages: new Set(external.map(({ path }) => packageOf(path))),
  }
}

function packageOf(specifier: string): string {
  const parts = specifier.split('/')
  return specifier.startsWith('@') ? parts.slice(0, 2).join('/') : (parts[0] ?? specifier)
}

interface Manifest {
  readonly dependencies?: Readonly<Record<string, string>>
  readonly peerDependenciesMeta?: Readonly<Record<string, { readonly optional?: boolean }>>
  readonly peerDependencies?: Readonly<Record<string, string>>
}

/** The folders of packages and of all their dependencies. */
function closure(names: Iterable<string>): ReadonlySet<string> {
  const folders = new Set<string>()
  const open = [...names].map(name => findPackage(name, ROOT))
  for (let folder = open.pop(); folder !== undefined; folder = open.pop()) {
    if (folders.has(folder)) continue
    folders.add(folder)
    const manifest = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as Manifest
    const needed = { ...manifest.dependencies, ...manifest.peerDependencies }
    for (const name of Object.keys(needed)) {
      if (NEVER_LOADED.includes(name) || isBuiltin(name)) continue
      const isOptional = manifest.peerDependenciesMeta?.[name]?.optional === true
      // Type packages are needed only by the compiler.
      if (!isOptional && !name.startsWith('@types/')) open.push(findPackage(name, folder))
    }
  }
  return folders
}

function findPackage(name: string, from: string): string {
  const searchPaths = createRequire(join(from, 'package.json')).resolve.paths(name) ?? []
  for (const modules of searchPaths) {
    const folder = join(modules, name)
    if (existsSync(join(folder, 'package.json'))) return folder
  }
  throw new Error(`package ${name}, needed by ${from}, is not installed`)
}

function copy(from: string, to: string): void {
  mkdirSync(dirname(to), { recursive: true })
  cpSync(from, to)
}

function stage({ name, entry, packages, ...more }: Image): void {
  const { commands = {}, programs = [], folders = [], without = [] } = more
  const out = join(OUT, name)
  rmSync(out, { recursive: true, force: true })
  const reached = reach([entry, ...Object.values(commands), ...programs])
  const wanted = [...reached.packages].filter(found => !without.includes(found))
  for (const found of wanted) {
    if (!packages.includes(found)) throw new Error(`${entry} imports ${found}: not for this image`)
  }
  const tables = [...reached.files]
    .map(file => file + LINE_TABLE_SUFFIX)
    .filter(file => existsSync(file))
  for (const file of [...reached.files, ...tables]) copy(file, join(out, relative(ROOT, file)))
  for (const [name, file] of Object.entries(commands)) {
    chmodSync(join(out, file), 0o755)
    mkdirSync(join(out, 'bin'), { recursive: true })
    symlinkSync(join('..', file), join(out, 'bin', name))
  }
  for (const folder of closure(wanted)) copyPackage(folder, out)
  for (const folder of folders.filter(each => existsSync(join(ROOT, each)))) {
    cpSync(join(ROOT, folder), join(out, folder), { recursive: true })
  }
  const { version, devDependencies } = JSON.parse(
    readFileSync(join(ROOT, 'package.json'), 'utf8'),
  ) as { version: string; devDependencies: Record<string, string> }
  // List the packages as dependencies. Otherwise a later `npm install koffi` in this folder would
  // remove them.
  const dependencies = Object.fromEntries(wanted.map(each => [each, devDependencies[each]]))
  const manifest = { name: 'zkcluster', version, private: true, type: 'module', dependencies }
  writeFileSync(join(out, 'package.json'), `${JSON.stringify(manifest)}\n`)
  for (const name of ['LICENSE', 'NOTICE']) copy(join(ROOT, name), join(out, name))
  process.stdout.write(`${relative(ROOT, out)}: ${reached.files.size} files\n`)
}

function copyPackage(folder: string, out: string): void {
  // A package without a licence file may have its licence in the README.
  const licence = readdirSync(folder).some(name => LICENCE.test(name)) ? LICENCE : /^readme\.md$/i
  for (const each of readdirSync(folder, { recursive: true, withFileTypes: true })) {
    const path = join(each.parentPath, each.name)
    const inner = relative(folder, path)
    if (!each.isFile() || inner.startsWith('node_modules/')) continue
    if (EDITOR_FILES.test(inner) || OTHER_PLATFORMS.test(path)) continue
    if (UNUSED.test(`/${inner}`) && !licence.test(inner)) continue
    copy(path, join(out, relative(ROOT, path)))
  }
}

/**
 * Writes a lock file with the pinned version of koffi, for `npm ci` in the Dockerfile. koffi can't
 * simply be copied, because its native library differs by processor, and only the one for this
 * machine is installed.
 */
function stageKoffi(): void {
  const { packages } = JSON.parse(readFileSync(join(ROOT, 'package-lock.json'), 'utf8')) as {
    packages: Record<string, { readonly version: string }>
  }
  const manifest = { dependencies: { koffi: packages['node_modules/koffi']?.version } }
  const own = Object.entries(packages)
    .filter(([path]) => /^node_modules\/(koffi$|@koromix\/)/.test(path))
    .map(([path, entry]) => [path, { ...entry, dev: undefined }] as const)
  const lock = { lockfileVersion: 3, packages: { '': manifest, ...Object.fromEntries(own) } }
  mkdirSync(join(OUT, 'kerberos'), { recursive: true })
  writeFileSync(join(OUT, 'kerberos', 'package.json'), JSON.stringify(manifest))
  writeFileSync(join(OUT, 'kerberos', 'package-lock.json'), JSON.stringify(lock))
}

/** Bundles the script that builds the minimal images' base, and their `env` and `tar`. */
function stageMinimal(): void {
  const common = { absWorkingDir: ROOT, bundle: true, platform: 'node', target: 'node24' } as const
  const script = join(OUT, 'minimal-root', 'minimal-root.mjs')
  buildSync({ ...common, entryPoints: ['tools/minimal-root.ts'], format: 'esm', outfile: script })
  for (const name of ['env', 'tar']) {
    const outfile = join(OUT, 'minimal', name)
    const banner = { js: '#!/usr/local/bin/node' }
    buildSync({ ...common, entryPoints: [`cli/io/minimal/${name}.ts`], banner, outfile })
    chmodSync(outfile, 0o755)
  }
}

for (const image of IMAGES) stage(image)
stageMinimal()
stageKoffi()
stageStandIns(OUT)
// Folders of the member in its image. Their mode must not depend on the local umask.
for (const name of ['data', 'datalog', 'conf', 'logs']) {
  const folder = join(OUT, 'folders', name)
  mkdirSync(folder, { recursive: true })
  // A new volume inherits this mode, and must be writable for any user that `--user` names. /conf
  // is more restricted, because it can hold scripts.
  chmodSync(folder, name === 'conf' ? 0o775 : 0o777)
}
for (const name of ['docker-entrypoint.sh', 'docker-healthcheck.sh']) {
  stageScript(join(ROOT, 'tools', name), join(OUT, 'entrypoint', name))
}
writeFileSync(STAGED_DIGEST, sourceDigest())
