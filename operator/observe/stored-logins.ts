/** Reads the passwords of a cluster from its Secret `<name>-logins`. */
import { decodeBase64 } from '../../lib/wire/base64.ts'
import { decodeUtf8 } from '../../lib/wire/utf8.ts'
import { textAt } from '../api/read.ts'

export const LOGINS_STATE_KEY = 'state.json'

export interface Login {
  /** The uid of the login's ZkUser. */
  readonly uid: string
  readonly name: string
  readonly password: string
  /** The revision of the logins (`Logins.revision`) in which the user got this password. */
  readonly since: number
  readonly previous?: string | undefined
  /** The subject of the user's certificate, and the one that goes with the previous password. */
  readonly subject?: string | undefined
  readonly previousSubject?: string | undefined
  /** The revision of the logins (`Logins.revision`) in which the user got the current `subject`. */
  readonly subjectSince?: number
  /** The user's subtrees, separated by commas. Absent if the user isn't confined. */
  readonly subtrees?: string | undefined
  /**
   * The revision of the logins (`Logins.revision`) in which the user got the current `subtrees`.
   */
  readonly subtreesSince?: number
}

export interface Logins {
  /**
   * The version number of the logins, which members report once they have loaded them. It is the
   * time of the last change, so it keeps increasing even if the Secret is recreated.
   */
  readonly revision: number
  readonly placeholder: string
  readonly member: { readonly name: string; readonly password: string }
  readonly users: readonly Login[]
}

/** Reads the logins, or returns undefined if the Secret is missing or damaged. */
export function storedLogins(secret: unknown): Logins | undefined {
  try {
    const found = JSON.parse(secretText(secret, LOGINS_STATE_KEY) ?? '') as Logins | null
    if (Array.isArray(found?.users)) return found
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
  }
  return undefined
}

export function secretText(secret: unknown, key: string): string | undefined {
  const encoded = textAt(secret, 'data', key)
  if (encoded === undefined) return undefined
  const bytes = decodeBase64(encoded)
  return decodeUtf8(bytes, 0, bytes.length)
}
