/**
 * Reads the environment variables that stores.md lists. The SDK reads its other variables and files
 * itself.
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { rootCertificates } from 'node:tls'
import type { PutObjectRequest, S3ClientConfig } from '@aws-sdk/client-s3'
import {
  loadConfig,
  NODE_REGION_CONFIG_FILE_OPTIONS,
  NODE_REGION_CONFIG_OPTIONS,
} from '@smithy/core/config'
import { readText } from '../../node/io/disk/text-file.ts'
import { ArchiveError } from '../errors.ts'
import { secretPath } from './secret-path.ts'
import { type Environment, proxiesOf, SILENT_MS, TRUSTS_INTERMEDIATES } from './store-network.ts'

const CONNECT_MS = 5000

/**
 * Builds the configuration of the S3 client. Requests to STS use the same proxy and CAs. Throws
 * ArchiveError for invalid settings.
 */
export function s3ClientConfig(env: Environment): S3ClientConfig {
  const endpoint = env['AWS_ENDPOINT_URL_S3'] || env['AWS_ENDPOINT_URL']
  const region = env['AWS_REGION'] || env['AWS_DEFAULT_REGION']
  const ca = env['AWS_CA_BUNDLE']
  const keys = env['ZK_S3_KEYS']
  // Without static keys, the credentials may come from AWS's token service (STS), which uses a
  // public CA. So trust the public CAs in addition to the store's private CA.
  const publicCas = keys || env['AWS_ACCESS_KEY_ID'] ? [] : rootCertificates
  // Without the timeout, a connection to a proxy that never answers would stay open forever.
  const agent = { keepAlive: true, timeout: SILENT_MS, proxyEnv: proxiesOf(env) }
  return {
    ...(endpoint ? { endpoint, forcePathStyle: env['ZK_S3_VIRTUAL_HOSTS'] !== 'true' } : {}),
    region: region || regionOfProfile(),
    ...(keys ? { credentials: async () => keysIn(env) } : {}),
    followRegionRedirects: true,
    // Many stores refuse the checksums that the SDK sends by default.
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
    // Don't send `Expect: 100-continue`. With that header, the SDK sends large uploads through an
    // agent that ignores our proxy and CAs.
    expectContinueHeader: false,
    requestHandler: {
      connectionTimeout: CONNECT_MS,
      socketTimeout: SILENT_MS,
      httpAgent: agent,
      httpsAgent: {
        ...agent,
        ...TRUSTS_INTERMEDIATES,
        ...(ca ? { ca: [readText(ca), ...publicCas] } : {}),
      },
    },
  }
}

/**
 * Looks up the region as the SDK does, except for its last resort. The SDK would ask EC2's metadata
 * server and then fail, but stores other than Amazon S3 rarely need a region.
 */
function regionOfProfile(): () => Promise<string> {
  const options = { ...NODE_REGION_CONFIG_OPTIONS, default: 'us-east-1' }
  return loadConfig(options, NODE_REGION_CONFIG_FILE_OPTIONS)
}

/**
 * Reads credentials from the files of a mounted Secret. The credentials are marked as already
 * expired, so that the SDK calls this function again for each request.
 */
function keysIn(env: Environment) {
  const folder = secretPath(env, 'ZK_S3_KEYS', 'folder')!
  const read = (name: string): string => readText(join(folder, name)).trim()
  const hasToken = existsSync(join(folder, 'AWS_SESSION_TOKEN'))
  return {
    accessKeyId: read('AWS_ACCESS_KEY_ID'),
    secretAccessKey: read('AWS_SECRET_ACCESS_KEY'),
    ...(hasToken ? { sessionToken: read('AWS_SESSION_TOKEN') } : {}),
    expiration: new Date(),
  }
}

export type EncryptionHeaders = Pick<PutObjectRequest, 'ServerSideEncryption' | 'SSEKMSKeyId'>

const METHODS = ['AES256', 'aws:kms', 'aws:kms:dsse'] as const

/**
 * Returns the encryption headers for uploads. Reads need none. Throws ArchiveError for invalid
 * settings.
 */
export function encryptionHeaders(env: Environment): EncryptionHeaders {
  const key = env['ZK_S3_KMS_KEY_ID'] || undefined
  const wanted = env['ZK_S3_ENCRYPTION'] || (key && 'aws:kms')
  if (wanted === undefined) return {}
  const methods = METHODS.filter(each => key === undefined || each !== 'AES256')
  const method = methods.find(each => each === wanted)
  if (method !== undefined) return { ServerSideEncryption: method, SSEKMSKeyId: key }
  const expected = `expected ${methods.join(' or ')}${key ? ' with ZK_S3_KMS_KEY_ID' : ''}`
  throw new ArchiveError('target', `ZK_S3_ENCRYPTION is ${JSON.stringify(wanted)}; ${expected}`)
}
