/** Chooses the store for a location. The AWS SDK is loaded only for buckets. */
import { ArchiveError } from '../errors.ts'
import type { Store } from '../store.ts'
import { FolderStore } from './folder-store.ts'
import type { Environment } from './s3-settings.ts'

export function isUrl(location: string): boolean {
  return /^[a-z][a-z\d+]+:\/\//i.test(location)
}

/**
 * Opens a store without contacting it. Rejects with ArchiveError if the location or settings are
 * invalid.
 */
export async function openStore(location: string, env: Environment): Promise<Store> {
  if (!isUrl(location) && location !== '') return new FolderStore(location)
  const [, bucket, path = ''] = /^s3:\/\/([^/]+)(\/.*)?$/i.exec(location) ?? []
  if (bucket === undefined) {
    const expected =
      'expected s3://bucket/path or a folder; docs/operate/stores.md has GCS, Azure and others'
    throw new ArchiveError('target', `${JSON.stringify(location)} is no archive; ${expected}`)
  }
  const { S3Store } = await import('./s3-store.ts')
  return new S3Store(bucket, path.split('/').filter(Boolean).join('/'), env)
}
