/**
 * package.json has the version. `npm version` runs this file, which copies the version into the
 * charts, the manifests, the Dockerfile and the commands of the manual.
 */
import { globSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from './programs.ts'

/** A release is refused if one of these has another version. */
const SHIPPED = ['Dockerfile', 'compose.yaml', 'charts/*/Chart.yaml', 'manifests/**/*.yaml']
const PAGES = ['README.md', 'docs/**/*.md']

const BEFORE_VERSION = [
  '^ARG VERSION=',
  '^(?:version|appVersion): ',
  'app\\.kubernetes\\.io/version: "',
  '\\b(?:zkcluster|zk-operator|zk-cluster)-',
  '\\bzkcluster-(?:node|operator|kerberos|as-bitnami|as-official)[:-]',
  '--version ',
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

/** The shipped files that name another version than package.json. */
export function filesOfOtherVersions(): readonly string[] {
  const version = packageVersion()
  const files = globSync(SHIPPED, { cwd: ROOT })
  return files.filter(file => versionsIn(read(file)).some(found => found !== version))
}

function copyVersion(): void {
  const version = packageVersion()
  const [before] = read('Dockerfile').match(VERSION) ?? []
  const rewrite = (patterns: readonly string[], to: (found: string) => string): void => {
    for (const file of globSync(patterns, { cwd: ROOT })) {
      writeFileSync(join(ROOT, file), read(file).replace(VERSION, to))
    }
  }
  rewrite(SHIPPED, () => version)
  // Pages also name earlier versions on purpose.
  rewrite(PAGES, found => (found === before ? version : found))
}

if (import.meta.main) copyVersion()
