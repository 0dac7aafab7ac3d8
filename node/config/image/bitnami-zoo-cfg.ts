/** The zoo.cfg that Bitnami's image writes from its variables. */
import { PROMETHEUS_PROVIDER } from '../keys/admin.ts'
import { type ConfigFindings, formatSetting } from '../problems.ts'
import { printProperty } from '../properties.ts'
import { fitsNewestImage } from './bitnami-generation.ts'
import { type BitnamiVariables, keyOfVariable } from './bitnami-variables.ts'

type Line = readonly [key: string, value: string]
type Row = readonly [variable: string, otherwise: string, key: string]

/** Keys of zoo.cfg that are written together. */
interface Group {
  /**
   * The environment variable that must be enabled for these keys to be written. If it is undefined,
   * the keys are always written.
   */
  readonly needs?: string
  readonly rows?: readonly Row[]
  readonly fixed?: readonly Line[]
}

const CLIENT_PORT = '2181'
const NETTY: Line = ['serverCnxnFactory', 'org.apache.zookeeper.server.NettyServerCnxnFactory']
export const SASL_PROVIDER = 'org.apache.zookeeper.server.auth.SASLAuthenticationProvider'

export const BITNAMI_GROUPS: readonly Group[] = [
  {
    rows: [
      ['ZOO_DATA_LOG_DIR', '', 'dataLogDir'],
      ['ZOO_PORT_NUMBER', CLIENT_PORT, 'clientPort'],
      ['ZOO_PEER_TYPE', '', 'peerType'],
      ['ZOO_TICK_TIME', '2000', 'tickTime'],
      ['ZOO_INIT_LIMIT', '10', 'initLimit'],
      ['ZOO_SYNC_LIMIT', '5', 'syncLimit'],
      ['ZOO_PRE_ALLOC_SIZE', '65536', 'preAllocSize'],
      ['ZOO_SNAPCOUNT', '100000', 'snapCount'],
      ['ZOO_MAX_CNXNS', '0', 'maxCnxns'],
      ['ZOO_MAX_CLIENT_CNXNS', '60', 'maxClientCnxns'],
      ['ZOO_MAX_SESSION_TIMEOUT', '40000', 'maxSessionTimeout'],
      ['ZOO_AUTOPURGE_INTERVAL', '0', 'autopurge.purgeInterval'],
      ['ZOO_AUTOPURGE_RETAIN_COUNT', '3', 'autopurge.snapRetainCount'],
      ['ZOO_4LW_COMMANDS_WHITELIST', 'srvr, mntr', '4lw.commands.whitelist'],
      ['ZOO_ADMIN_SERVER_PORT_NUMBER', '8080', 'admin.serverPort'],
    ],
  },
  { needs: 'ZOO_RECONFIG_ENABLED', fixed: [['reconfigEnabled', 'true']] },
  { needs: 'ZOO_LISTEN_ALLIPS_ENABLED', fixed: [['quorumListenOnAllIPs', 'true']] },
  {
    needs: 'ZOO_ENABLE_PROMETHEUS_METRICS',
    fixed: [['metricsProvider.className', PROMETHEUS_PROVIDER]],
    rows: [['ZOO_PROMETHEUS_METRICS_PORT_NUMBER', '7000', 'metricsProvider.httpPort']],
  },
  { needs: 'ZOO_ENABLE_AUTH', fixed: [['authProvider.1', SASL_PROVIDER]] },
  {
    needs: 'ZOO_ENABLE_QUORUM_AUTH',
    fixed: [
      ['quorum.auth.enableSasl', 'true'],
      ['quorum.auth.learnerRequireSasl', 'true'],
      ['quorum.auth.serverRequireSasl', 'true'],
    ],
  },
  {
    needs: 'ZOO_TLS_CLIENT_ENABLE',
    fixed: [NETTY],
    rows: [
      ['ZOO_TLS_PORT_NUMBER', '3181', 'secureClientPort'],
      ['ZOO_TLS_CLIENT_AUTH', 'need', 'ssl.clientAuth'],
      ...storeRows('ZOO_TLS_CLIENT', 'ssl'),
    ],
  },
  {
    needs: 'ZOO_TLS_QUORUM_ENABLE',
    fixed: [['sslQuorum', 'true'], NETTY],
    rows: [
      ['ZOO_TLS_QUORUM_CLIENT_AUTH', 'need', 'ssl.quorum.clientAuth'],
      ...storeRows('ZOO_TLS_QUORUM', 'ssl.quorum'),
    ],
  },
]

function storeRows(variable: string, key: string): readonly Row[] {
  return ['keyStore', 'trustStore'].flatMap(store =>
    Object.entries({ FILE: 'location', TYPE: 'type', PASSWORD: 'password' }).map(
      ([suffix, part]): Row => [
        `${variable}_${store.toUpperCase()}_${suffix}`,
        '',
        `${key}.${store}.${part}`,
      ],
    ),
  )
}

/**
 * Generates the text of zoo.cfg. The `ZOO_CFG_*` variables override the others. Keys without a
 * value are left out.
 */
export function bitnamiZooCfg(
  variables: BitnamiVariables,
  dataDir: string,
  findings: ConfigFindings,
): string {
  const entries = new Map<string, string>([
    ['dataDir', dataDir],
    ...BITNAMI_GROUPS.flatMap(group => groupLines(group, variables)),
    ...strictLines(variables),
    ...adminLines(variables),
    ...serverLines(variables, findings),
  ])
  for (const name of [...variables.environment.keys()].sort()) {
    const key = keyOfVariable(name)
    const value = key && variables.text(name)
    if (key && value) entries.set(key, value)
  }
  return [...entries]
    .filter(([, value]) => value !== '')
    .map(([key, value]) => `${printProperty(key, value)}\n`)
    .join('')
}

function groupLines(
  { needs, rows = [], fixed = [] }: Group,
  variables: BitnamiVariables,
): readonly Line[] {
  if (needs !== undefined && !variables.flag(needs)) return []
  return [
    ...fixed,
    ...rows.map(([name, otherwise, key]): Line => [key, variables.text(name, otherwise)]),
  ]
}

/**
 * Returns the lines that imitate the stricter behaviour of Bitnami's newest images. With TLS, those
 * images leave out `clientPort`, so they have no plaintext port unless a `server.N` line names one.
 * We keep the plaintext port open instead, and refuse ordinary clients that don't use TLS. The port
 * is still needed for four-letter words, which new members send when the Helm chart is scaled up.
 */
function strictLines(variables: BitnamiVariables): readonly Line[] {
  if (!fitsNewestImage(variables)) return []
  const lines: Line[] = []
  if (variables.flag('ZOO_ENABLE_AUTH')) lines.push(['sessionRequireClientSASLAuth', 'true'])
  const namesPort = variables.list('ZOO_SERVERS').length > 1 || variables.text('ZOO_CFG_clientPort')
  if (variables.flag('ZOO_TLS_CLIENT_ENABLE') && !namesPort) {
    lines.push(['client.tlsRequired', 'true'])
  }
  return lines
}

/**
 * Returns the zoo.cfg lines for the AdminServer. Only Bitnami's older images enable the AdminServer
 * by default. If it is enabled only by that default, it listens on the loopback address. That is
 * enough for the health probes in SigNoz's Helm chart.
 */
function adminLines(variables: BitnamiVariables): readonly Line[] {
  const isEnabled = variables.flag('ZOO_ENABLE_ADMIN_SERVER')
  const isOlder = !fitsNewestImage(variables)
  const host = variables.text('ZOO_ADMIN_SERVER_ADDRESS', isEnabled && isOlder ? '' : '127.0.0.1')
  return [
    ['admin.enableServer', String(isEnabled ?? isOlder)],
    ['admin.serverAddress', host],
  ]
}

const SERVER = /^([^=]+:\d+:\d+(?::observer|:participant)?)(?:::(\d+))?$/

/**
 * Returns the `server.N` lines for ZOO_SERVERS. A list with a single entry means a standalone
 * server, which needs no such line.
 */
function serverLines(variables: BitnamiVariables, findings: ConfigFindings): readonly Line[] {
  const port = variables.text('ZOO_PORT_NUMBER', CLIENT_PORT)
  const servers = variables.list('ZOO_SERVERS')
  if (servers.length < 2) return []
  const lines = new Map<string, string>()
  for (const [i, entry] of servers.entries()) {
    const [, address, id = i + 1] = SERVER.exec(entry) ?? []
    const key = `server.${id}`
    if (address === undefined) {
      findings.problem(
        `${formatSetting('ZOO_SERVERS', entry)}: expected host:port:port[:observer][::id]`,
      )
    } else if (lines.has(key)) {
      findings.problem(`ZOO_SERVERS has two servers with the id ${id}; expected different ids`)
    } else {
      lines.set(key, `${address};${port}`)
    }
  }
  return [...lines]
}
