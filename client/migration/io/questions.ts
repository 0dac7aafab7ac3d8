/** Talks to the old ensemble of a migration, with `srvr`, short sessions and the AdminServer. */

import type { AdminServer } from '../../../lib/base/admin-server.ts'
import { errorMessageOf } from '../../../lib/base/error-message.ts'
import { AdminClient } from '../../../lib/base/io/admin-client.ts'
import { type HostPort, printHostPort } from '../../../lib/wire/config-string.ts'
import type { Zxid } from '../../../lib/wire/ids.ts'
import { CONFIG_PATH } from '../../../lib/wire/paths.ts'
import { saysNotServing, srvrField, srvrMode } from '../../../lib/wire/status/srvr.ts'
import type { ZkClient } from '../../client.ts'
import { ZkError } from '../../errors.ts'
import type { ConnectOptions } from '../../io/connect.ts'
import { runInShortSession } from '../../io/short-session.ts'
import { askFourLetterWord, type TlsOptions } from '../../io/sockets.ts'
import type {
  OldMemberQueries,
  OldMemberState,
  OldSettings,
  QueryFailure,
} from '../old-ensemble.ts'
import { settingsFromProperties, settingsFromZooCfg } from '../settings.ts'

/**
 * How long to wait for an answer. Opening a session with TLS and SASL takes many round trips and a
 * commit.
 */
const ANSWER_MS = 5000
/**
 * A longer session timeout than any server grants. The server lowers it to its maxSessionTimeout,
 * which reveals that setting.
 */
const LONG_SESSION_MS = 86_400_000
/**
 * A version that no znode has. A write with it always fails, but only after the server has checked
 * the ACL, so the error shows whether the write is permitted.
 */
const NO_VERSION = 0x7fff_fffe
/** The znode below which pravega's operator stores the size of the ensemble. */
const PRAVEGA_PATH = '/zookeeper-operator'

/** Returns a member's AdminServer, or undefined if it has none. */
type FindAdmin = (place: HostPort, port: number) => Promise<AdminServer | undefined>

export function oldMemberQueries(
  options: ConnectOptions,
  findAdmin: FindAdmin = async ({ host }, port) => new AdminClient(printHostPort({ host, port })),
): OldMemberQueries {
  const tls = typeof options.tls === 'object' ? options.tls : undefined
  return {
    state: place => askState(place, tls).catch(failureOf),
    session: place =>
      runInOldMemberSession(place, options, ANSWER_MS, async (zk, signal) => {
        // Before ZooKeeper 3.5, /zookeeper/config does not exist.
        const hasConfig = (await zk.exists(CONFIG_PATH, { signal })) !== undefined
        const config = hasConfig ? (await zk.getConfig({ signal })).text : ''
        return { config, maxSessionTimeoutMs: zk.sessionTimeoutMs }
      }).catch(failureOf),
    settings: async (place, adminPort) => {
      const [own, skipsAcl, admin, conf] = await Promise.all([
        runInOldMemberSession(place, options, ANSWER_MS, askPermission).catch(() => ({})),
        runInOldMemberSession(place, { tls }, ANSWER_MS, isAclSkipped).catch(() => undefined),
        findAdmin(place, adminPort).then(askKeys),
        word(place, 'conf', tls),
      ])
      const { keys } = admin
      return {
        ...own,
        ...admin,
        skipsAcl: skipsAcl ?? (keys && keys.get('skipACL') === 'yes'),
        moreKeys: new Map([...linesOf(conf.text).filter(isLimit), ...(admin.moreKeys ?? [])]),
        tickTimeMs: Number(/^tickTime=(\d+)/m.exec(conf.text)?.[1]) || admin.tickTimeMs,
      }
    },
  }
}

function failureOf(error: unknown): QueryFailure {
  return { failure: errorMessageOf(error) }
}

function word(
  place: HostPort,
  text: string,
  tls?: TlsOptions,
): ReturnType<typeof askFourLetterWord> {
  return askFourLetterWord({ ...place, address: place.host, name: printHostPort(place) }, text, tls)
}

async function askState(
  place: HostPort,
  tls: TlsOptions | undefined,
): Promise<OldMemberState | QueryFailure> {
  const first = await word(place, 'srvr', tls)
  // If a query over TLS got no answer, try once more, because a JVM's first TLS handshake is slow.
  const { text, reason } = first.text === '' && tls ? await word(place, 'srvr', tls) : first
  if (text === '') return { failure: reason.replace(`${printHostPort(place)}: `, '') }
  const mode = srvrMode(text)
  if (mode === undefined && !saysNotServing(text)) {
    return { failure: 'its answer is not that of srvr' }
  }
  const zxid = /^0x[0-9a-f]{1,16}$/.exec(srvrField(text, 'Zxid') ?? '')?.[0] ?? -1
  return {
    mode,
    version: /^\d+\.\d+\.\d+/.exec(srvrField(text, 'Zookeeper version') ?? '')?.[0] ?? '',
    zxid: BigInt.asIntN(64, BigInt(zxid)) as Zxid,
    connections: Math.max(0, (Number(srvrField(text, 'Connections')) || 0) - 1),
  }
}

/**
 * Runs `work` in a session with a member of the old ensemble. Afterwards it waits until the session
 * has closed. Otherwise the session's connection would be counted among that member's clients.
 */
export function runInOldMemberSession<T>(
  place: HostPort,
  options: ConnectOptions,
  limitMs: number,
  work: (zk: ZkClient, signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const times = { sessionTimeoutMs: LONG_SESSION_MS, connectTimeoutMs: ANSWER_MS }
  const limited = (zk: ZkClient): Promise<T> => work(zk, AbortSignal.timeout(limitMs))
  return runInShortSession(place, { ...options, ...times, readOnly: false }, limited, ANSWER_MS)
}

async function askPermission(zk: ZkClient, signal: AbortSignal): Promise<OldSettings> {
  const isOfPravega = (await zk.exists(PRAVEGA_PATH, { signal })) !== undefined
  return { isOfPravega, mayReconfig: await mayWriteConfig(zk, signal) }
}

/**
 * Finds out whether the server skips ACL checks. `zk` is a session that hasn't logged in. If this
 * session may write to /zookeeper/config although the ACL forbids that, the checks are skipped.
 * Returns undefined if the ACL may allow the write, because the test then proves nothing.
 */
async function isAclSkipped(zk: ZkClient, signal: AbortSignal): Promise<boolean | undefined> {
  if (!(await mayWriteConfig(zk, signal))) return false
  const { acl } = await zk.getAcl(CONFIG_PATH, { signal })
  const isOpen = acl.some(({ perms, scheme }) => perms > 1 && ['world', 'ip'].includes(scheme))
  return isOpen ? undefined : true
}

async function mayWriteConfig(zk: ZkClient, signal: AbortSignal): Promise<boolean> {
  try {
    await zk.setData(CONFIG_PATH, '', { version: NO_VERSION, signal })
    return true
  } catch (error) {
    if (error instanceof ZkError && error.code === 'badVersion') return true
    if (error instanceof ZkError && error.code === 'noAuth') return false
    throw error
  }
}

/**
 * Reads a server's settings from its AdminServer. The result is empty if there is no AdminServer.
 */
async function askKeys(admin: AdminServer | undefined): Promise<OldSettings> {
  if (admin === undefined) return {}
  const [file, properties, configuration] = await Promise.all(
    ['initial_configuration', 'system_properties', 'configuration'].map(command =>
      admin.ask(command, ANSWER_MS),
    ),
  )
  // Without a login, a zkcluster member that protects its data doesn't show its settings.
  if (!file || !properties || !configuration || properties['needs_login'] === true) return {}
  const text = file['initial_configuration']
  const hasAllKeys = typeof text === 'string'
  const flags = Object.entries(properties).map(
    ([name, value]) => [name, String(value).trim()] as const,
  )
  const keys = new Map([
    ...settingsFromZooCfg(hasAllKeys ? linesOf(text) : []),
    ...settingsFromProperties(flags),
  ])
  const limits = Object.entries(LIMITS).flatMap(([key, field]) => {
    const value = configuration[field]
    return typeof value === 'number' ? [[key, String(value)] as const] : []
  })
  const tickTimeMs = Number(configuration['tick_time']) || undefined
  return { keys, hasAllKeys, moreKeys: new Map(limits), tickTimeMs }
}

/** The keys of zoo.cfg that `conf` shows, with their names in the AdminServer's `configuration`. */
const LIMITS: Readonly<Record<string, string>> = {
  maxClientCnxns: 'max_client_cnxns',
  minSessionTimeout: 'min_session_timeout',
}

function isLimit([key]: readonly [string, string]): boolean {
  return Object.hasOwn(LIMITS, key)
}

function linesOf(text: string): readonly (readonly [key: string, value: string])[] {
  const lines = text.matchAll(/^[ \t]*([-\w.]+)[ \t]*=(.*)$/gm)
  return [...lines].map(([, key = '', value = '']) => [key, value.trim()])
}
