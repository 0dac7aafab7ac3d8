/** A member's AdminServer, as the tools use it. io/admin-client.ts has the implementation. */

export interface HttpAnswer {
  readonly status: number
  readonly text: string
}

export interface AdminRequest {
  /** The value of the Authorization header. */
  readonly auth?: string | undefined
  /** Commands that change something need a POST. */
  readonly method?: 'POST'
  readonly json?: object | undefined
}

export interface AdminServer {
  /** Its `host:port`, or the URL that the user has given. JSON shows the AdminServer as this. */
  readonly address: string
  /** Runs a command without a login. Returns undefined after any failure. */
  ask(command: string, limitMs?: number): Promise<Readonly<Record<string, unknown>> | undefined>
  /** Rejects if no answer comes, and with LoginWithheld if the login can't be sent safely. */
  send(command: string, limitMs: number, request?: AdminRequest): Promise<HttpAnswer>
}
