/**
 * Recognises the places to which a typo moves a password. Messages and answers quote settings, and
 * the AdminServer serves them without a login. We never search for the passwords themselves,
 * because a hidden word in a well-known path would reveal the password too.
 */
import { REDACTED_TEXT } from './secret.ts'

/** The beginning of a second setting that holds a secret, in the value of another one. */
const SECOND_SETTING = new RegExp(
  [
    String.raw`(?:passw(?:or)?d|superDigest)\w{0,20} ?=`,
    String.raw`(?:Store\.password|superDigest|superPassword)[:\s]`,
    String.raw`-D[\w.-]{0,80}(?:pass|pwd|secret|token|digest|credential)[\w.-]{0,40}=`,
  ].join('|'),
  'i',
)
const SECRET_WORD = /pass|pwd|\bpw\b|secret|digest|credential|token/i
/** Matches more than `SECOND_SETTING`, because a false match here only hides a harmless value. */
const ASSIGNED_SECRET = /((?:password|secret|digest|token)\w{0,20} ?[=:]).*/is
const LOGIN_IN_URL = /(:\/\/)[^\s/]{1,200}@/g
const TRAILING_COMMENT = /(\s(?:#|\/\/|;))(.*)/s

/** These keys name a file, but people also take them for the place of the password itself. */
const PASSWORD_FILE = /passwordPath$|PASSWORDS?_FILE$/
/** These keys name a path, and usually stand next to a password, which may slip into their line. */
const BESIDE_PASSWORD = /Store\.location$|^(zookeeper\.)?dashboard\.credentials$/
/** A valid value of these keys is a short word. */
const FORMAT_OF_SECRET = /Store\.type$|\.digestAlg$/
const FORMAT_NAME = /^(jks|pem|p12|pfx|pkcs|bcfks|jceks|sha|md)[\d -]*$/i

export function soundsSecret(text: string): boolean {
  return SECRET_WORD.test(text)
}

/**
 * Removes the secret from a value that has swallowed the next setting, because a line break or a
 * blank is missing. Returns any other value as it is.
 */
export function withoutSecondSetting(value: string): string {
  const match = SECOND_SETTING.exec(value)
  return match === null ? value : value.slice(0, match.index + match[0].length) + REDACTED_TEXT
}

/** Returns what may be shown of the value of a key or variable that isn't meant for a secret. */
export function quotableValue(key: string, value: string): string {
  const shown = withoutSecondSetting(value)
    .replace(LOGIN_IN_URL, `$1${REDACTED_TEXT}@`)
    .replace(ASSIGNED_SECRET, `$1${REDACTED_TEXT}`)
    .replace(TRAILING_COMMENT, (whole, sign: string, comment: string) =>
      soundsSecret(comment) ? `${sign} ${REDACTED_TEXT}` : whole,
    )
  const isSuspect =
    PASSWORD_FILE.test(key) ||
    (BESIDE_PASSWORD.test(key) && !looksLikePath(value)) ||
    (FORMAT_OF_SECRET.test(key) && !FORMAT_NAME.test(value))
  return isSuspect && value !== '' ? REDACTED_TEXT : shown
}

/**
 * Hides the rest of an unknown name after "password", because that is the value if `=` is
 * missing.
 */
export function quotableName(name: string): string {
  return name.replace(/(password|superDigest)(?!s?(_FILE|Path)?$).+/is, `$1${REDACTED_TEXT}`)
}

/** A password in Base64 may contain slashes too, but it has no dots, and rarely begins with one. */
export function looksLikePath(value: string): boolean {
  return /^\.{0,2}\/(?![\w+/]{15,}=+$)|\.(jks|pem|p12|pfx|bcfks|crt|key)$/i.test(value)
}
