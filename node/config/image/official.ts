/** The folders and variables of the official Docker image. */
import { systemPropertiesOf } from '../jvm-flags.ts'
import type { ConfigFindings } from '../problems.ts'
import { confDirOf, type Environment, type ImageLayout } from './layout.ts'

const DATA_DIR = '/data'
const DATA_LOG_DIR = '/datalog'

/**
 * Lists each environment variable with its default value and its zoo.cfg key, in the order of the
 * generated file.
 */
export const OFFICIAL_IMAGE_VARIABLES: readonly (readonly [string, string, string])[] = [
  ['ZOO_DATA_DIR', DATA_DIR, 'dataDir'],
  ['ZOO_DATA_LOG_DIR', DATA_LOG_DIR, 'dataLogDir'],
  ['ZOO_TICK_TIME', '2000', 'tickTime'],
  ['ZOO_INIT_LIMIT', '5', 'initLimit'],
  ['ZOO_SYNC_LIMIT', '2', 'syncLimit'],
  ['ZOO_AUTOPURGE_SNAPRETAINCOUNT', '3', 'autopurge.snapRetainCount'],
  ['ZOO_AUTOPURGE_PURGEINTERVAL', '0', 'autopurge.purgeInterval'],
  ['ZOO_MAX_CLIENT_CNXNS', '60', 'maxClientCnxns'],
  ['ZOO_STANDALONE_ENABLED', 'true', 'standaloneEnabled'],
  ['ZOO_ADMINSERVER_ENABLED', 'true', 'admin.enableServer'],
]

export const SINGLE_SERVER_LINE = 'server.1=localhost:2888:3888'
const CLIENT_PORT = '2181'
/** Matches the lines of zoo.cfg that set a client port, or name a file that may set one. */
const NAMES_CLIENT_PORT = /^(server\.\d+=.*;|(clientPort|secureClientPort|dynamicConfigFile)=)/

/**
 * The environment variables whose values go into a generated zoo.cfg. They are ignored if a zoo.cfg
 * already exists.
 */
const WRITTEN: readonly string[] = [
  ...OFFICIAL_IMAGE_VARIABLES.map(([name]) => name).filter(name => name !== 'ZOO_DATA_DIR'),
  'ZOO_SERVERS',
  'ZOO_4LW_COMMANDS_WHITELIST',
  'ZOO_CFG_EXTRA',
]

/** All variables that are read here or in jvm-flags.ts. */
const READ: ReadonlySet<string> = new Set([
  ...WRITTEN,
  'ZOO_DATA_DIR',
  'ZOO_CONF_DIR',
  'ZOO_LOG_DIR',
  'ZOO_MY_ID',
  'ZOO_SERVER_ID',
  'ZOO_DATADIR_AUTOCREATE_DISABLE',
])

export function officialLayout(environment: Environment, findings: ConfigFindings): ImageLayout {
  const variable = (name: string, otherwise: string): string => environment.get(name) || otherwise
  const confDir = confDirOf(environment)
  const dataDir = variable('ZOO_DATA_DIR', DATA_DIR)
  const dataLogDir = variable('ZOO_DATA_LOG_DIR', DATA_LOG_DIR)
  // Kubernetes sets ZOO_PORT to a URL if there is a Service named zoo.
  const isLink = variable('ZOO_PORT', '').includes('://')
  const port = isLink ? CLIENT_PORT : variable('ZOO_PORT', CLIENT_PORT).trim()
  const text = generate(variable, port)
  const isPortUsed = [';', 'clientPort='].some(before => text.includes(`${before}${port}\n`))
  return {
    dataDir,
    directories: [confDir, dataDir, dataLogDir, variable('ZOO_LOG_DIR', '/logs')],
    zooCfg: { path: `${confDir}/zoo.cfg`, text },
    files: [],
    systemProperties: systemPropertiesOf(environment, findings),
    ids: ['ZOO_MY_ID', 'ZOO_SERVER_ID'].map(name => [name, variable(name, '')]),
    written: isLink ? WRITTEN : [...WRITTEN, 'ZOO_PORT'],
    isRead: name => READ.has(name) || (name === 'ZOO_PORT' && isPortUsed),
    title: 'the official image',
  }
}

function generate(variable: (name: string, otherwise: string) => string, port: string): string {
  const lines = OFFICIAL_IMAGE_VARIABLES.map(
    ([name, otherwise, key]) => `${key}=${variable(name, otherwise)}`,
  )
  lines.push(...serverLines(variable('ZOO_SERVERS', `${SINGLE_SERVER_LINE};${port}`), port))
  const words = variable('ZOO_4LW_COMMANDS_WHITELIST', '')
  if (words !== '') lines.push(`4lw.commands.whitelist=${words}`)
  lines.push(...variable('ZOO_CFG_EXTRA', '').split(/\s+/).filter(Boolean))
  // Add a client port if no line sets one. The image of ZooKeeper 3.4 takes the client port from
  // ZOO_PORT, so `server.N` lines that were written for that image have none.
  if (!lines.some(line => NAMES_CLIENT_PORT.test(line))) lines.push(`clientPort=${port}`)
  return `${lines.join('\n')}\n`
}

/**
 * Parses the `server.N` lines of ZOO_SERVERS, which are separated by spaces. It also accepts the
 * format of Bitnami's image: `host:2888:3888::1`, separated by commas or spaces. Entries in that
 * format get `port` as their client port.
 */
function serverLines(text: string, port: string): string[] {
  if (/\bserver\.\d+\s*=/.test(text)) return text.split(/\s+/).filter(Boolean)
  return text
    .split(/[\s,]+/)
    .filter(Boolean)
    .map((item, i) => {
      const match = /^(.*)::(\d+)$/.exec(item)
      const [address, id] = match === null ? [item, String(i + 1)] : [match[1]!, match[2]!]
      return `server.${id}=${address}${address.includes(';') ? '' : `;${port}`}`
    })
}
