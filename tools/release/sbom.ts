/**
 * The SBOM of a release in the format CycloneDX 1.5, read from the files that are shipped.
 * `npm sbom --omit=dev` can't be used: it lists nothing, because every package is a dev dependency
 * that is bundled or copied into an image.
 */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { packagesIn, type ShippedPackage } from '../notices.ts'

export interface Artifact {
  readonly type: 'application' | 'container' | 'library'
  readonly name: string
  /** The folders whose files the artifact contains. */
  readonly folders: readonly string[]
  /** The base of an image. Its own packages are not listed. */
  readonly base?: string
  /** The version of Node.js, if the artifact brings its own. */
  readonly node?: string
}

interface Component {
  readonly 'bom-ref': string
  readonly type: string
  readonly name: string
  readonly version?: string
  readonly purl?: string
  readonly licenses?: readonly object[]
}

export interface Sbom {
  readonly bomFormat: 'CycloneDX'
  readonly specVersion: '1.5'
  readonly version: 1
  readonly metadata: { readonly component: Component }
  readonly components: readonly Component[]
  readonly dependencies: readonly { readonly ref: string; readonly dependsOn: readonly string[] }[]
}

/** The SBOM's entry for libatomic, which comes with our copy of Node.js (libatomic.ts). */
const LIBATOMIC: Component = {
  'bom-ref': 'libatomic',
  type: 'library',
  name: 'libatomic',
  licenses: [{ expression: 'GPL-3.0-or-later WITH GCC-exception-3.1' }],
}

const PACKAGE_FILE = /(^|\/)node_modules\/(@[^/]+\/)?[^/]+\/package\.json$/

export function sbomOf(version: string, artifacts: readonly Artifact[]): Sbom {
  const licenses = [{ expression: 'Apache-2.0' }]
  const release = {
    'bom-ref': 'release',
    type: 'application',
    name: 'zkcluster',
    version,
    licenses,
  }
  const components = new Map<string, Component>()
  const dependencies = [{ ref: 'release', dependsOn: artifacts.map(({ name }) => name) }]
  for (const { type, name, folders, base, node } of artifacts) {
    const parts = folders.flatMap(shippedIn).map(componentOf)
    if (base !== undefined) parts.push({ 'bom-ref': base, type: 'container', name: base })
    if (node !== undefined) {
      const purl = `pkg:generic/node@${node}`
      parts.push(
        { 'bom-ref': purl, type: 'application', name: 'node', version: node, purl },
        LIBATOMIC,
      )
    }
    components.set(name, { 'bom-ref': name, type, name, version, licenses })
    for (const part of parts) components.set(part['bom-ref'], part)
    dependencies.push({ ref: name, dependsOn: [...new Set(parts.map(part => part['bom-ref']))] })
  }
  return {
    bomFormat: 'CycloneDX',
    specVersion: '1.5',
    version: 1,
    metadata: { component: release },
    components: [...components.values()],
    dependencies,
  }
}

/**
 * Returns the packages that a folder ships: those in node_modules or in a lock file, and those that
 * a bundle's NOTICES.txt names.
 */
function shippedIn(folder: string): readonly ShippedPackage[] {
  return globSync('**/{package.json,package-lock.json,NOTICES.txt}', { cwd: folder })
    .sort()
    .flatMap(file => {
      const text = readFileSync(join(folder, file), 'utf8')
      if (PACKAGE_FILE.test(file)) return [JSON.parse(text) as ShippedPackage]
      if (file === 'package-lock.json') return lockedIn(text)
      return file.endsWith('NOTICES.txt') ? packagesIn(text) : []
    })
}

/** Packages that the build of an image installs. */
function lockedIn(text: string): readonly ShippedPackage[] {
  const { packages } = JSON.parse(text) as {
    packages: Record<string, ShippedPackage & { readonly os?: readonly string[] }>
  }
  return Object.entries(packages)
    .filter(([path, { os = ['linux'] }]) => path !== '' && os.includes('linux'))
    .map(([path, entry]) => ({ ...entry, name: path.replace('node_modules/', '') }))
}

function componentOf({ name, version, license }: ShippedPackage): Component {
  const purl = `pkg:npm/${name.replace('@', '%40')}@${version}`
  const licenses = license === undefined ? [] : [{ expression: license }]
  return { 'bom-ref': purl, type: 'library', name, version, purl, licenses }
}
