/** An archive in a container of Azure Blob Storage. */
import { createHash, randomBytes } from 'node:crypto'
import type { Readable } from 'node:stream'
import type { BlockBlobClient, ContainerClient, RestError } from '@azure/storage-blob'
import { errorMessageOf } from '../../lib/base/error-message.ts'
import {
  ArchiveError,
  coldStorageError,
  damagedObjectError,
  storeFailure,
  writeFailure,
} from '../errors.ts'
import { type ByteChunks, fullObjectName, type ListedObject, type ObjectStore } from '../store.ts'
import { azureLogin } from './azure-login.ts'
import { type Environment, objectBody, wrongServiceError } from './store-network.ts'
import { inParts, md5Of, PART_BYTES } from './upload-parts.ts'

/** Azure allows 5,000, but parsing that much XML at once would delay our answers to the leader. */
const PAGE_SIZE = 1000

export class AzureStore implements ObjectStore {
  readonly location: string
  readonly #container: () => ContainerClient
  readonly #prefix: string

  /** `path` has no slash at either end. */
  constructor(account: string, container: string, path: string, env: Environment) {
    this.#prefix = path === '' ? '' : `${path}/`
    this.location = `azure://${account}/${container}/${path}`.replace(/\/$/, '')
    this.#container = azureLogin(account, container, env)
  }

  /** Azure lists soft-deleted blobs, old versions and unfinished uploads only on request. */
  async list(prefix: string, after?: string): Promise<readonly ListedObject[]> {
    const objects: ListedObject[] = []
    try {
      const listing = this.#container().listBlobsFlat({
        prefix: this.#prefix + prefix,
        includeMetadata: true,
        ...(after ? { startFrom: this.#prefix + after } : {}),
      })
      for await (const { segment } of listing.byPage({ maxPageSize: PAGE_SIZE })) {
        for (const { name, properties, metadata } of segment.blobItems) {
          // Some tools, and accounts with a hierarchical namespace, have a blob for each folder.
          if (name.endsWith('/') || metadata?.['hdi_isfolder'] === 'true') continue
          objects.push({
            key: name.slice(this.#prefix.length),
            bytes: properties.contentLength ?? 0,
            writtenMs: properties.lastModified.getTime(),
            // Despite their names, the tiers Cool and Cold can be read at once.
            isCold: properties.accessTier === 'Archive',
          })
        }
      }
    } catch (error) {
      // A region without the version of the API that `startFrom` needs refuses the request.
      if (after && (error as RestError).statusCode === 400) return await this.list(prefix)
      // The library trips over the missing parts of any other document.
      const isOther = error instanceof TypeError && error.message.includes('segment')
      throw this.#failure(prefix, isOther ? wrongServiceError('not a list of objects') : error)
    }
    return objects
  }

  async *read(key: string): AsyncGenerator<Uint8Array> {
    try {
      const { readableStreamBody, contentType } = await this.#blob(key).download()
      yield* objectBody(readableStreamBody as Readable, contentType)
    } catch (error) {
      throw this.#failure(key, error)
    }
  }

  /** A failed upload can't be aborted. Azure discards its blocks after a week. */
  async write(key: string, chunks: ByteChunks): Promise<void> {
    const blocks: string[] = []
    const whole = createHash('md5')
    // Tools such as rclone check their copies against this checksum.
    const checksum = () => ({ blobHTTPHeaders: { blobContentMD5: whole.digest() } })
    try {
      for await (const part of inParts(chunks)) {
        whole.update(part)
        if (blocks.length === 0 && part.length < PART_BYTES) {
          await this.#blob(key).upload(part, part.length, checksum())
          return
        }
        // All uploads of a blob share its blocks, so numbered IDs would mix two uploads.
        const id = randomBytes(18).toString('base64')
        const transactionalContentMD5 = md5Of(part)
        await this.#blob(key).stageBlock(id, part, part.length, { transactionalContentMD5 })
        blocks.push(id)
      }
      await this.#blob(key).commitBlockList(blocks, checksum())
    } catch (error) {
      throw writeFailure(this.#failure(key, error), (error as RestError).statusCode)
    }
  }

  async remove(key: string): Promise<void> {
    try {
      await this.#blob(key).deleteIfExists()
    } catch (error) {
      throw this.#failure(key, error)
    }
  }

  #blob(key: string): BlockBlobClient {
    return this.#container().getBlockBlobClient(this.#prefix + key)
  }

  #failure(key: string, error: unknown): ArchiveError {
    if (error instanceof ArchiveError) return error
    const object = fullObjectName(this, key)
    const { code, statusCode } = error as { code?: string; statusCode?: number }
    if (code === 'BlobNotFound') return damagedObjectError(object, 'is missing')
    if (code === 'BlobArchived' || code === 'BlobBeingRehydrated') return coldStorageError(object)
    const expiredMs = statusCode === 403 ? expiryOfSas(error as RestError) : undefined
    if (expiredMs !== undefined) {
      const when = new Date(expiredMs).toISOString()
      return storeFailure(object, `the SAS token expired at ${when}; create a new one`)
    }
    // Without the request's ID and time, the status stays the same while the failure does.
    const message = errorMessageOf(error).replace(/\s*RequestId:.*/s, '')
    return storeFailure(object, code ?? statusCode?.toString(), message)
  }
}

/**
 * Returns when the SAS token of a refused request expired, or undefined if it hasn't. Azure's own
 * message blames the signature.
 */
function expiryOfSas({ request, response }: RestError): number | undefined {
  const query = new URLSearchParams(request?.url.split('?')[1])
  // `ske` is the end of the key that signed the token. If a token takes its times from a stored
  // access policy, only the details of the answer name them.
  const stated = /expiry(?: time)? \[([^\]]+)\]/i.exec(response?.bodyAsText ?? '')?.[1]
  const ends = [query.get('se'), query.get('ske'), stated].map(text => Date.parse(text ?? ''))
  const past = ends.filter(endMs => endMs <= Date.now())
  return past.length === 0 ? undefined : Math.min(...past)
}
