/** An archive in a bucket of S3, or of a store that is compatible with it. */
import { createHash } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import type { IncomingMessage } from 'node:http'
import { join } from 'node:path'
import {
  AbortMultipartUploadCommand,
  CompleteMultipartUploadCommand,
  CreateMultipartUploadCommand,
  DeleteObjectCommand,
  GetObjectCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  S3Client,
  type S3ClientConfig,
  UploadPartCommand,
} from '@aws-sdk/client-s3'
import { readText } from '../../node/io/disk/text-file.ts'
import { ArchiveError, damaged, inColdStorage, messageOf } from '../errors.ts'
import { type Chunks, type Listed, placeOf, type Store } from '../store.ts'

export type Environment = Readonly<Record<string, string | undefined>>

/** With 10,000 parts an object may have 80 GB. Some stores need parts of equal size. */
const PART_BYTES: number = 8 << 20
const CONNECT_MS = 5000
const SILENT_MS = 30_000

export class S3Store implements Store {
  readonly location: string
  readonly #client: S3Client
  readonly #bucket: string
  readonly #prefix: string

  /** `path` has no slash at either end. */
  constructor(bucket: string, path: string, env: Environment) {
    this.#bucket = bucket
    this.#prefix = path === '' ? '' : `${path}/`
    this.location = `s3://${bucket}/${path}`.replace(/\/$/, '')
    this.#client = new S3Client(configOf(env))
  }

  async list(prefix: string, after?: string): Promise<readonly Listed[]> {
    const objects: Listed[] = []
    const StartAfter = after && this.#prefix + after
    const input = { Bucket: this.#bucket, Prefix: this.#prefix + prefix, StartAfter }
    let token: string | undefined
    do {
      const command = new ListObjectsV2Command({ ...input, ContinuationToken: token })
      const page = await this.#call(prefix, this.#client.send(command))
      for (const { Key = '/', Size = 0, LastModified, StorageClass } of page.Contents ?? []) {
        // Some tools create an empty object for each folder.
        if (Key.endsWith('/')) continue
        objects.push({
          key: Key.slice(this.#prefix.length),
          bytes: Size,
          writtenMs: LastModified?.getTime() ?? 0,
          isCold: StorageClass === 'GLACIER' || StorageClass === 'DEEP_ARCHIVE',
        })
      }
      token = page.IsTruncated === true ? page.NextContinuationToken : undefined
    } while (token !== undefined)
    return objects
  }

  async *read(key: string): AsyncGenerator<Uint8Array> {
    const { Body } = await this.#call(key, this.#client.send(new GetObjectCommand(this.#at(key))))
    const body = Body as IncomingMessage
    // The time-outs of the SDK end with the headers.
    body.setTimeout?.(SILENT_MS, () => body.destroy(new Error('the store has stopped sending')))
    try {
      yield* body
    } catch (error) {
      throw this.#failure(key, error)
    }
  }

  async write(key: string, chunks: Chunks): Promise<void> {
    const at = this.#at(key)
    const client = this.#client
    const parts: { PartNumber: number; ETag: string | undefined }[] = []
    let UploadId: string | undefined
    try {
      for await (const Body of inParts(chunks)) {
        const content = { ...at, Body, ContentMD5: createHash('md5').update(Body).digest('base64') }
        if (parts.length === 0 && Body.length < PART_BYTES) {
          await client.send(new PutObjectCommand(content))
          return
        }
        UploadId ??= (await client.send(new CreateMultipartUploadCommand(at))).UploadId
        const PartNumber = parts.length + 1
        const { ETag } = await client.send(
          new UploadPartCommand({ ...content, UploadId, PartNumber }),
        )
        parts.push({ PartNumber, ETag })
      }
      const MultipartUpload = { Parts: parts }
      await client.send(new CompleteMultipartUploadCommand({ ...at, UploadId, MultipartUpload }))
    } catch (error) {
      // Abandoned parts cost money.
      if (UploadId !== undefined) {
        await client
          .send(new AbortMultipartUploadCommand({ ...at, UploadId }))
          .catch(() => undefined)
      }
      throw this.#failure(key, error)
    }
  }

  /** One by one: stores disagree about the checksum that a request for many objects needs. */
  async remove(key: string): Promise<void> {
    await this.#call(key, this.#client.send(new DeleteObjectCommand(this.#at(key))))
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
    if (name === 'NoSuchKey') return damaged(placeOf(this, key), 'is missing')
    if (name === 'InvalidObjectState') return inColdStorage(placeOf(this, key))
    const words = [name === 'Error' ? undefined : name, messageOf(error) || code]
    return new ArchiveError('store', `${placeOf(this, key)}: ${words.filter(Boolean).join(': ')}`)
  }
}

/** The variables of stores.md. The SDK reads its other variables and files itself. */
function configOf(env: Environment): S3ClientConfig {
  const endpoint = env['AWS_ENDPOINT_URL_S3'] || env['AWS_ENDPOINT_URL']
  const region = env['AWS_REGION'] || env['AWS_DEFAULT_REGION']
  const ca = env['AWS_CA_BUNDLE']
  const keys = env['ZK_S3_KEYS']
  return {
    ...(endpoint ? { endpoint, forcePathStyle: env['ZK_S3_VIRTUAL_HOSTS'] !== 'true' } : {}),
    ...(region || !env['AWS_PROFILE'] ? { region: region || 'us-east-1' } : {}),
    ...(keys ? { credentials: async () => keysIn(keys) } : {}),
    followRegionRedirects: true,
    // Many stores refuse the checksums that the SDK sends by default.
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
    requestHandler: {
      connectionTimeout: CONNECT_MS,
      socketTimeout: SILENT_MS,
      ...(ca ? { httpsAgent: { keepAlive: true, ca: readText(ca) } } : {}),
    },
  }
}

/** The files of a mounted Secret. They expire at once, so that each request reads them again. */
function keysIn(folder: string) {
  const read = (name: string): string => readFileSync(join(folder, name), 'utf8').trim()
  const hasToken = existsSync(join(folder, 'AWS_SESSION_TOKEN'))
  return {
    accessKeyId: read('AWS_ACCESS_KEY_ID'),
    secretAccessKey: read('AWS_SECRET_ACCESS_KEY'),
    ...(hasToken ? { sessionToken: read('AWS_SESSION_TOKEN') } : {}),
    expiration: new Date(),
  }
}

/** All parts but the last have PART_BYTES. */
async function* inParts(chunks: Chunks): AsyncGenerator<Buffer> {
  let kept: Uint8Array[] = []
  let length = 0
  for await (const chunk of chunks) {
    kept.push(chunk)
    for (length += chunk.length; length >= PART_BYTES; length -= PART_BYTES) {
      const all = Buffer.concat(kept)
      kept = [all.subarray(PART_BYTES)]
      yield all.subarray(0, PART_BYTES)
    }
  }
  if (length > 0) yield Buffer.concat(kept)
}
