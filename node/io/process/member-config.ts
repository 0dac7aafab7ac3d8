/**
 * Loads a member's configuration from a file, from arguments or from the container's environment
 * variables. It can also use the defaults for local development.
 */
import { readFileSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, resolve, sep } from 'node:path'
import { nameSystemError } from '../../../lib/base/io/system-errors.ts'
import { parseLogLevel } from '../../../lib/base/line-log.ts'
import type { LogLevel } from '../../../lib/base/ports.ts'
import type { Config } from '../../config/config.ts'
import { EXPECTED_ENCODING } from '../../config/encoding.ts'
import type { ReadFile } from '../../config/ensemble.ts'
import {
  checkContainerStart,
  configFromEnvironment,
  type EnvironmentSetup,
} from '../../config/env.ts'
import { BitnamiVariables } from '../../config/image/bitnami-variables.ts'
import type { ListFolder } from '../../config/image/known-places.ts'
import { type Environment, imitatedImage, withStandInDefaults } from '../../config/image/layout.ts'
import { systemPropertiesOf } from '../../config/jvm-flags.ts'
import { checkMemberPorts } from '../../config/member-ports.ts'
import { NEW_ENSEMBLE_LINES } from '../../config/new-ensemble.ts'
import { ConfigError, ConfigFindings } from '../../config/problems.ts'
import { CONFIG_TEXT_MAX } from '../../config/properties.ts'
import { type ConfigInput, parseStartArguments, parseZooCfg } from '../../config/zoo-cfg.ts'
import { FILE_MODE, tighten } from '../disk/file-modes.ts'
import { makeDirs } from '../disk/make-dirs.ts'
import { decodeText } from '../disk/text-file.ts'
import { writeWholeFile } from '../disk/whole-file.ts'
import { listFolder } from '../image/list-folder.ts'
import { shellFilesIn, withShellFiles } from '../image/shell-files.ts'
import { EXIT_DATA_DIR, EXIT_INVALID } from './exit-codes.ts'
import { adaptConfigToOlderNode } from './older-node.ts'
import type { PreparedPod } from './pod.ts'
import { userHome, userName } from './system-info.ts'

export interface MemberSettings {
  readonly config: Config
  /**
   * True if the member was started with `npm start`. If a port is taken, such a member uses the
   * next free port and prints its number.
   */
  readonly isLaptop: boolean
  /** The log level, if it differs from ZK_LOG_LEVEL. */
  readonly logLevel?: LogLevel | undefined
  /** Set if the member was started with `--pod`. */
  readonly pod?: PreparedPod | undefined
  /**
   * Reads the configuration again from other contents of its files, with the same arguments and
   * variables. Throws like `readMemberConfig`.
   */
  readonly reread: (source: FileSource) => Config
  /** The files from which `config` was read, unless it came from the container's variables. */
  readonly filesAtStart: ReadonlyMap<string, FileContent>
}

/** The bytes of a file, the error of reading it, or its size if it is too large to read. */
export type FileContent = Uint8Array | NodeJS.ErrnoException | number
type FileSource = (path: string) => FileContent

const OWNER_ADVICE = `the directories must belong to user ${process.getuid?.()}`
const DIRECTORIES_ADVICE =
  `${OWNER_ADVICE}; ZOO_CONF_DIR, ZOO_DATA_DIR, ` +
  'ZOO_DATA_LOG_DIR and ZOO_LOG_DIR name others, or start with the path of a zoo.cfg'

export function environmentAsMap(env: NodeJS.ProcessEnv): ReadonlyMap<string, string> {
  return new Map(Object.entries(env).map(([name, value]) => [name, value ?? '']))
}

/**
 * Loads the configuration. If the configuration is invalid, prints every problem and ends the
 * process with exit code 2.
 */
export function loadMemberConfig(
  args: readonly string[],
  environment: ReadonlyMap<string, string>,
): MemberSettings {
  try {
    const withFlags = withShellFilesFor(args, environment)
    const filesAtStart = new Map<string, FileContent>()
    const readAndKeep = (path: string): FileContent => {
      const content = readFromDisk(path)
      filesAtStart.set(path, content)
      return content
    }
    let config =
      args.length === 0
        ? writeImageFiles(withFlags, listFolder)
        : readConfig(args, withFlags, readAndKeep)
    if (imitatedImage(environment) === undefined) {
      // Warn that the shell scripts next to zoo.cfg are ignored, unless the tarball's zkServer.sh
      // has already run them.
      const unread = environment.has('ZK_SHELL_FILES_RUN')
        ? []
        : shellFilesBeside(config.configPath)
      config = { ...config, warnings: [...config.warnings, ...unread] }
    } else if (args.length > 0) config = checked(config, environment)
    const toStartWith = (read: Config): Config =>
      adaptConfigToOlderNode(checkMemberPorts(read, environment))
    return {
      config: toStartWith(config),
      isLaptop: args[0] === '--laptop',
      logLevel: bitnamiLogLevel(environment),
      reread: source => {
        const next = readConfig(args, withFlags, source)
        if (args.length === 0) return toStartWith(checked(next, withFlags))
        const isStandIn = imitatedImage(environment) !== undefined
        return toStartWith(isStandIn ? checked(next, environment) : next)
      },
      filesAtStart,
    }
  } catch (error) {
    if (error instanceof ConfigError) {
      process.stderr.write(`${error.message}\n`)
      process.exit(EXIT_INVALID)
    }
    if (!(error instanceof Error) || !('syscall' in error)) throw error
    const remedy = imitatedImage(environment) === 'bitnami' ? OWNER_ADVICE : DIRECTORIES_ADVICE
    const advice = args.length === 0 ? `; ${remedy}` : ''
    process.stderr.write(`${error.message}${advice}\n`)
    process.exit(EXIT_DATA_DIR)
  }
}

/**
 * Reads the configuration without writing any file. Throws ConfigError, or the system's error for
 * an unreadable file.
 */
export function readMemberConfig(
  args: readonly string[],
  environment: ReadonlyMap<string, string>,
): Config {
  return readConfig(args, withShellFilesFor(args, environment))
}

function withShellFilesFor(
  [path, ...more]: readonly string[],
  environment: Environment,
): Environment {
  return more.length > 0 ? environment : withShellFiles(environment, path && dirname(resolve(path)))
}

function checked(config: Config, environment: Environment): Config {
  return checkContainerStart(config, environment, readConfigFile, listFolder)
}

function bitnamiLogLevel(environment: Environment): LogLevel | undefined {
  if (imitatedImage(environment) !== 'bitnami' || environment.get('ZK_LOG_LEVEL')) return undefined
  const findings = new ConfigFindings()
  const variables = new BitnamiVariables(environment, readConfigFile, findings)
  const level = parseLogLevel(variables.text('ZOO_LOG_LEVEL'))
  // Helm charts set the log level to ERROR by default. We use `warn` instead, because ERROR would
  // hide the warnings in which a member asks the administrator for a decision.
  return level === 'error' ? 'warn' : level
}

function readConfig(
  args: readonly string[],
  environment: Environment,
  source?: FileSource,
): Config {
  if (args.length === 0) return fromEnvironment(environment, source).config
  const findings = new ConfigFindings()
  const systemProperties = new Map([
    ...javaProperties(),
    ...withStandInDefaults(environment, systemPropertiesOf(environment, findings)),
  ])
  findings.throwIfAny()
  const readFile = reader(source)
  const config = configOf(args, { systemProperties, readFile })
  return { ...config, warnings: [...findings.listed, ...config.warnings] }
}

function configOf(
  args: readonly string[],
  input: Pick<ConfigInput, 'systemProperties' | 'readFile'>,
): Config {
  const [first = ''] = args
  if (first === '--laptop') {
    return parseZooCfg({ ...input, text: laptopText(args[1] ?? 'data'), path: undefined })
  }
  if (args.length > 1) return parseStartArguments(args, input)
  const path = resolve(first)
  const text = input.readFile(path)
  if (text === undefined)
    throw new ConfigError([`${path}: no such file; expected a readable zoo.cfg`])
  if (text.includes('\0'))
    throw new ConfigError([
      `${path}: is not a text file; expected a zoo.cfg in ${EXPECTED_ENCODING}`,
    ])
  return parseZooCfg({ ...input, text, path })
}

function shellFilesBeside(configPath: string | undefined): string[] {
  if (configPath === undefined) return []
  return shellFilesIn(dirname(configPath)).map(
    path => `${path} is not run; -D flags that it sets belong in SERVER_JVMFLAGS`,
  )
}

function laptopText(dataDir: string): string {
  return [
    'tickTime=2000',
    `dataDir=${resolve(dataDir).replaceAll('\\', '\\\\')}`,
    'clientPort=2181',
    'admin.serverAddress=127.0.0.1',
    'admin.serverPort=8080',
    'dashboard.enabled=true',
    'dashboard.writable=true',
    '4lw.commands.whitelist=*',
    'autopurge.purgeInterval=1',
    'metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider',
    'metricsProvider.httpHost=127.0.0.1',
    'metricsProvider.httpPort=7000',
    ...NEW_ENSEMBLE_LINES,
    '',
  ].join('\n')
}

function fromEnvironment(
  environment: Environment,
  source?: FileSource,
  list?: ListFolder,
): EnvironmentSetup {
  const findings = new ConfigFindings()
  const readFile = reader(source)
  const input = { environment, javaProperties: javaProperties(), readFile, list }
  const { config, ...setup } = configFromEnvironment(input)
  return { ...setup, config: { ...config, warnings: [...findings.listed, ...config.warnings] } }
}

/** Java system properties that configuration files may refer to. */
function javaProperties(): ReadonlyMap<string, string> {
  return new Map([
    ['user.home', userHome()],
    ['user.name', userName()],
    ['user.dir', process.cwd()],
    ['java.io.tmpdir', tmpdir()],
    ['file.separator', sep],
  ])
}

/**
 * Builds the configuration from the container's environment variables. It also writes any missing
 * files, as the image's entry point does. With `list`, an empty volume starts a new ensemble.
 */
export function writeImageFiles(environment: Environment, list?: ListFolder): Config {
  const { directories, files, ...setup } = fromEnvironment(environment, undefined, list)
  const config = checked(setup.config, environment)
  // Refuse before zoo.cfg exists, because that file would then override the corrected variables.
  checkMemberPorts(config, environment)
  for (const directory of directories) makeDirs(directory)
  for (const file of files) {
    try {
      makeDirs(dirname(file.path))
      const mode = file.path === config.configPath ? FILE_MODE : undefined
      writeWholeFile(file.path, file.text, file.isSecret === true ? 0o600 : mode)
    } catch (error) {
      // The container's file system may be read-only, or its user may not be allowed to write to
      // /conf. Ignore those errors if the file is zoo.cfg. The member doesn't need zoo.cfg on disk,
      // because it can generate the content again at each start.
      const { code } = error as NodeJS.ErrnoException
      if ((code !== 'EROFS' && code !== 'EACCES') || file.path !== config.configPath) throw error
    }
  }
  if (setup.isGenerated && config.configPath !== undefined) tighten(config.configPath)
  return config
}

/** The size limit of a configuration file, allowing four bytes for each character. */
export const FILE_BYTES_MAX: number = 4 * CONFIG_TEXT_MAX

/** Returns undefined if the file does not exist. Throws if it is unreadable or too large. */
export const readConfigFile: ReadFile = reader()

function reader(source: FileSource = readFromDisk): ReadFile {
  return path => {
    const bytes = bytesOf(path, source(path))
    return bytes && decodeText(bytes)
  }
}

function readFromDisk(path: string): FileContent {
  try {
    const { size } = statSync(path)
    return size > FILE_BYTES_MAX ? size : readFileSync(path)
  } catch (error) {
    return error as NodeJS.ErrnoException
  }
}

/** The content of a file, or undefined if it does not exist. */
function bytesOf(path: string, content: FileContent): Uint8Array | undefined {
  if (ArrayBuffer.isView(content)) return content
  if (typeof content === 'number') {
    throw new ConfigError([`${path}: has ${content} bytes; expected at most ${FILE_BYTES_MAX}`])
  }
  const { code } = content
  if (code === 'ENOENT' || code === 'ENOTDIR') return undefined
  // If a file to be mounted does not exist, Docker creates a directory with its name.
  if (code === 'EISDIR') throw new ConfigError([`${path}: is a directory; expected a file`])
  if (code === 'EACCES') {
    content.message = `The user ${userName()} may not read ${path} (EACCES). Check the owner and the permissions of this file and of its folders`
  }
  // Name a copy, because the self-check compares the code of `content` with that of a later read.
  throw nameSystemError(Object.assign(new Error(content.message), content))
}
