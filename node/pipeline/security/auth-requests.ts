/**
 * Handles the requests auth (opcode 100) and sasl (opcode 102). Neither of them waits for a write
 * to complete (client.md "Authentication and ACLs" and "SASL").
 */
import { TOKEN_MAX_BYTES } from '../../../lib/kerberos/sasl-gssapi.ts'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { JuteError, type Reader } from '../../../lib/wire/reader.ts'
import type { Id } from '../../../lib/wire/records/data.ts'
import { type AuthRequest, authRequest } from '../../../lib/wire/records/proto.ts'
import type { Failure } from '../../../lib/wire/status/failure-kinds.ts'
import type { ClientSasl } from '../../auth/sasl.ts'
import type { AuthOutcome } from '../../auth/schemes.ts'
import type { Connection, Listener } from '../connections/connection.ts'
import { PauseReason } from '../connections/pause-reason.ts'
import type { Pipeline } from '../pipeline.ts'
import { countReply, sendHeader } from '../requests/replies.ts'
import { makeGlobalAfterAuth } from '../sessions/local-sessions.ts'

/** The schemes of ZooKeeper, including those that this member may have turned off. */
const SCHEME_NAMES: ReadonlySet<string> = new Set(
  'auth digest ensemble ip sasl super world x509'.split(' '),
)

/**
 * The limits for the number and length of the auth ids that one connection may have. Every ACL
 * check compares the ACL with all of these ids, so too many ids would make the checks slow.
 */
export const AUTH_IDS_MAX: number = 100
const AUTH_ID_CHARACTERS_MAX = 1000

const FAILED: AuthOutcome = { outcome: 'failed' }

type MissingAuth = Failure<'plaintext' | 'loginRequired'>
const NEEDS_TLS: MissingAuth = { kind: 'plaintext', text: 'TLS is required' }
const NEEDS_LOGIN: MissingAuth = { kind: 'loginRequired', text: 'no id of an enforced scheme' }
const NEEDS_SUPER_USER: MissingAuth = {
  kind: 'loginRequired',
  text: 'this port is only for the super user',
}

/** If a port serves only the super user, returns why it refuses everyone else. */
export function onlySuperUser({ config }: Pipeline, listener: Listener): MissingAuth | undefined {
  if (listener.isForSuperUser === true) return NEEDS_SUPER_USER
  return config.client.tlsRequired && !listener.secure ? NEEDS_TLS : undefined
}

/** Returns why a connection must authenticate before it is served, or undefined if it needn't. */
export function missingAuth(pipeline: Pipeline, connection: Connection): MissingAuth | undefined {
  const { ids, listener } = connection
  const refusal = onlySuperUser(pipeline, listener)
  if (refusal !== undefined && !ids.some(id => id.scheme === 'super')) return refusal
  const { enabled, schemes } = pipeline.config.auth.enforce
  if (!enabled || ids.some(id => schemes.includes(id.scheme))) return undefined
  return NEEDS_LOGIN
}

export function refuseWithoutAuth(
  pipeline: Pipeline,
  connection: Connection,
  xid: number,
  type: number,
  missing: MissingAuth,
): void {
  const { kind, text } = missing
  const schemes = pipeline.config.auth.enforce.schemes.join(' or ')
  const detail = missing === NEEDS_LOGIN ? `a login with ${schemes} is required` : text
  // Unlike applications, the tools begin a session by asking for an ACL. Any client that was
  // refused may come back to close its session.
  const isProbe = type === OpCode.getAcl || type === OpCode.closeSession
  pipeline.refusals.note(kind, connection.remote.address, detail, isProbe)
  sendHeader(pipeline, connection, xid, 0n, ErrorCode.sessionClosedRequireSaslAuth)
  connection.endAfterFlush(text)
}

/**
 * Closes the connections of SASL users that were removed. Otherwise they would keep their identity
 * for as long as they stay connected. The sessions survive, and their clients must log in again.
 */
export function closeRemovedUsers(pipeline: Pipeline, isKnown: (user: string) => boolean): void {
  pipeline.cycle(() => {
    for (const connection of pipeline.connections) {
      if (connection.ids.some(({ scheme, id }) => scheme === 'sasl' && !isKnown(id))) {
        connection.close('its SASL user was removed')
      }
    }
  })
}

/** Handles an auth request, whose `type` field is ignored. */
export function handleAuth(
  pipeline: Pipeline,
  connection: Connection,
  xid: number,
  reader: Reader,
): boolean {
  let request: AuthRequest
  try {
    request = authRequest.read(reader)
  } catch (error) {
    if (!(error instanceof JuteError)) throw error
    connection.refuse(`unreadable auth request: ${error.message}`, 'malformed')
    return false
  }
  const { scheme, auth } = request
  const outcome = authenticate(pipeline, connection, scheme ?? '', auth)
  switch (outcome.outcome) {
    case 'ok':
      addIds(pipeline, connection, outcome.ids)
      break
    case 'anyEnsemble':
      pipeline.metrics.ensemble_auth_skip.value++
      break
    case 'rightEnsemble':
      pipeline.metrics.ensemble_auth_success.value++
      break
    case 'wrongEnsemble':
      pipeline.metrics.ensemble_auth_fail.value++
      pipeline.refusals.note('wrongEnsemble', connection.remote.address)
      connection.close('the client wants another ensemble')
      return false
    case 'failed': {
      // A client that swaps the arguments of `addauth` sends its password as the scheme.
      const known = SCHEME_NAMES.has(scheme ?? '') ? scheme : undefined
      const how = known === undefined ? 'an unknown scheme' : `the scheme ${known}`
      pipeline.stats.authFailedCount++
      pipeline.refusals.note('login', connection.remote.address, `addauth with ${how} has failed`)
      pipeline.ports.log.warn('authentication failed', {
        scheme: known ?? 'unknown',
        client: connection.client,
      })
      sendHeader(pipeline, connection, xid, 0n, ErrorCode.authFailed)
      connection.endAfterFlush('authentication failed')
      return false
    }
  }
  sendHeader(pipeline, connection, xid, 0n, ErrorCode.ok)
  return true
}

function authenticate(
  { schemes }: Pipeline,
  { ids, remote }: Connection,
  scheme: string,
  credentials: Uint8Array | null,
): AuthOutcome {
  if (ids.length >= AUTH_IDS_MAX) return FAILED
  const outcome = schemes.get(scheme)?.authenticate(credentials, remote) ?? FAILED
  if (outcome.outcome !== 'ok') return outcome
  return outcome.ids.some(({ id }) => id.length > AUTH_ID_CHARACTERS_MAX) ? FAILED : outcome
}

function addIds(pipeline: Pipeline, connection: Connection, ids: readonly Id[]): void {
  for (const id of ids) connection.addId(id)
  if (connection.session !== undefined) pipeline.whereabouts.onChange(connection.session.id)
  if (missingAuth(pipeline, connection) === undefined) makeGlobalAfterAuth(pipeline, connection)
}

/**
 * Handles one step of a SASL login. The client and the server exchange tokens until the login is
 * complete.
 */
export function handleSasl(
  pipeline: Pipeline,
  connection: Connection,
  xid: number,
  reader: Reader,
): boolean {
  let token: Uint8Array | null
  try {
    token = reader.buffer()
  } catch (error) {
    if (!(error instanceof JuteError)) throw error
    connection.refuse(`unreadable SASL request: ${error.message}`, 'malformed')
    return false
  }
  if (token === null) {
    connection.refuse('SASL request without a token', 'malformed')
    return false
  }
  const { sasl } = pipeline.schemes
  if (sasl === undefined) {
    // SASL isn't configured, so let the client continue without a SASL identity.
    const reason = 'this member has no JAAS file with a Server section'
    pipeline.refusals.note('saslOff', connection.remote.address, reason)
    pipeline.ports.log.warn('SASL failed', { client: connection.client, reason })
    sendToken(pipeline, connection, xid, ErrorCode.ok, null)
    return true
  }
  if (!sasl.isCostly || token.length > TOKEN_MAX_BYTES) {
    return answerToken(pipeline, connection, xid, sasl, token)
  }
  const own = new Uint8Array(token)
  return inSlice(pipeline, connection, () => answerToken(pipeline, connection, xid, sasl, own))
}

/**
 * Spreads expensive SASL logins over time. Checking a thousand logins in one iteration of the event
 * loop would delay all other sessions. So the callback `answer`, which checks the login, may run in
 * a later iteration. The connection is paused until then. Returns whether the connection can take
 * its next request right away.
 */
function inSlice(pipeline: Pipeline, connection: Connection, answer: () => boolean): boolean {
  let continues = false
  let hasRun = false
  pipeline.ports.slices.run(() => {
    hasRun = true
    if (!connection.isPausedFor(PauseReason.login)) continues = answer()
    else pipeline.cycle(() => answerLate(pipeline, connection, answer))
    return false
  })
  if (!hasRun) connection.pause(PauseReason.login)
  return continues
}

function answerLate(pipeline: Pipeline, connection: Connection, answer: () => boolean): void {
  if (connection.isPausedFor(PauseReason.noRole)) {
    connection.close('the member has lost its role during a log-in')
  }
  if (connection.isOpen && answer() && pipeline.limits.mustHold(connection)) {
    pipeline.limits.hold(connection)
  }
  connection.resume(PauseReason.login)
}

function answerToken(
  pipeline: Pipeline,
  connection: Connection,
  xid: number,
  sasl: ClientSasl,
  token: Uint8Array,
): boolean {
  connection.sasl ??= sasl.begin(pipeline.ports.random)
  const answer = connection.sasl.answer(token)
  if (answer.outcome === 'failed') {
    // Kerberos's reasons may name the principal, whereas those of DIGEST-MD5 are fixed texts.
    const detail = sasl.isCostly
      ? "SASL has failed, and the member's log says why"
      : `SASL has failed: ${answer.reason}`
    pipeline.refusals.note('login', connection.remote.address, detail)
    return refuseSasl(pipeline, connection, xid, sasl.allowFailedClients, answer.reason)
  }
  if (answer.outcome === 'done') {
    // A connection has the subtrees of one user only.
    if ((connection.certificateUser ?? answer.user) !== answer.user) {
      const reason = 'the certificate belongs to another user'
      pipeline.refusals.note('login', connection.remote.address, `SASL has failed: ${reason}`)
      return refuseSasl(pipeline, connection, xid, sasl.allowFailedClients, reason)
    }
    connection.subtrees = sasl.subtreesOf(answer.user)
    addIds(pipeline, connection, sasl.idsOf(answer.user))
  }
  sendToken(pipeline, connection, xid, ErrorCode.ok, answer.token)
  return true
}

/** Handles a failed SASL login, and returns whether the connection may continue anyway. */
function refuseSasl(
  pipeline: Pipeline,
  connection: Connection,
  xid: number,
  mayFail: boolean,
  reason: string,
): boolean {
  pipeline.stats.authFailedCount++
  pipeline.ports.log.warn('SASL failed', { client: connection.client, reason })
  const { enabled, schemes } = pipeline.config.auth.enforce
  const isEnforced = enabled && schemes.includes('sasl')
  if (mayFail && !isEnforced) {
    sendToken(pipeline, connection, xid, ErrorCode.ok, null)
    return true
  }
  const err = isEnforced ? ErrorCode.sessionClosedRequireSaslAuth : ErrorCode.authFailed
  sendToken(pipeline, connection, xid, err, null)
  connection.endAfterFlush('SASL failed')
  return false
}

/** Sends a SASL reply. Unlike other replies, it has a body even if it reports an error. */
function sendToken(
  pipeline: Pipeline,
  connection: Connection,
  xid: number,
  err: ErrorCode,
  token: Uint8Array | null,
): void {
  const out = connection.out()
  const mark = out.beginFrame()
  out.int(xid).long(0n).int(err).buffer(token)
  out.endFrame(mark)
  countReply(pipeline, connection, out.length - mark - 4)
}
