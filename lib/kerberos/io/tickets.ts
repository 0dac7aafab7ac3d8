/**
 * Keeps the tickets of one principal up to date. A child process fetches them, so a slow KDC blocks
 * nothing here.
 */
import { spawn } from 'node:child_process'
import { existsSync } from 'node:fs'
import type { Socket } from 'node:net'
import { join } from 'node:path'
import { backoffMs } from '../../base/backoff.ts'
import { KerberosError, type KerberosLogin } from '../ports.ts'
import { GssapiClient, type GssapiClientStart } from '../sasl-gssapi.ts'
import { ClientContext } from './gss.ts'
import { loadGssLibrary } from './library.ts'
import type { Ticket, TicketRequest, TicketResponse } from './ticket-messages.ts'

/**
 * The time limit for fetching tickets. The library tries each KDC of the realm for up to ten
 * seconds.
 */
const KDC_LIMIT_MS = 60_000
/**
 * A ticket is renewed once this fraction of its lifetime has passed. Renewing so early lets logins
 * keep working even if the KDC is down for the rest of the lifetime.
 */
const RENEWAL_SHARE = 0.25
/**
 * A ticket isn't used when it has less than this time left. The Kerberos library counts whole
 * seconds, so it might consider such a ticket expired. It would then block while it asks the KDC
 * for a new one.
 */
const LAST_MS = 2000
const RETRY_FIRST_MS = 1000
const RETRY_MAX_MS = 30_000
/**
 * The minimum time between two attempts to replace a ticket that a server has refused. Each attempt
 * starts a child process. If the server also refuses the new tickets, this limit keeps every log-in
 * from starting such a process.
 */
const REFUSED_REST_MS = 10_000

/** The ticket for one service, and the state of its renewal. Times are on the monotonic clock. */
class Entry {
  ticket: Ticket | undefined = undefined
  /** Why the last attempt failed, or undefined if it brought a ticket. */
  failure: string | undefined = undefined
  renewAtMs = 0
  /** The earliest time for another attempt. */
  retryAtMs = 0
  retries = 0
  refusedAtMs: number = Number.NEGATIVE_INFINITY
  attempt: Promise<void> | undefined = undefined

  get valid(): Ticket | undefined {
    return Date.now() < (this.ticket?.endsAtMs ?? 0) - LAST_MS ? this.ticket : undefined
  }

  get isDue(): boolean {
    const nowMs = performance.now()
    if (this.attempt !== undefined || nowMs < this.retryAtMs) return false
    return this.valid === undefined || nowMs >= this.renewAtMs
  }

  /** Records the result of an attempt. The old ticket is kept until there is a new one. */
  take(result: TicketResponse[number]): void {
    const nowMs = performance.now()
    this.attempt = undefined
    if ('failure' in result) {
      this.failure = result.failure
      this.retryAtMs = nowMs + backoffMs(RETRY_FIRST_MS, RETRY_MAX_MS, this.retries++)
      return
    }
    this.ticket = result
    this.failure = undefined
    this.renewAtMs = nowMs + (result.endsAtMs - Date.now()) * RENEWAL_SHARE
    this.retryAtMs = nowMs + RETRY_FIRST_MS
    this.retries = 0
  }
}

/**
 * Receives the result of an attempt to fetch tickets for `services`. `failure` is undefined if the
 * attempt succeeded.
 */
export type TicketReport = (services: readonly string[], failure: string | undefined) => void

export class TicketCache {
  readonly #login: KerberosLogin
  readonly #report: TicketReport
  readonly #entries = new Map<string, Entry>()

  /** Throws KerberosError if the library is missing. */
  constructor(login: KerberosLogin, report: TicketReport = () => {}) {
    loadGssLibrary()
    this.#login = login
    this.#report = report
  }

  /** The principal that the tickets belong to, or undefined until the first one has arrived. */
  get principal(): string | undefined {
    return [...this.#entries.values()].find(entry => entry.ticket !== undefined)?.ticket?.client
  }

  /**
   * Starts fetching the tickets that are missing or due for renewal, without waiting for the KDC.
   */
  renew(services: readonly string[]): void {
    const due = [...new Set(services)].filter(service => this.#entryOf(service).isDue)
    if (due.length === 0) return
    const attempt = request({ login: this.#login, services: due }).then(response => {
      for (const [i, service] of due.entries()) this.#entryOf(service).take(response[i]!)
      const failureOf = (service: string): string | undefined => this.#entryOf(service).failure
      for (const failure of new Set(due.map(failureOf))) {
        const same = due.filter(service => failureOf(service) === failure)
        this.#report(same, failure)
      }
    })
    for (const service of due) this.#entryOf(service).attempt = attempt
  }

  /**
   * Begins a log-in. Waits for the KDC only if there is no valid ticket. Rejects with
   * KerberosError.
   */
  async open(service: string): Promise<GssapiClientStart> {
    const entry = this.#entryOf(service)
    this.renew([service])
    if (entry.valid === undefined) await entry.attempt
    const ticket = entry.valid
    if (ticket === undefined) {
      throw new KerberosError(`no ticket for ${service}: ${entry.failure ?? 'Ticket expired'}`)
    }
    const refused = (): boolean => entry.ticket !== ticket || this.#replace(service)
    return GssapiClient.open(new ClientContext(ticket.tickets, ticket.service), refused)
  }

  /** Replaces a ticket that a server has refused. Returns whether a new ticket is being fetched. */
  #replace(service: string): boolean {
    const entry = this.#entryOf(service)
    const nowMs = performance.now()
    if (nowMs - entry.refusedAtMs >= REFUSED_REST_MS) {
      entry.refusedAtMs = nowMs
      entry.renewAtMs = 0
      entry.retryAtMs = 0
      this.renew([service])
    }
    return entry.attempt !== undefined
  }

  #entryOf(service: string): Entry {
    let entry = this.#entries.get(service)
    if (entry === undefined) this.#entries.set(service, (entry = new Entry()))
    return entry
  }
}

/**
 * Returns the path of the ticket program. In the source tree, the program is next to this file. In
 * dist/, it has its own folder next to the other bundles.
 */
function program(): string {
  const source = join(import.meta.dirname, 'ticket-process.ts')
  return existsSync(source) ? source : join(import.meta.dirname, '../kerberos/ticket-process.js')
}

/**
 * Fetches tickets in a child process, and never rejects. The child doesn't keep this process alive,
 * and ends when this process ends.
 */
async function request(wanted: TicketRequest): Promise<TicketResponse> {
  try {
    return JSON.parse(await outputOf([program(), JSON.stringify(wanted)])) as TicketResponse
  } catch (error) {
    return wanted.services.map(() => ({ failure: (error as Error).message }))
  }
}

function outputOf(args: readonly string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    // Don't pass on options such as a debugger's port or a tracing agent, which are meant for this
    // process.
    const env = { ...process.env, NODE_OPTIONS: '' }
    const child = spawn(process.execPath, args, { env, stdio: ['ignore', 'pipe', 'pipe'] })
    child.on('error', reject)
    if (child.pid === undefined) return
    const kill = (): void => void child.kill('SIGKILL')
    const limit = setTimeout(() => {
      reject(new Error(`no answer from a KDC within ${KDC_LIMIT_MS / 1000} seconds`))
      kill()
    }, KDC_LIMIT_MS)
    let [output, errors] = ['', '']
    child.stdout.setEncoding('utf8').on('data', (text: string) => (output += text))
    child.stderr.setEncoding('utf8').on('data', (text: string) => (errors += text))
    process.once('exit', kill)
    child.once('close', (code, signal) => {
      clearTimeout(limit)
      process.off('exit', kill)
      const cause = /^\w*Error.*/m.exec(errors)?.[0] ?? signal ?? `exit code ${code}`
      if (code === 0) resolve(output)
      else reject(new Error(`the process that gets tickets has failed: ${cause}`))
    })
    for (const each of [limit, child, child.stdout as Socket, child.stderr as Socket]) each.unref()
  })
}
