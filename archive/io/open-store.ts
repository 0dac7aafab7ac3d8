/** Chooses the store for a location. A vendor's library is loaded only for its own store. */
import { ArchiveError } from '../errors.ts'
import type { ObjectStore } from '../store.ts'
import { FolderStore } from './folder-store.ts'
import { refuseMisplacedSecrets } from './misplaced-secrets.ts'
import type { Environment } from './store-network.ts'

export function isUrl(location: string): boolean {
  return /^[a-z][a-z\d+]+:\/\//i.test(location)
}

/**
 * Opens a store without contacting it. Rejects with ArchiveError if the location or settings are
 * invalid.
 */
export async function openStore(location: string, env: Environment): Promise<ObjectStore> {
  refuseMisplacedSecrets(location, env)
  if (!isUrl(location) && location !== '') return new FolderStore(location)
  const [, scheme = '', first = '', rest = ''] = /^(\w+):\/\/([^/]+)(.*)$/.exec(location) ?? []
  const path = rest.split('/').filter(Boolean)
  switch (scheme.toLowerCase()) {
    case 's3': {
      const { S3Store } = await import('./s3-store.ts')
      return new S3Store(first, path.join('/'), env)
    }
    case 'gs': {
      const { GcsStore } = await import('./gcs-store.ts').catch(needs('google-auth-library@11'))
      return new GcsStore(first, path.join('/'), env)
    }
    case 'azure': {
      const container = path.shift()
      // The account becomes part of the host name that gets our token.
      if (container === undefined || !/^[a-z\d]{3,24}$/.test(first) || rest.includes('?')) break
      const { AzureStore } = await import('./azure-store.ts').catch(
        needs('@azure/storage-blob@12 @azure/identity@4'),
      )
      return new AzureStore(first, container, path.join('/'), env)
    }
  }
  // Azure's portal hands out URLs whose query is a credential.
  const shown = JSON.stringify(location.replace(/\?.*/, '?...'))
  const expected = 's3://bucket/path, gs://bucket/path, azure://account/container/path or a folder'
  throw new ArchiveError('target', `${shown} is no archive; expected ${expected}`)
}

/** Explains a failed import of libraries that the npm package leaves out (decision 26). */
function needs(packages: string): (error: NodeJS.ErrnoException) => never {
  return error => {
    if (error.code !== 'ERR_MODULE_NOT_FOUND') throw error
    const advice = `run \`npm install ${packages}\`, with -g if zkcluster is installed globally`
    throw new ArchiveError('target', `This store needs its vendor's library; ${advice}`)
  }
}
