/** Turns the environment variables of a container into files and a Config. */
import type { Config } from './config.ts'
import { myIdPath, type ReadFile } from './ensemble.ts'
import { bitnamiLayout } from './image/bitnami.ts'
import { BitnamiVariables } from './image/bitnami-variables.ts'
import { checkForeignVariables } from './image/foreign-variables.ts'
import { checkIgnoredServers } from './image/ignored-servers.ts'
import { checkKnownPlaces, type ListFolder } from './image/known-places.ts'
import {
  type Environment,
  type ImageLayout,
  imitatedImage,
  type NewFile,
  withStandInDefaults,
} from './image/layout.ts'
import { officialLayout } from './image/official.ts'
import { checkProtections, warnOfAnonymous } from './image/protections.ts'
import { newEnsembleDefaults } from './new-ensemble.ts'
import { ConfigFindings, formatSetting } from './problems.ts'
import { quotableName } from './secret-typos.ts'
import { parseZooCfg } from './zoo-cfg.ts'

interface EnvironmentInput {
  readonly environment: ReadonlyMap<string, string>
  /** System properties that a JVM always has, such as `user.home`. */
  readonly javaProperties: ReadonlyMap<string, string>
  /** Reads an existing file, such as a mounted zoo.cfg or the myid of an earlier start. */
  readonly readFile: ReadFile
  /**
   * Finds out whether the member has data. Leave it out unless the member is about to start,
   * because a script may still copy the data of an existing ensemble to the volume.
   */
  readonly list?: ListFolder | undefined
}

export interface EnvironmentSetup {
  readonly config: Config
  /**
   * Directories that must exist before the start: configuration, data, transaction logs, text
   * logs.
   */
  readonly directories: readonly string[]
  /** Files that are missing and must be written before the start: zoo.cfg, myid. */
  readonly files: readonly NewFile[]
  /** Whether zoo.cfg comes from the variables, and not from the user. */
  readonly isGenerated: boolean
}

const SERVER_ID = '1'

/**
 * Does the work of the image's entry point, but returns the files to create instead of writing
 * them. An existing zoo.cfg or myid is used as it is, and a missing one is generated from the
 * variables. Throws ConfigError with all problems.
 */
export function configFromEnvironment(input: EnvironmentInput): EnvironmentSetup {
  const findings = new ConfigFindings()
  const { environment, readFile } = input
  const layout =
    imitatedImage(environment) === 'bitnami'
      ? bitnamiLayout(environment, readFile, findings)
      : officialLayout(environment, findings)
  const { path, text: generated } = layout.zooCfg
  const files = [...layout.files, layout.zooCfg].filter(file => readFile(file.path) === undefined)
  const text = readFile(path) ?? generated
  // An existing zoo.cfg takes precedence over the variables, so warn that they are ignored. No
  // warning is needed if the file equals the text that we would generate, because then an earlier
  // start has written it from the same variables.
  const isGenerated = text === generated
  if (!isGenerated) warnIgnored(layout, environment, findings)
  warnUnread(layout, environment, findings)
  const id = serverId(layout, readFile, findings)
  if (id !== undefined) files.push(id)
  // A stand-in image keeps the defaults of the image that it replaces.
  const list = imitatedImage(environment) === undefined ? input.list : undefined
  const defaults = newEnsembleDefaults({ text, isGenerated }, readFile, list)
  if (defaults.file !== undefined) files.push(defaults.file)
  const config = parseZooCfg(
    {
      text,
      path,
      systemProperties: new Map([
        ...input.javaProperties,
        ...defaults.properties,
        ...withStandInDefaults(environment, layout.systemProperties),
      ]),
      readFile: wanted => files.find(file => file.path === wanted)?.text ?? readFile(wanted),
    },
    findings,
  )
  return { config, directories: layout.directories, files, isGenerated }
}

/**
 * Runs a container's start-up checks before any file is written. Returns `config` with the warnings
 * of those checks added. Throws ConfigError if a check fails.
 */
export function checkContainerStart(
  config: Config,
  environment: Environment,
  readFile: ReadFile,
  list: ListFolder,
): Config {
  const findings = new ConfigFindings()
  const variables = new BitnamiVariables(environment, readFile, findings)
  checkProtections(config, variables, findings)
  checkIgnoredServers(config, variables, list, findings)
  checkKnownPlaces(config, environment, list, findings)
  checkForeignVariables(config, environment, list, findings)
  findings.throwIfAny()
  warnOfAnonymous(config, variables, findings)
  return { ...config, warnings: [...config.warnings, ...findings.listed] }
}

/**
 * Returns the myid file to write, unless one exists already. It is an error if a variable
 * contradicts the existing file, because two members could end up with the same id.
 */
function serverId(
  { dataDir, ids }: ImageLayout,
  readFile: ReadFile,
  findings: ConfigFindings,
): NewFile | undefined {
  const path = myIdPath(dataDir)
  // Treat an empty myid file as missing, because a power failure right after the first start can
  // leave one behind.
  const existing = readFile(path)?.trim() || undefined
  for (const [name, wanted] of ids) {
    if (wanted === '') continue
    if (existing === undefined) return { path, text: `${wanted}\n` }
    const found = existing.split(/\r?\n/)[0]!.trim()
    if (found !== wanted.trim()) {
      findings.problem(
        `${formatSetting(name, wanted)}: ${path} says ${found}; expected that number`,
      )
    }
  }
  return existing === undefined ? { path, text: `${SERVER_ID}\n` } : undefined
}

function warnIgnored(
  { zooCfg, written }: ImageLayout,
  environment: Environment,
  findings: ConfigFindings,
): void {
  const ignored = written.filter(name => (environment.get(name) ?? '') !== '')
  if (ignored.length > 0) {
    findings.warn(`${zooCfg.path} exists, so these variables are ignored: ${ignored.join(', ')}`)
  }
}

/**
 * Warns about variables that are meant for other images. Ignoring them silently would be dangerous.
 * If an ignored variable holds the server list, every member runs standalone. If it holds the
 * passwords, every member is open to all. There is no warning for the variables that Kubernetes
 * creates for Services called `zoo` or `zookeeper`.
 */
function warnUnread(layout: ImageLayout, environment: Environment, findings: ConfigFindings): void {
  const unread = [...environment]
    .filter(([name]) => /^ZOO(KEEPER)?_/.test(name) && !layout.isRead(name))
    .filter(([name, value]) => !/_(SERVICE|PORT_\d+)_/.test(name) && !value.includes('://'))
    .map(([name]) => quotableName(name))
  if (unread.length === 0) return
  const names = unread.sort().join(', ')
  findings.warn(`without effect: ${names}; the variables are those of ${layout.title}`)
}
