/**
 * Parses JAAS files as Java does: sections of login modules with their options.
 *
 *     Server {
 *       org.apache.zookeeper.server.auth.DigestLoginModule required
 *       user_bob="secret";
 *     };
 */
import { EXPECTED_ENCODING, isMisencoded } from './encoding.ts'

interface LoginModule {
  readonly className: string
  readonly options: ReadonlyMap<string, string>
}

/** The sections by name. A section may have several modules. */
export type JaasSections = ReadonlyMap<string, readonly LoginModule[]>

/**
 * Thrown for a syntax error. The message names the line and what was expected, but never quotes the
 * text, which may be a secret.
 */
export class JaasError extends Error {
  constructor(line: number, valid: string) {
    super(`line ${line}: expected ${valid}`)
    this.name = 'JaasError'
  }
}

const FLAG = /^(required|requisite|sufficient|optional)$/i
/** Matches one token. As in Java, a single slash also starts a comment. */
const TOKEN =
  /(?<blank>\s+|\/\*[^]*?\*\/|\/(?!\*).*)|"(?<quoted>(?:[^"\\\n]|\\.)*)"|(?<word>[\w.$*\u00a0-\uffff-]+)|(?<sign>[{};=])/y

interface Token {
  readonly kind: 'quoted' | 'word' | 'sign' | 'end'
  readonly text: string
  readonly line: number
}

/** Parses a JAAS file. Throws JaasError if its syntax is invalid. */
export function parseJaas(text: string): JaasSections {
  const tokens = new Tokens(text)
  const sections = new Map<string, readonly LoginModule[]>()
  while (!tokens.isAtEnd) {
    const name = tokens.takeText('the name of a section')
    if (sections.has(name.text)) throw new JaasError(name.line, 'a section that comes once')
    tokens.takeSign('{')
    const modules: LoginModule[] = []
    while (!tokens.takeIf('}')) modules.push(parseModule(tokens))
    tokens.takeSign(';')
    sections.set(name.text, modules)
  }
  return sections
}

function parseModule(tokens: Tokens): LoginModule {
  const className = tokens.takeText('the class of a login module, or }').text
  const flag = tokens.takeText('required')
  if (!FLAG.test(flag.text)) {
    throw new JaasError(flag.line, 'required, requisite, sufficient or optional')
  }
  const options = new Map<string, string>()
  while (!tokens.takeIf(';')) {
    const name = tokens.takeText('an option, or ; behind the last one').text
    tokens.takeSign('=')
    options.set(name, tokens.takeText('a value in quotation marks').text)
  }
  return { className, options }
}

/** Returns the value of a system property, or undefined if it isn't set. */
export type SystemPropertyLookup = (name: string) => string | undefined

/** Thrown if `${name}` refers to a system property that is missing or empty. */
export class MissingProperty extends Error {
  constructor(name: string) {
    super(`\${${name}} is no system property; expected -D${name}=<value>`)
    this.name = 'MissingProperty'
  }
}

/**
 * Replaces `${name}` with the value of a system property, as Java does. `${/}` becomes a slash, and
 * `${{...}}` is left as it is. Throws MissingProperty if the property isn't set. Java refuses the
 * whole file in that case. We call this function only for the values that we use, so a missing
 * property elsewhere in the file does no harm.
 */
export function expandSystemProperties(text: string, propertyOf: SystemPropertyLookup): string {
  return text.replaceAll(
    /\$\{\{(?:[^]*?\}\}|[^]*$)|\$\{(?:([^}]*)\}|[^}]*$)/g,
    (whole, name?: string) => {
      if (name === undefined) return whole
      if (name === '/') return '/'
      const value = propertyOf(name)
      if (value === undefined || value === '') throw new MissingProperty(name)
      return value
    },
  )
}

const ESCAPE = /\\([0-3][0-7]{0,2}|[4-7][0-7]?|.)/g
const ESCAPED: Readonly<Record<string, string>> = {
  a: '\u0007',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
}

function unescape(code: string): string {
  return /^[0-7]/.test(code)
    ? String.fromCharCode(Number.parseInt(code, 8))
    : (ESCAPED[code] ?? code)
}

class Tokens {
  readonly #tokens: readonly Token[]
  #at = 0

  constructor(text: string) {
    this.#tokens = [...tokensOf(text)]
  }

  get isAtEnd(): boolean {
    return this.#next.kind === 'end'
  }

  get #next(): Token {
    return this.#tokens[this.#at]!
  }

  takeIf(sign: string): boolean {
    const { kind, text } = this.#next
    if (kind !== 'sign' || text !== sign) return false
    this.#at++
    return true
  }

  takeSign(sign: string): void {
    if (!this.takeIf(sign)) throw new JaasError(this.#next.line, sign)
  }

  takeText(what: string): Token {
    const token = this.#next
    if (token.kind !== 'word' && token.kind !== 'quoted') throw new JaasError(token.line, what)
    this.#at++
    return token
  }
}

function* tokensOf(text: string): Generator<Token> {
  let line = 1
  for (let at = 0; at < text.length; at = TOKEN.lastIndex) {
    TOKEN.lastIndex = at
    const match = TOKEN.exec(text)
    const { quoted, word, sign } = match?.groups ?? {}
    if (isMisencoded(quoted ?? word ?? text[at]!)) throw new JaasError(line, EXPECTED_ENCODING)
    if (match === null) throw new JaasError(line, 'a word, or text in quotation marks that close')
    if (quoted !== undefined) {
      const plain = quoted.replaceAll(ESCAPE, (_, code: string) => unescape(code))
      yield { kind: 'quoted', text: plain, line }
    } else if (word !== undefined) {
      yield { kind: 'word', text: word, line }
    } else if (sign !== undefined) {
      yield { kind: 'sign', text: sign, line }
    }
    line += match[0].split('\n').length - 1
  }
  yield { kind: 'end', text: '', line }
}
