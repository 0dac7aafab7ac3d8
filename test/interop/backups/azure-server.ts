/** Azurite with one account and one container. */
import { mkdtempSync } from 'node:fs'
import { Agent } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ContainerClient, StorageSharedKeyCredential } from '@azure/storage-blob'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { azuriteEntry } from '../peers/azurite.ts'
import { type Emulator, runEmulator } from './emulator.ts'

export const AZURE_URL = 'azure://account/backups'
export const AZURE_KEY: string = btoa('made-up')

export interface AzureServer extends Emulator {
  readonly container: ContainerClient
}

/** `host` is an address of this machine. */
export async function startAzure(host: string = '127.0.0.1'): Promise<AzureServer> {
  const entry = await azuriteEntry()
  const [port] = await freePorts(1)
  const endpoint = `http://${host}:${port}/account`
  // With an agent of its own, the client ignores this machine's proxy.
  const options = { retryOptions: { maxTries: 1 }, agent: new Agent() }
  const login = new StorageSharedKeyCredential('account', AZURE_KEY)
  const container = new ContainerClient(`${endpoint}/backups`, login, options)
  // The library is usually released before Azurite knows its version of the API. The tests' own
  // client sends that version, unlike the store.
  const flags = ['--skipApiVersionCheck', '--disableTelemetry', '--inMemoryPersistence', '--silent']
  const stop = await runEmulator(
    process.execPath,
    [entry, '--blobHost', host, '--blobPort', String(port), ...flags],
    mkdtempSync(join(tmpdir(), 'zkcluster-azure-')),
    () => container.createIfNotExists(),
    { AZURITE_ACCOUNTS: `account:${AZURE_KEY}` },
  )
  const keys = { AZURE_STORAGE_KEY: AZURE_KEY, AZURE_STORAGE_SAS_TOKEN: '', ZK_AZURE_KEYS: '' }
  return { endpoint, env: { ...keys, ZK_AZURE_ENDPOINT: endpoint, no_proxy: '*' }, container, stop }
}
