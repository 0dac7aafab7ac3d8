/** Logs in to Google Cloud with a service account's key or the Application Default Credentials. */
import { GoogleAuth, JWT, type JWTInput } from 'google-auth-library'
import { readText } from '../../node/io/disk/text-file.ts'
import { secretPath } from './secret-path.ts'
import { type AgentFor, type Environment, SILENT_MS } from './store-network.ts'

const KEY_FILE = 'GOOGLE_APPLICATION_CREDENTIALS'
const SCOPES = ['https://www.googleapis.com/auth/devstorage.read_write']

export class GcsLogin {
  readonly #env: Environment
  readonly #agent: AgentFor
  #known: { readonly text: string; readonly client: JWT | GoogleAuth } | undefined = undefined

  constructor(env: Environment, agent: AgentFor) {
    this.#env = env
    this.#agent = agent
  }

  /**
   * The headers that authorize a request. The library keeps the token until it expires. The file is
   * reread each time, so that a key can be rotated without a restart.
   */
  async headers(): Promise<Headers> {
    const file = secretPath(this.#env, KEY_FILE, 'file')
    const text = file === undefined ? '{}' : readText(file)
    if (this.#known?.text !== text) this.#known = { text, client: this.#clientFor(text) }
    let timer: NodeJS.Timeout | undefined
    // The library asks the metadata server without our agent, and without a timeout.
    const silence = new Promise<never>((_, reject) => {
      timer = setTimeout(() => reject(new Error('timed out waiting for a token')), SILENT_MS)
    })
    try {
      return await Promise.race([this.#known.client.getRequestHeaders(), silence])
    } catch (error) {
      this.forget()
      throw error
    } finally {
      clearTimeout(timer)
    }
  }

  /** Makes the next request get a new token. */
  forget(): void {
    this.#known = undefined
  }

  #clientFor(text: string): JWT | GoogleAuth {
    const clientOptions = { transporterOptions: { agent: this.#agent } }
    const credentials = this.#parsed(text)
    if (credentials.type !== 'service_account') {
      // Objects need no project. Without one here, the library would search for it, which takes
      // further permissions.
      const options = { scopes: SCOPES, projectId: 'unused', clientOptions }
      return new GoogleAuth(this.#env[KEY_FILE] ? { ...options, credentials } : options)
    }
    const client = new JWT({ scopes: SCOPES, ...clientOptions })
    client.fromJSON(credentials)
    return client
  }

  #parsed(text: string): JWTInput {
    try {
      return JSON.parse(text) as JWTInput
    } catch {
      // The parser's message would quote a part of the key.
      throw new Error(`${this.#env[KEY_FILE]} is not valid JSON`)
    }
  }
}
