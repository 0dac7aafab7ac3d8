/** Four-letter words: the member answers such a word with text and closes the connection. */

import {
  fourDecimals,
  javaDate,
  javaDouble,
  javaSocketAddress,
} from '../../lib/base/java-format.ts'
import { sortInSlices, type TextPieces } from '../../lib/base/time-slicer.ts'
import { hex, hexDigits } from '../../lib/wire/ids.ts'
import { identityLine } from '../../lib/wire/status/member-identity.ts'
import {
  ADMIN_HTTPS_LINE,
  ADMIN_PORT_FIELD,
  ADMIN_PORT_WORD,
  INSTANCE_FIELD,
  NO_MNTR_LINE,
} from '../../lib/wire/status/srvr.ts'
import { operationName } from '../pipeline/ops/table.ts'
import { ARGUMENT_MISSING } from '../pipeline/ports.ts'
import { ANSWER_PIECE_LENGTH, AsciiLines } from './ascii-lines.ts'
import { NOT_SERVING } from './commands.ts'
import { resetServerStats } from './gauges.ts'
import { mntrText } from './mntr.ts'
import type { AdminView, ConnectionView, ExpiryBucket, HostAndPort, LazyGroups } from './view.ts'

interface Word {
  /**
   * The answer to give while the member isn't serving clients. If it is undefined, the command
   * answers normally at all times.
   */
  readonly whenNotServing: string | undefined
  /**
   * Returns the answer. An answer whose length depends on the number of clients, sessions or
   * watches is returned in pieces.
   */
  readonly answer: (view: AdminView, argument: bigint) => string | TextPieces
  /** True if a number follows the word. */
  readonly hasArgument?: boolean
}

function serving(answer: Word['answer']): Word {
  return { whenNotServing: `${NOT_SERVING}\n`, answer }
}

function always(answer: Word['answer']): Word {
  return { whenNotServing: undefined, answer }
}

const WORDS: ReadonlyMap<string, Word> = new Map<string, Word>([
  ['conf', serving(confText)],
  ['cons', serving(consText)],
  ['crst', serving(resetConnections)],
  ['dirs', serving(dirsText)],
  ['dump', serving(dumpText)],
  ['envi', always(environmentText)],
  ['gtmk', always(view => String(view.traceMask()))],
  ['hash', serving(hashText)],
  ['isro', { whenNotServing: 'null', answer: view => (isReadOnly(view) ? 'ro' : 'rw') }],
  ['mntr', serving(mntrText)],
  ['ruok', always(view => view.ruokFailure() ?? 'imok')],
  ['srst', serving(resetStats)],
  ['srvr', serving(view => `${versionLine(view)}${serverText(view)}`)],
  ['stat', serving(statText)],
  ['stmk', { ...always(setTraceMask), hasArgument: true }],
  ['wchc', serving(view => watchesText(view.watchesBySession(), hex, String))],
  ['wchp', serving(view => watchesText(view.watchesByPath(), String, hex))],
  ['wchs', serving(watchSummaryText)],
])

export const FOUR_LETTER_WORDS: readonly string[] = [...WORDS.keys(), ADMIN_PORT_WORD]

/** Whether these four bytes are a known command. Otherwise they are the length of a frame. */
export function isFourLetterWord(text: string): boolean {
  return WORDS.has(text) || text === ADMIN_PORT_WORD
}

/** The words that clients may use, from `4lw.commands.whitelist`. */
type Whitelist = ReadonlySet<string>

/**
 * Parses the whitelist, where `*` allows everything. `srvr` is always allowed, and `isro` is
 * allowed in read-only mode. `list` is undefined if the key isn't set.
 */
export function parseWhitelist(
  list: string | undefined,
  isReadOnlyModeEnabled: boolean,
): Whitelist {
  const allowed = new Set(['srvr'])
  if (isReadOnlyModeEnabled) allowed.add('isro')
  for (const entry of (list ?? '').split(',')) {
    const word = entry.trim()
    if (word === '*') for (const each of WORDS.keys()) allowed.add(each)
    else if (WORDS.has(word)) allowed.add(word)
  }
  return allowed
}

/**
 * Returns the answer to a known word. The caller sends it as UTF-8 and closes the connection. It
 * never waits for a quorum. `argument` is the trace mask that follows `stmk`, or undefined if the
 * mask hasn't arrived yet.
 */
export function handleFourLetterWord(
  word: string,
  view: AdminView,
  whitelist: Whitelist,
  argument?: bigint,
): TextPieces | typeof ARGUMENT_MISSING {
  if (word === ADMIN_PORT_WORD) return [selfDescription(view, whitelist)]
  const known = WORDS.get(word)
  if (known === undefined || !whitelist.has(word)) {
    return [`${word} is not executed because it is not in the whitelist.\n`]
  }
  if (known.whenNotServing !== undefined && !view.isServing()) return [known.whenNotServing]
  if (known.hasArgument === true && argument === undefined) return ARGUMENT_MISSING
  return piecesOf(known, view, argument ?? 0n)
}

function selfDescription(view: AdminView, whitelist: Whitelist): string {
  const { instance } = view
  const adminPort = view.adminPort ?? (view.isAdminStarting === true ? 'starting' : 'none')
  const id = view.configuration().serverId
  const list = view.selfChecks.evidence().lists?.get(id)
  return [
    `${ADMIN_PORT_FIELD}: ${adminPort}\n`,
    view.isAdminHttpsOnly === true ? ADMIN_HTTPS_LINE : '',
    list === undefined ? '' : identityLine({ id, list }),
    instance === undefined ? '' : `${INSTANCE_FIELD}: ${instance}\n`,
    whitelist.has('mntr') ? '' : NO_MNTR_LINE,
  ].join('')
}

/** Yields an answer lazily, so that the command runs only when the caller reads the first piece. */
function* piecesOf({ answer }: Word, view: AdminView, argument: bigint): TextPieces {
  const text = answer(view, argument)
  yield* typeof text === 'string' ? [text] : text
}

function isReadOnly(view: AdminView): boolean {
  return view.mode() === 'read-only'
}

function versionLine(view: AdminView): string {
  const readOnly = isReadOnly(view) ? 'READ-ONLY mode; serving only read-only clients\n' : ''
  return `Zookeeper version: ${view.version}\n${readOnly}`
}

function serverText(view: AdminView): string {
  const { stats } = view
  const average = javaDouble(fourDecimals(stats.latencyAverageMs))
  const lines = [
    `Latency min/avg/max: ${stats.latencyMinMs}/${average}/${stats.latencyMaxMs}`,
    `Received: ${stats.packetsReceived}`,
    `Sent: ${stats.packetsSent}`,
    `Connections: ${view.connectionCounts().alive}`,
    `Outstanding: ${view.outstandingRequests()}`,
    `Zxid: ${hex(view.lastProcessedZxid())}`,
    `Mode: ${view.mode()}`,
    `Node count: ${view.treeCounts().nodeCount}`,
  ]
  if (view.mode() === 'leader') {
    const { lastBytes, minBytes, maxBytes } = stats.proposal
    lines.push(`Proposal sizes last/min/max: ${lastBytes}/${minBytes}/${maxBytes}`)
  }
  return `${lines.join('\n')}\n`
}

function* statText(view: AdminView): TextPieces {
  yield `${versionLine(view)}Clients:\n`
  yield* connectionLines(view, true)
  yield `\n${serverText(view)}`
}

function* consText(view: AdminView): TextPieces {
  yield* connectionLines(view, false)
  yield '\n'
}

function* connectionLines(view: AdminView, isBrief: boolean): TextPieces {
  const out = new AsciiLines()
  for (const connection of view.connections()) {
    const { remote, sessionId } = connection
    out.text(' ').text(javaSocketAddress(remote.address, remote.port))
    out.text('[').number(connection.interestOps)
    out.text('](queued=').number(connection.outstandingRequests)
    out.text(',recved=').number(connection.packetsReceived)
    out.text(',sent=').number(connection.packetsSent)
    if (!isBrief && sessionId !== 0n) writeSessionFacts(out, connection)
    if (out.text(')\n').isFull) yield out.take()
  }
  yield out.take()
}

function writeSessionFacts(out: AsciiLines, connection: ConnectionView): void {
  out.text(',sid=').hex(connection.sessionId)
  out.text(',lop=').text(operationName(connection.lastOperation))
  out.text(',est=').number(connection.establishedAtMs)
  out.text(',to=').number(connection.sessionTimeoutMs)
  if (connection.lastCxid >= 0) out.text(',lcxid=').hex(BigInt(connection.lastCxid))
  out.text(',lzxid=').hex(connection.lastZxid)
  out.text(',lresp=').number(connection.lastResponseAtMs)
  out.text(',llat=').number(connection.lastLatencyMs)
  out.text(',minlat=').number(connection.minLatencyMs)
  out.text(',avglat=').number(connection.averageLatencyMs)
  out.text(',maxlat=').number(connection.maxLatencyMs)
}

function resetConnections(view: AdminView): string {
  view.resetConnectionStats()
  return 'Connection stats reset.\n'
}

function resetStats(view: AdminView): string {
  resetServerStats(view)
  return 'Server stats reset.\n'
}

function dirsText(view: AdminView): string {
  const sizes = view.directorySizes()
  return `datadir_size: ${sizes.dataDirBytes}\nlogdir_size: ${sizes.logDirBytes}\n`
}

function confText(view: AdminView): string {
  const conf = view.configuration()
  const sizes = view.directorySizes()
  const lines = [
    `clientPort=${conf.clientPort}`,
    `secureClientPort=${conf.secureClientPort}`,
    `dataDir=${conf.dataDir}`,
    `dataDirSize=${sizes.dataDirBytes}`,
    `dataLogDir=${conf.dataLogDir}`,
    `dataLogSize=${sizes.logDirBytes}`,
    `tickTime=${conf.tickTimeMs}`,
    `maxClientCnxns=${conf.maxClientConnections}`,
    `minSessionTimeout=${conf.minSessionTimeoutMs}`,
    `maxSessionTimeout=${conf.maxSessionTimeoutMs}`,
    `clientPortListenBacklog=${conf.clientPortListenBacklog}`,
    `serverId=${conf.serverId}`,
  ]
  return `${lines.join('\n')}\n${quorumConfText(view)}`
}

/**
 * The ensemble's part of the answer to `conf`. Like the text of the configuration, it has no final
 * line break.
 */
function quorumConfText(view: AdminView): string {
  const quorum = view.quorum()
  if (quorum === undefined) return ''
  const self = quorum.members.find(member => member.id === quorum.peerId)
  const portsOf = (addresses: readonly HostAndPort[] = []): string =>
    [...new Set(addresses.map(({ port }) => port))].join('|') || '-1'
  return [
    `initLimit=${quorum.initLimit}`,
    `syncLimit=${quorum.syncLimit}`,
    'electionAlg=3',
    `electionPort=${portsOf(self?.electionAddresses)}`,
    `quorumPort=${portsOf(self?.quorumAddresses)}`,
    `peerType=${quorum.isObserverByConfiguration ? 1 : 0}`,
    'membership: ',
    quorum.membership,
  ].join('\n')
}

function* dumpText(view: AdminView): TextPieces {
  yield 'SessionTracker dump:\n'
  yield* sessionsText(view)
  yield* ephemeralsText(view)
  yield* expiryText(view)
}

function* sessionsText(view: AdminView): TextPieces {
  const sessions = view.sessions()
  const { local } = sessions
  if (local !== undefined) {
    yield 'Local '
    yield* sessionSets(local)
  }
  if (sessions.kind === 'expiring') {
    if (local !== undefined) yield 'Global '
    yield* sessionSets(sessions.global)
    return
  }
  const all = yield* collected(sessions.global)
  yield `Global Sessions(${all.length}):\n`
  for (const [id, timeoutMs] of yield* sortInSlices(all, ([a], [b]) => (a < b ? -1 : 1))) {
    yield `${hex(id)}\t${timeoutMs}ms\n`
  }
}

/** Copies a long list in steps, so that the member can do other work between the steps. */
function* collected<T>(items: Iterable<T>): Generator<string, T[]> {
  const all: T[] = []
  for (const item of items) {
    all.push(item)
    yield ''
  }
  return all
}

function* sessionSets(buckets: readonly ExpiryBucket[]): TextPieces {
  const count = buckets.reduce((sum, bucket) => sum + bucket.sessions.length, 0)
  const out = new AsciiLines()
  yield `Session Sets (${buckets.length})/(${count}):\n`
  for (const { expiresAtMs, sessions } of buckets.toSorted(byExpiry)) {
    yield `${sessions.length} expire at ${javaDate(expiresAtMs)}:\n`
    for (const { id } of sessions) if (out.text('\t').hex(id).text('\n').isFull) yield out.take()
    yield out.take()
  }
}

function byExpiry(a: { expiresAtMs: number }, b: { expiresAtMs: number }): number {
  return a.expiresAtMs - b.expiresAtMs
}

function* ephemeralsText(view: AdminView): TextPieces {
  const ephemerals = view.ephemerals()
  yield `ephemeral nodes dump:\nSessions with Ephemerals (${ephemerals.size}):\n`
  let text = ''
  for (const [owner, paths] of ephemerals) {
    text += `${hex(owner)}:\n`
    for (const path of paths) {
      text += `\t${path}\n`
      if (text.length < ANSWER_PIECE_LENGTH) continue
      yield text
      text = ''
    }
  }
  yield text
}

const CONNECTIONS_PER_PIECE = 64

interface ExpirySet {
  readonly expiresAtMs: number
  readonly connections: Pick<ConnectionView, 'remote' | 'sessionId'>[]
}

/**
 * Lists the connections by their expiry time. The printed dates show only whole seconds, so all
 * connections that expire in the same second form one set.
 */
function* expiryText(view: AdminView): TextPieces {
  const sets = new Map<number, ExpirySet>()
  let count = 0
  for (const { expiresAtMs, remote, sessionId } of view.connections()) {
    const second = Math.floor(expiresAtMs / 1000)
    const set = sets.get(second) ?? { expiresAtMs, connections: [] }
    if (set.connections.push({ remote, sessionId }) === 1) sets.set(second, set)
    if (++count % CONNECTIONS_PER_PIECE === 0) yield ''
  }
  yield `Connections dump:\nConnections Sets (${sets.size})/(${count}):\n`
  const out = new AsciiLines()
  for (const { connections, expiresAtMs } of yield* sortInSlices([...sets.values()], byExpiry)) {
    yield `${connections.length} expire at ${javaDate(expiresAtMs)}:\n`
    for (const { remote, sessionId } of connections) {
      out.text('\tip: ').text(javaSocketAddress(remote.address, remote.port))
      if (out.text(' sessionId: ').hex(sessionId).text('\n').isFull) yield out.take()
    }
    yield out.take()
  }
}

function environmentText(view: AdminView): string {
  const lines = view.environment().map(([key, value]) => `${key}=${value}\n`)
  return `Environment:\n${lines.join('')}`
}

function hashText(view: AdminView): string {
  return view
    .digests()
    .map(({ zxid, digest }) => `${hexDigits(zxid)}: ${BigInt.asIntN(64, digest)}\n`)
    .join('')
}

function setTraceMask(view: AdminView, argument: bigint): string {
  const mask = BigInt.asIntN(64, argument)
  view.setTraceMask(mask)
  return String(mask)
}

function* watchesText<K, V>(
  watches: LazyGroups<K, V>,
  keyText: (key: K) => string,
  valueText: (value: V) => string,
): TextPieces {
  for (const [key, values] of watches) {
    yield `${keyText(key)}\n`
    for (const value of values) yield `\t${valueText(value)}\n`
  }
  yield '\n'
}

function watchSummaryText(view: AdminView): string {
  const { connectionCount, pathCount, watchCount } = view.watchSummary()
  return `${connectionCount} connections watching ${pathCount} paths\nTotal watches:${watchCount}\n`
}
