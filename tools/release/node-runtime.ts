/**
 * Provides the Node.js that the tarball and the .deb include. It is downloaded with npm, so that a
 * build works behind a registry proxy. A volunteer publishes those npm packages, so
 * node-checksums.json pins the SHA-256 of `bin/node` in each. When this file is run as a program,
 * it compares the pinned checksums with those of the binaries on nodejs.org.
 */
import { createHash } from 'node:crypto'
import { existsSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { Failure, ROOT, run, runMain, say } from './programs.ts'

const PINS_FILE = join(import.meta.dirname, 'node-checksums.json')
const CPUS: readonly string[] = ['x64', 'arm64']

const USAGE = `node tools/release/node-runtime.ts: compares node-checksums.json with the archives of nodejs.org
  --write   writes the checksums of the Node.js in package.json instead`

export interface Pins {
  readonly version: string
  /** The checksums of `bin/node`, by npm's name for the processor. */
  readonly sha256: Readonly<Record<string, string>>
}

/** The version of Node.js in the packages. It is the one that the tests run on. */
export function nodeVersion(): string {
  const text = readFileSync(join(ROOT, 'package.json'), 'utf8')
  return (JSON.parse(text) as { devDependencies: { node: string } }).devDependencies.node
}

/**
 * Returns the pinned checksums. Throws Failure if they are for a different Node.js version than
 * package.json names.
 */
export function pinnedChecksums(): Pins {
  const pins = JSON.parse(readFileSync(PINS_FILE, 'utf8')) as Pins
  if (pins.version === nodeVersion()) return pins
  throw new Failure(
    `The checksums are for Node.js ${pins.version}, but package.json has ${nodeVersion()}. Run \`node tools/release/node-runtime.ts --write\`.`,
  )
}

/** Returns a folder in `cache` with the verified `bin/node`, and its `LICENSE`. */
export function nodeFor(cpu: string, cache: string): string {
  const { version, sha256 } = pinnedChecksums()
  const name = `node-linux-${cpu}`
  const folder = join(cache, `${name}-${version}`)
  if (!existsSync(folder)) {
    run(['npm', 'pack', `${name}@${version}`, '--pack-destination', cache])
    run(['tar', '-xzf', `${folder}.tgz`, '-C', cache, 'package/bin/node', 'package/LICENSE'])
    renameSync(join(cache, 'package'), folder)
  }
  verify(join(folder, 'bin', 'node'), sha256[cpu], 'node-checksums.json')
  return folder
}

/**
 * Returns the checksums of the `node` binaries in the official archives, after verifying the
 * archives against SHASUMS256.txt.
 */
export function officialChecksums(version: string, site: string = 'https://nodejs.org/dist'): Pins {
  const work = mkdtempSync(join(tmpdir(), 'node-runtime-'))
  const download = (name: string): string => {
    const url = `${site}/v${version}/${name}`
    run(['curl', '-fsSL', '--retry', '3', '--output', join(work, name), url])
    return join(work, name)
  }
  try {
    const sums = readFileSync(download('SHASUMS256.txt'), 'utf8').split('\n')
    const entries = CPUS.map(cpu => {
      const name = `node-v${version}-linux-${cpu}`
      const archive = download(`${name}.tar.gz`)
      const listed = sums.find(line => line.endsWith(` ${name}.tar.gz`))?.split(' ')[0]
      verify(archive, listed, 'SHASUMS256.txt')
      run(['tar', '-xzf', archive, '-C', work, `${name}/bin/node`])
      return [cpu, sha256Of(join(work, name, 'bin', 'node'))] as const
    })
    return { version, sha256: Object.fromEntries(entries) }
  } finally {
    rmSync(work, { recursive: true })
  }
}

/** Throws Failure if a pinned program is not the official one. */
export function comparePins(pins: Pins, official: Pins): void {
  for (const cpu of CPUS) {
    if (pins.sha256[cpu] === official.sha256[cpu]) continue
    throw new Failure(
      `The pinned Node.js for ${cpu} is not the official one, whose SHA-256 is ${official.sha256[cpu]}.`,
    )
  }
}

function verify(path: string, expected: string | undefined, source: string): void {
  const found = sha256Of(path)
  if (found === expected) return
  throw new Failure(`${path} has the SHA-256 ${found}, but ${source} has ${expected ?? 'none'}.`)
}

export function sha256Of(path: string): string {
  return createHash('sha256').update(readFileSync(path)).digest('hex')
}

if (import.meta.main) {
  runMain(USAGE, () => {
    const { values } = parseArgs({ options: { write: { type: 'boolean' } } })
    const official = officialChecksums(nodeVersion())
    if (values.write) writeFileSync(PINS_FILE, `${JSON.stringify(official, null, 2)}\n`)
    comparePins(pinnedChecksums(), official)
    say(`The pinned checksums are those of the official Node.js ${official.version}.`)
  })
}
