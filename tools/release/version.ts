/**
 * package.json has the version. `npm version` runs this file, which copies the version into the
 * charts, the manifests, the Dockerfile and the examples of the manual.
 */
import { globSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from './programs.ts'

const SHIPPED = ['Dockerfile', 'compose.yaml', 'charts/*/Chart.yaml', 'manifests/**/*.yaml']
const PAGES = ['README.md', 'docs/**/*.md']
/**
 * The files that name the version. A release is refused if one of them names a different version.
 */
const FILES = [...SHIPPED, ...PAGES]

/**
 * Patterns for the text in front of a version that must be the current one. Prose about an earlier
 * release, such as "before 0.3.0", must not match any of these.
 */
const BEFORE_VERSION = [
  '^ARG VERSION=',
  '^(?:version|appVersion): ',
  'app\\.kubernetes\\.io/version: "?',
  '\\b(?:zkcluster|zk-operator|zk-cluster)-',
  '\\bzkcluster-(?:node|operator|kerberos|minimal|as-bitnami|as-official)[:-]',
  '--version ',
  // The last column of `zk status`.
  '  zkcluster ',
  // Chart values for an image.
  'repository: zkcluster-[\\w-]+, tag: ',
]
const VERSION = new RegExp(
  `(?<=${BEFORE_VERSION.join('|')})\\d+\\.\\d+\\.\\d+(?:-(?:alpha|beta|rc)\\.\\d+)?`,
  'gm',
)

/** The versions of zkcluster that a text names. */
export function versionsIn(text: string): readonly string[] {
  return text.match(VERSION) ?? []
}

const read = (file: string): string => readFileSync(join(ROOT, file), 'utf8')

export function packageVersion(): string {
  return (JSON.parse(read('package.json')) as { version: string }).version
}

/** Returns the shipped files and manual pages that name a different version than package.json. */
export function filesOfOtherVersions(): readonly string[] {
  const version = packageVersion()
  const files = globSync(FILES, { cwd: ROOT })
  return files.filter(file => versionsIn(read(file)).some(found => found !== version))
}

function copyVersion(): void {
  const version = packageVersion()
  for (const file of globSync(FILES, { cwd: ROOT })) {
    writeFileSync(join(ROOT, file), read(file).replace(VERSION, version))
  }
}

if (import.meta.main) copyVersion()
