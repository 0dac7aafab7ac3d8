/** The login that `zk` sends to an AdminServer, and the details for which it needs one. */
import type { AdminServer, HttpAnswer } from '../../../lib/base/admin-server.ts'
import { LoginWithheld, withheldLines } from '../../../lib/base/io/login-route.ts'
import { DEFAULT_AUTH } from '../../../lib/base/io/query-member.ts'
import type { AdminAnswer } from '../../../lib/wire/status/admin-answers.ts'
import type { ConnectionSettings } from '../settings.ts'

/** Builds the Authorization header, with a space between the scheme and the credentials. */
export function adminAuth({ options }: Pick<ConnectionSettings, 'options'>): string {
  const [first] = options.auth ?? []
  const given = first && `${first.scheme} ${String(first.auth)}`
  return process.env['ZK_ADMIN_AUTH'] ?? given ?? DEFAULT_AUTH
}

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
  admin: AdminServer,
  command: string,
  limitMs: number,
  auth: string | undefined,
): Promise<AdminAnswer> {
  const read = ({ status, text }: HttpAnswer): AdminAnswer => {
    if (status === 401 || status === 403) return { error: 'a login is needed', needs_login: true }
    if (status === 200 && text.startsWith('{')) return JSON.parse(text) as AdminAnswer
    throw new Error(`${admin.address} answers with the HTTP status ${status}`)
  }
  const answer = read(await admin.send(command, limitMs))
  if (answer['needs_login'] !== true || auth === undefined) return answer
  try {
    const whole = read(await admin.send(command, limitMs, { auth }))
    return whole['needs_login'] === true ? answer : whole
  } catch (error) {
    if (!(error instanceof LoginWithheld)) throw error
    withheld.set(admin.address, error)
    return { ...answer, login_withheld: true }
  }
}
