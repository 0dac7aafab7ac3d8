/**
 * SASL's DIGEST-MD5 (RFC 2831) in the only form that ZooKeeper uses: both sides prove that they
 * know the password of a user, and nothing is encrypted afterwards (client.md "SASL"). Tokens are
 * handled as strings with one character per byte, so that the hash covers exactly the bytes that
 * were sent.
 */
import type { Hash, Random } from '../base/ports.ts'
import { encodeBase64 } from './base64.ts'
import { decodeUtf8, plainUtf8Bytes } from './utf8.ts'

/** Parameters that both sides know without sending them. */
interface SaslService {
  readonly protocol: string
  readonly realm: string
}

export const CLIENT_SASL_SERVICE: SaslService = { protocol: 'zookeeper', realm: 'zk-sasl-md5' }
export const QUORUM_SASL_SERVICE: SaslService = {
  protocol: 'zookeeper-quorum',
  realm: 'zk-quorum-sasl-md5',
}

/** One side's response to a token from the other side. */
export type SaslAnswer =
  | { readonly outcome: 'more'; readonly token: Uint8Array }
  /**
   * Both sides have proved that they know the password. Send `token` to the other side. It is null
   * if the other side has already finished.
   */
  | { readonly outcome: 'done'; readonly token: Uint8Array | null; readonly user: string }
  /** The exchange has failed for good. Another attempt needs a new object. */
  | { readonly outcome: 'failed'; readonly reason: string }

export interface SaslSide {
  answer(token: Uint8Array): SaslAnswer
}

/** Longer tokens are refused without being parsed. */
const TOKEN_MAX_BYTES = 4096
const NONCE_BYTES = 30
/** The nonce count is always 1, because every nonce is used only once. */
const NONCE_COUNT = '00000001'

/** An unpredictable value: 40 characters of base64. */
export function makeNonce(random: Random): string {
  return encodeBase64(Uint8Array.from({ length: NONCE_BYTES }, () => random.int(256)))
}

/**
 * Returns the password of a user, or several during a rotation. Returns undefined for an unknown
 * user.
 */
export type PasswordOf = (user: string) => string | readonly string[] | undefined

/** The side that knows the passwords of all users. */
export class DigestMd5Server implements SaslSide {
  readonly #hash: Hash
  readonly #service: SaslService
  readonly #passwordOf: PasswordOf
  readonly #nonce: string
  #state: 'fresh' | 'challenged' | 'over' = 'fresh'

  constructor(hash: Hash, service: SaslService, passwordOf: PasswordOf, nonce: string) {
    this.#hash = hash
    this.#service = service
    this.#passwordOf = passwordOf
    this.#nonce = nonce
  }

  answer(token: Uint8Array): SaslAnswer {
    const state = this.#state
    if (state === 'over') return failed('the exchange is over')
    this.#state = 'over'
    if (state === 'challenged') return this.#verify(token)
    // Reply to the client's first token with the challenge. The content of that token doesn't
    // matter.
    this.#state = 'challenged'
    // Clients expect the directives in this order, and without a `qop` directive.
    const { realm } = this.#service
    const challenge = `realm="${realm}",nonce="${this.#nonce}",charset=utf-8,algorithm=md5-sess`
    return { outcome: 'more', token: bytesOf(challenge) }
  }

  #verify(token: Uint8Array): SaslAnswer {
    const directives = parseDirectives(token)
    if (directives === undefined) return failed('an unreadable response')
    const wrong = this.#findWrong(directives)
    if (wrong !== undefined) return failed(`a response with another ${wrong}`)
    const name = bytesOf(directives.get('username') ?? '')
    const user = decodeUtf8(name, 0, name.length)
    const known = this.#passwordOf(user)
    const shared = {
      user,
      realm: this.#service.realm,
      nonce: this.#nonce,
      cnonce: directives.get('cnonce') ?? '',
      authzid: directives.get('authzid'),
      uri: directives.get('digest-uri') ?? '',
    }
    const response = directives.get('response') ?? ''
    // Do the same work for an unknown user as for a wrong password, so that timing doesn't reveal
    // which users exist.
    const exchange = [known ?? '']
      .flat()
      .map((password): Exchange => ({ ...shared, password }))
      .find(each => isSameSecret(proofOf(this.#hash, each, 'AUTHENTICATE'), response))
    if (exchange === undefined || known === undefined) {
      return failed('an unknown user or the wrong password')
    }
    const ownProof = bytesOf(`rspauth=${proofOf(this.#hash, exchange, '')}`)
    return { outcome: 'done', token: ownProof, user }
  }

  /**
   * Returns the name of the first directive that doesn't match the challenge. The user and the
   * password are checked later.
   */
  #findWrong(directives: ReadonlyMap<string, string>): string | undefined {
    const { protocol, realm } = this.#service
    const fits: readonly (readonly [string, (value: string | undefined) => boolean])[] = [
      ['charset', value => value === undefined || value === 'utf-8'],
      ['realm', value => value === realm],
      ['nonce', value => value === this.#nonce],
      ['cnonce', value => value !== undefined],
      ['nc', value => value === undefined || /^0*1$/.test(value)],
      ['qop', value => value === undefined || value === 'auth'],
      ['digest-uri', value => value?.toLowerCase() === `${protocol}/${realm}`],
    ]
    return fits.find(([name, isFitting]) => !isFitting(directives.get(name)))?.[0]
  }
}

/**
 * The side that authenticates itself. Its first token is empty: it answers the server's challenge.
 */
export class DigestMd5Client implements SaslSide {
  readonly #hash: Hash
  readonly #service: SaslService
  readonly #user: string
  readonly #password: string
  readonly #cnonce: string
  /**
   * The proof that the server must send, or undefined before the client has answered the challenge.
   */
  #expected: string | undefined = undefined

  constructor(
    hash: Hash,
    service: SaslService,
    { user, password }: { readonly user: string; readonly password: string },
    cnonce: string,
  ) {
    this.#hash = hash
    this.#service = service
    this.#user = user
    this.#password = password
    this.#cnonce = cnonce
  }

  answer(token: Uint8Array): SaslAnswer {
    const directives = parseDirectives(token)
    if (directives === undefined) return failed('an unreadable challenge')
    if (this.#expected === undefined) return this.#respond(directives)
    const isRight = isSameSecret(this.#expected, directives.get('rspauth') ?? '')
    if (!isRight) return failed('the other side does not know the password')
    return { outcome: 'done', token: null, user: this.#user }
  }

  #respond(directives: ReadonlyMap<string, string>): SaslAnswer {
    const nonce = directives.get('nonce')
    const qop = directives.get('qop') ?? 'auth'
    if (nonce === undefined || directives.get('algorithm') !== 'md5-sess') {
      return failed('a challenge without nonce or of another algorithm')
    }
    if (!qop.split(/[ ,]+/).includes('auth')) return failed(`a challenge with qop ${qop}`)
    const name = utf8Text(this.#user)
    const exchange: Exchange = {
      user: this.#user,
      password: this.#password,
      realm: directives.get('realm') ?? this.#service.realm,
      nonce,
      cnonce: this.#cnonce,
      authzid: name,
      uri: `${this.#service.protocol}/${this.#service.realm}`,
    }
    this.#expected = proofOf(this.#hash, exchange, '')
    const response = [
      'charset=utf-8',
      `username=${quoted(name)}`,
      `realm=${quoted(exchange.realm)}`,
      `nonce=${quoted(nonce)}`,
      `nc=${NONCE_COUNT}`,
      `cnonce=${quoted(this.#cnonce)}`,
      `digest-uri=${quoted(exchange.uri)}`,
      'maxbuf=65536',
      `response=${proofOf(this.#hash, exchange, 'AUTHENTICATE')}`,
      'qop=auth',
      `authzid=${quoted(name)}`,
    ]
    return { outcome: 'more', token: bytesOf(response.join(',')) }
  }
}

function failed(reason: string): SaslAnswer {
  return { outcome: 'failed', reason }
}

/**
 * The inputs of `proofOf`. `user` and `password` are ordinary text. The other fields hold the bytes
 * that were sent, with one character per byte.
 */
interface Exchange {
  readonly user: string
  readonly password: string
  readonly realm: string
  readonly nonce: string
  readonly cnonce: string
  readonly authzid: string | undefined
  readonly uri: string
}

/**
 * Returns the 32 hexadecimal digits with which one side proves that it knows the password. `method`
 * is '' for the server's proof.
 */
function proofOf(hash: Hash, exchange: Exchange, method: 'AUTHENTICATE' | ''): string {
  const md5 = (...parts: readonly string[]): string =>
    binaryOf(hash.digest('MD5', bytesOf(parts.join(':'))))
  const { user, password, realm, nonce, cnonce, authzid, uri } = exchange
  const secret = md5(narrowText(user), realm, narrowText(password))
  const key = md5(secret, nonce, cnonce, ...(authzid === undefined ? [] : [authzid]))
  return hex(md5(hex(key), nonce, NONCE_COUNT, cnonce, 'auth', hex(md5(method, uri))))
}

/**
 * Parses `name=value` or `name="value"` pairs that are joined by commas. Returns undefined if the
 * syntax is wrong or a name is repeated.
 */
function parseDirectives(token: Uint8Array): ReadonlyMap<string, string> | undefined {
  if (token.length > TOKEN_MAX_BYTES) return undefined
  const text = binaryOf(token)
  // The pattern is written so that each character can match in only one way, which avoids
  // backtracking. The sender isn't authenticated yet, so it must not be able to make parsing take
  // more than linear time.
  const directive = /[\s,]*([^\s,="]+)\s*=\s*(?:"((?:[^"\\]|\\[^])*)"|([^\s,"]+))\s*(?:,|$)/y
  const directives = new Map<string, string>()
  while (directive.lastIndex < text.length) {
    const match = directive.exec(text)
    if (match === null) return undefined
    const [, name = '', inQuotes, bare = ''] = match
    if (directives.has(name)) return undefined
    directives.set(name, inQuotes?.replaceAll(/\\([^])/g, '$1') ?? bare)
  }
  return directives
}

function quoted(text: string): string {
  return `"${text.replaceAll(/["\\]/g, '\\$&')}"`
}

/** Compares two secrets in constant time. */
function isSameSecret(a: string, b: string): boolean {
  if (a.length !== b.length) return false
  let difference = 0
  for (let i = 0; i < a.length; i++) difference |= a.charCodeAt(i) ^ b.charCodeAt(i)
  return difference === 0
}

/**
 * Encodes a user name or password for hashing. It uses ISO 8859-1 if all characters fit into that
 * encoding, and UTF-8 otherwise.
 */
function narrowText(text: string): string {
  // biome-ignore lint/suspicious/noControlCharactersInRegex: the first 256 characters
  return /^[\0-\xff]*$/.test(text) ? text : utf8Text(text)
}

/** Standard UTF-8, in which characters beyond U+FFFF take four bytes; Jute's encoding differs. */
function utf8Text(text: string): string {
  return binaryOf(plainUtf8Bytes(text.toWellFormed()))
}

function binaryOf(bytes: Uint8Array): string {
  return Array.from(bytes, byte => String.fromCharCode(byte)).join('')
}

function bytesOf(binary: string): Uint8Array {
  return Uint8Array.from(binary, character => character.charCodeAt(0))
}

function hex(binary: string): string {
  return Array.from(binary, byte => byte.charCodeAt(0).toString(16).padStart(2, '0')).join('')
}
