/** Reads the details that an AdminServer shows only to a caller who may read every znode. */
import { LoginWithheld, withheldLines } from '../../../lib/base/io/login-route.ts'
import { askHttp, askHttpAs, commandUrl } from '../../../lib/base/io/query-member.ts'
import type { AdminAnswer } from '../../../lib/wire/admin-answers.ts'

/** The logins that the running command has not sent. It continues without the details. */
const withheld = new Map<string, LoginWithheld>()

/** Returns the lines that tell the user why details are missing, and forgets them. */
export function takeWithheldLogins(): readonly string[] {
  const lines = withheldLines([...withheld.values()])
  withheld.clear()
  return lines
}

/**
 * Runs a reading command, and repeats it with `auth` if the member asks for a login. Other members
 * never get the credentials. If the login is refused or can't be sent safely, the answer has
 * `needs_login`. Rejects if no AdminServer answers.
 */
export async function askWithLogin(
  admin: string,
  command: string,
  limitMs: number,
  auth: string | undefined,
): Promise<AdminAnswer> {
  const url = commandUrl(admin, command)
  const read = ({ status, text }: { status: number; text: string }): AdminAnswer => {
    if (status === 401 || status === 403) return { error: 'a login is needed', needs_login: true }
    if (status === 200 && text.startsWith('{')) return JSON.parse(text) as AdminAnswer
    throw new Error(`${admin} answers with the HTTP status ${status}`)
  }
  const answer = read(await askHttp(url, limitMs))
  if (answer['needs_login'] !== true || auth === undefined) return answer
  try {
    return read(await askHttpAs(url, limitMs, auth))
  } catch (error) {
    if (!(error instanceof LoginWithheld)) throw error
    withheld.set(admin, error)
    return { ...answer, login_withheld: true }
  }
}
