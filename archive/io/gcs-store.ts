/**
 * An archive in a bucket of Google Cloud Storage, through its JSON API
 * (https://cloud.google.com/storage/docs/json_api). Decision 26 says why we don't use
 * `@google-cloud/storage`.
 */
import { createHash, randomUUID } from 'node:crypto'
import type { Readable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import { gaxios } from 'google-auth-library'
import { errorMessageOf } from '../../lib/base/error-message.ts'
import { ArchiveError, damagedObjectError, storeFailure, writeFailure } from '../errors.ts'
import { type ByteChunks, fullObjectName, type ListedObject, type ObjectStore } from '../store.ts'
import { GcsLogin } from './gcs-login.ts'
import {
  type AgentFor,
  agentsOf,
  type Environment,
  objectBody,
  wrongServiceError,
} from './store-network.ts'
import { inParts } from './upload-parts.ts'

/** These add up to more than a second, because an object can be written only once a second. */
const RETRY_DELAYS_MS = [100, 500, 1500]
/** The status with which a resumable upload asks for more. */
const INCOMPLETE = 308
const BINARY = 'application/octet-stream'

interface Page {
  readonly kind?: string
  readonly nextPageToken?: string
  readonly items?: readonly { name: string; size?: string; timeCreated: string }[]
}

export class GcsStore implements ObjectStore {
  readonly location: string
  readonly #objects: string
  readonly #uploads: string
  readonly #prefix: string
  readonly #agent: AgentFor
  readonly #login: GcsLogin

  /** `path` has no slash at either end. */
  constructor(bucket: string, path: string, env: Environment) {
    this.#prefix = path === '' ? '' : `${path}/`
    this.location = `gs://${bucket}/${path}`.replace(/\/$/, '')
    const endpoint = (env['ZK_GCS_ENDPOINT'] || 'https://storage.googleapis.com').replace(
      /\/+$/,
      '',
    )
    const objects = `storage/v1/b/${encodeURIComponent(bucket)}/o`
    this.#objects = `${endpoint}/${objects}`
    this.#uploads = `${endpoint}/upload/${objects}`
    this.#agent = agentsOf(env)
    this.#login = new GcsLogin(env, this.#agent)
  }

  /** Google lists soft-deleted objects and old versions only on request. */
  async list(prefix: string, after?: string): Promise<readonly ListedObject[]> {
    const objects: ListedObject[] = []
    const query = {
      prefix: this.#prefix + prefix,
      maxResults: 1000,
      fields: 'kind,nextPageToken,items(name,size,timeCreated)',
      ...(after ? { startOffset: this.#prefix + after } : {}),
    }
    let pageToken: string | undefined
    try {
      do {
        const params = pageToken ? { ...query, pageToken } : query
        const { data } = await this.#send<Page>({ url: this.#objects, params })
        // The page of a proxy or a wrong endpoint must not pass for an empty archive.
        if (data.kind !== 'storage#objects') throw wrongServiceError('not a list of objects')
        for (const { name, size = 0, timeCreated } of data.items ?? []) {
          // Some tools create an empty object for each folder.
          if (name.endsWith('/')) continue
          objects.push({
            key: name.slice(this.#prefix.length),
            bytes: Number(size),
            // Each write creates the object anew, whereas `updated` also follows its metadata.
            writtenMs: Date.parse(timeCreated),
            // Even the storage class Archive can be read at once.
            isCold: false,
          })
        }
        pageToken = data.nextPageToken
      } while (pageToken)
    } catch (error) {
      throw this.#failure(prefix, error)
    }
    return objects
  }

  async *read(key: string): AsyncGenerator<Uint8Array> {
    try {
      const url = `${this.#urlOf(key)}?alt=media`
      const { data, headers } = await this.#send<Readable>({ url, responseType: 'stream' })
      yield* objectBody(data, headers.get('content-type'))
    } catch (error) {
      await this.#failUnlessMissing(key, error)
      throw damagedObjectError(fullObjectName(this, key), 'is missing')
    }
  }

  /** An unfinished upload is invisible and free of charge, and expires after a week. */
  async write(key: string, chunks: ByteChunks): Promise<void> {
    const name = this.#prefix + key
    const whole = createHash('md5')
    let session: string | undefined
    let offset = 0
    // Each part is held back until the next one arrives, because the last must be marked as such.
    let held: Buffer = Buffer.alloc(0)
    try {
      for await (const part of inParts(chunks)) {
        if (held.length > 0) {
          session ??= await this.#beginUpload(name)
          await this.#sendPart(session, offset, held)
          offset += held.length
        }
        held = part
        whole.update(part)
      }
      const md5 = whole.digest('base64')
      if (session === undefined) await this.#sendWhole(name, held, md5)
      else await this.#sendPart(session, offset, held, md5)
    } catch (error) {
      throw writeFailure(this.#failure(key, error), statusOf(error))
    }
  }

  async remove(key: string): Promise<void> {
    await this.#send({ method: 'DELETE', url: this.#urlOf(key) }).catch((error: unknown) =>
      this.#failUnlessMissing(key, error),
    )
  }

  /**
   * A 404 may also mean a missing bucket, or come from a gateway. So it needs Google's own words,
   * or a listing that lacks the object, because compatible stores use other words.
   */
  async #failUnlessMissing(key: string, error: unknown): Promise<void> {
    if (statusOf(error) !== 404) throw this.#failure(key, error)
    if (errorMessageOf(error).includes('No such object')) return
    if ((await this.list(key)).some(each => each.key === key)) throw this.#failure(key, error)
  }

  async #sendWhole(name: string, content: Buffer, md5Hash: string): Promise<void> {
    const boundary = randomUUID()
    const head = (type: string): string => `--${boundary}\r\nContent-Type: ${type}\r\n\r\n`
    const start = `${head('application/json')}${JSON.stringify({ name, md5Hash })}\r\n${head(BINARY)}`
    await this.#send({
      method: 'POST',
      url: `${this.#uploads}?uploadType=multipart`,
      headers: { 'content-type': `multipart/related; boundary=${boundary}` },
      data: Buffer.concat([Buffer.from(start), content, Buffer.from(`\r\n--${boundary}--\r\n`)]),
    })
  }

  /** Starts a resumable upload, and returns the URL of its session. */
  async #beginUpload(name: string): Promise<string> {
    const url = `${this.#uploads}?uploadType=resumable`
    const { headers } = await this.#send({
      method: 'POST',
      url,
      data: { name, contentType: BINARY },
    })
    // Stay with our endpoint, even if it is a private one and the answer names the public one.
    return this.#uploads + new URL(headers.get('location') ?? '').search
  }

  /** The last part comes with the `md5` of the whole object. */
  async #sendPart(url: string, offset: number, part: Buffer, md5?: string): Promise<void> {
    const end = offset + part.length
    // The store may keep only the beginning of a part.
    for (let from = offset; ; ) {
      const { status, headers } = await this.#send({
        method: 'PUT',
        url,
        headers: {
          'content-range': `bytes ${from}-${end - 1}/${md5 ? end : '*'}`,
          ...(md5 ? { 'x-goog-hash': `md5=${md5}` } : {}),
        },
        data: part.subarray(from - offset),
        validateStatus: each => each === INCOMPLETE || (md5 !== undefined && each < 300),
      })
      const stored = Number(headers.get('range')?.split('-')[1] ?? -1) + 1
      if (md5 ? status !== INCOMPLETE : stored === end) return
      if (!(from < stored && stored < end)) throw new Error(`the upload stopped at byte ${stored}`)
      from = stored
    }
  }

  /** Every request is safe to repeat. An upload ignores the bytes that it already has. */
  async #send<T>(request: gaxios.GaxiosOptions): Promise<gaxios.GaxiosResponse<T>> {
    for (let attempt = 0; ; attempt++) {
      // The metadata server answers 404 for an unknown account, which is not a missing object.
      const login = await this.#login.headers().catch((cause: unknown) => {
        throw new Error(`cannot log in: ${errorMessageOf(cause)}`, { cause })
      })
      const headers = gaxios.Gaxios.mergeHeaders(login, request.headers)
      try {
        // After a failure, the library's redactor would search the upload for secrets, which blocks
        // the process for seconds. We only show the error's message anyway.
        const options = { headers, agent: this.#agent, errorRedactor: false } as const
        return await gaxios.request<T>({ ...request, ...options })
      } catch (error) {
        const status = statusOf(error)
        if (status === 401) this.#login.forget()
        const mayPass = status === undefined || status >= 500 || [401, 408, 429].includes(status)
        const delayMs = RETRY_DELAYS_MS[attempt]
        if (!mayPass || delayMs === undefined) throw error
        await sleep(delayMs)
      }
    }
  }

  #urlOf(key: string): string {
    return `${this.#objects}/${encodeURIComponent(this.#prefix + key)}`
  }

  #failure(key: string, error: unknown): ArchiveError {
    if (error instanceof ArchiveError) return error
    return storeFailure(
      fullObjectName(this, key),
      statusOf(error)?.toString(),
      errorMessageOf(error),
    )
  }
}

function statusOf(error: unknown): number | undefined {
  return error instanceof gaxios.GaxiosError ? error.response?.status : undefined
}
