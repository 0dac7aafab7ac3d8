/** An archive in a bucket of S3, or of a store that is compatible with it. */
import type { IncomingMessage } from 'node:http'
import {
  AbortMultipartUploadCommand,
  CompleteMultipartUploadCommand,
  CreateMultipartUploadCommand,
  DeleteObjectCommand,
  GetObjectCommand,
  PutObjectCommand,
  S3Client,
  type S3ServiceException,
  UploadPartCommand,
} from '@aws-sdk/client-s3'
import { errorMessageOf } from '../../lib/base/error-message.ts'
import {
  ArchiveError,
  coldStorageError,
  damagedObjectError,
  storeFailure,
  writeFailure,
} from '../errors.ts'
import { type ByteChunks, fullObjectName, type ListedObject, type ObjectStore } from '../store.ts'
import { listingPages } from './s3-listing.ts'
import { type EncryptionHeaders, encryptionHeaders, s3ClientConfig } from './s3-settings.ts'
import { type Environment, objectBody, SILENT_MS } from './store-network.ts'
import { inParts, md5Of, PART_BYTES } from './upload-parts.ts'

export class S3Store implements ObjectStore {
  readonly location: string
  readonly #client: S3Client
  readonly #bucket: string
  readonly #prefix: string
  readonly #encryption: EncryptionHeaders

  /** `path` has no slash at either end. */
  constructor(bucket: string, path: string, env: Environment) {
    this.#bucket = bucket
    this.#prefix = path === '' ? '' : `${path}/`
    this.location = `s3://${bucket}/${path}`.replace(/\/$/, '')
    this.#encryption = encryptionHeaders(env)
    this.#client = new S3Client(s3ClientConfig(env))
  }

  async list(prefix: string, after?: string): Promise<readonly ListedObject[]> {
    const objects: ListedObject[] = []
    const pages = listingPages(this.#client, {
      Bucket: this.#bucket,
      Prefix: this.#prefix + prefix,
      StartAfter: after && this.#prefix + after,
    })
    try {
      for await (const page of pages) {
        for (const { Key = '/', Size = 0, LastModified, StorageClass } of page) {
          // Some tools create an empty object for each folder.
          if (Key.endsWith('/')) continue
          objects.push({
            key: Key.slice(this.#prefix.length),
            bytes: Size,
            writtenMs: LastModified?.getTime() ?? 0,
            isCold: StorageClass === 'GLACIER' || StorageClass === 'DEEP_ARCHIVE',
          })
        }
      }
    } catch (error) {
      throw this.#failure(prefix, error)
    }
    return objects
  }

  async *read(key: string): AsyncGenerator<Uint8Array> {
    const request = this.#client.send(new GetObjectCommand(this.#at(key)))
    const { Body, ContentType } = await this.#call(key, request)
    const body = Body as IncomingMessage
    // Set our own timeout for the body, because the SDK's timeouts end when the headers have
    // arrived.
    body.setTimeout?.(SILENT_MS, () => body.destroy(new Error('the store has stopped sending')))
    try {
      yield* objectBody(body, ContentType)
    } catch (error) {
      throw this.#failure(key, error)
    }
  }

  async write(key: string, chunks: ByteChunks): Promise<void> {
    const at = this.#at(key)
    const client = this.#client
    const parts: { PartNumber: number; ETag: string | undefined }[] = []
    let UploadId: string | undefined
    try {
      for await (const Body of inParts(chunks)) {
        const content = { ...at, Body, ContentMD5: md5Of(Body).toString('base64') }
        if (parts.length === 0 && Body.length < PART_BYTES) {
          await client.send(new PutObjectCommand({ ...content, ...this.#encryption }))
          return
        }
        const begin = new CreateMultipartUploadCommand({ ...at, ...this.#encryption })
        UploadId ??= (await client.send(begin)).UploadId
        const PartNumber = parts.length + 1
        const { ETag } = await client.send(
          new UploadPartCommand({ ...content, UploadId, PartNumber }),
        )
        parts.push({ PartNumber, ETag })
      }
      const MultipartUpload = { Parts: parts }
      await client.send(new CompleteMultipartUploadCommand({ ...at, UploadId, MultipartUpload }))
    } catch (error) {
      // Abort the upload, because the store charges for abandoned parts.
      if (UploadId !== undefined) {
        await client
          .send(new AbortMultipartUploadCommand({ ...at, UploadId }))
          .catch(() => undefined)
      }
      const failure = this.#failure(key, error)
      const isPlain = this.#encryption.ServerSideEncryption === undefined
      const { name, $metadata } = error as Partial<S3ServiceException>
      const status = $metadata?.httpStatusCode
      if (!isPlain || name !== 'AccessDenied') throw writeFailure(failure, status)
      const hint =
        'if the bucket demands encryption, set ZK_S3_ENCRYPTION or the field `encryption`'
      throw writeFailure(new ArchiveError('store', `${failure.message}; ${hint}`), status)
    }
  }

  /**
   * Deletes one object. We don't use bulk deletes, because different stores require different
   * checksums on such a request.
   */
  async remove(key: string): Promise<void> {
    await this.#client.send(new DeleteObjectCommand(this.#at(key))).catch((error: Error) => {
      // Some stores report an error for a missing object, although S3 itself doesn't.
      if (error.name !== 'NoSuchKey') throw this.#failure(key, error)
    })
  }

  #at(key: string): { readonly Bucket: string; readonly Key: string } {
    return { Bucket: this.#bucket, Key: this.#prefix + key }
  }

  async #call<T>(key: string, request: Promise<T>): Promise<T> {
    return await request.catch((error: unknown) => {
      throw this.#failure(key, error)
    })
  }

  #failure(key: string, error: unknown): ArchiveError {
    if (error instanceof ArchiveError) return error
    const { name, code } = error as NodeJS.ErrnoException
    if (name === 'NoSuchKey') return damagedObjectError(fullObjectName(this, key), 'is missing')
    if (name === 'InvalidObjectState') return coldStorageError(fullObjectName(this, key))
    return storeFailure(
      fullObjectName(this, key),
      name === 'Error' ? undefined : name,
      errorMessageOf(error) || code,
    )
  }
}
