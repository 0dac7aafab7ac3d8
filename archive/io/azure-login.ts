/** Logs in to Azure Blob Storage with an account key, a SAS token or an identity of Entra ID. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import {
  DefaultAzureCredential,
  type DefaultAzureCredentialOptions,
  type TokenCredential,
  WorkloadIdentityCredential,
} from '@azure/identity'
import {
  ContainerClient,
  newPipeline,
  type RequestPolicyFactory,
  StorageSharedKeyCredential,
} from '@azure/storage-blob'
import { readText } from '../../node/io/disk/text-file.ts'
import { secretPath } from './secret-path.ts'
import { type AgentFor, agentsOf, type Environment } from './store-network.ts'

const KEY = 'AZURE_STORAGE_KEY'
const SAS = 'AZURE_STORAGE_SAS_TOKEN'

/** The library's default delays add up to 16 s, which would hide an outage from the status. */
const RETRIES = { maxTries: 4, retryDelayInMs: 500 }

/**
 * The library names its newest version of the API, which a region may not have yet. An update of
 * the library could then stop all backups. This version is the first that knows the tier Cold.
 */
const API_VERSION = '2021-12-02'
/** Only a listing that begins at a given key needs this version, and the store can do without. */
const START_FROM_VERSION = '2026-02-06'

const WITH_API_VERSION: RequestPolicyFactory = {
  create: next => ({
    sendRequest: request => {
      const hasStart = new URL(request.url).searchParams.has('startFrom')
      request.headers.set('x-ms-version', hasStart ? START_FROM_VERSION : API_VERSION)
      return next.sendRequest(request)
    },
  }),
}

/**
 * Returns a function that gives the container's client. It rereads a mounted Secret each time, so
 * that keys can be rotated without a restart.
 */
export function azureLogin(
  account: string,
  container: string,
  env: Environment,
): () => ContainerClient {
  const endpoint = env['ZK_AZURE_ENDPOINT'] || `https://${account}.blob.core.windows.net`
  const url = `${endpoint.replace(/\/+$/, '')}/${encodeURIComponent(container)}`
  const agentFor = agentsOf(env)
  const clientWith = ({ key, sas }: Keys): ContainerClient => {
    const options = { retryOptions: RETRIES, agent: agentFor(new URL(url)) }
    const login = () =>
      key ? new StorageSharedKeyCredential(account, key) : identityOf(env, agentFor)
    const pipeline = newPipeline(sas ? undefined : login(), options)
    pipeline.factories.push(WITH_API_VERSION)
    return new ContainerClient(sas ? `${url}?${sas.replace(/^\?/, '')}` : url, pipeline)
  }
  let known: (Keys & { readonly client: ContainerClient }) | undefined
  return () => {
    const keys = keysOf(env)
    if (known === undefined || known.key !== keys.key || known.sas !== keys.sas) {
      known = { ...keys, client: clientWith(keys) }
    }
    return known.client
  }
}

interface Keys {
  readonly key: string | undefined
  readonly sas: string | undefined
}

function keysOf(env: Environment): Keys {
  const folder = secretPath(env, 'ZK_AZURE_KEYS', 'folder')
  if (!folder) return { key: env[KEY], sas: env[SAS] }
  const [key, sas] = [KEY, SAS]
    .map(name => join(folder, name))
    .map(file => (existsSync(file) ? readText(file).trim() : undefined))
  // A misspelt key must not make us fall back to the machine's identity.
  if (!key && !sas) throw new Error(`the Secret in ${folder} has neither ${KEY} nor ${SAS}`)
  return { key, sas }
}

/** The library reads the other variables of an identity from the process. */
function identityOf(env: Environment, agentFor: AgentFor): TokenCredential {
  const options: DefaultAzureCredentialOptions = {
    // Otherwise the library asks the public cloud about an AZURE_AUTHORITY_HOST that it doesn't
    // know, which a private cloud can't do.
    disableInstanceDiscovery: true,
    additionalPolicies: [
      {
        position: 'perCall',
        policy: {
          name: 'zkclusterAgent',
          sendRequest: (request, next) => {
            request.agent = agentFor(new URL(request.url))
            return next(request)
          },
        },
      },
    ],
  }
  // If a workload identity fails, report its error instead of trying all other kinds of login.
  return env['AZURE_FEDERATED_TOKEN_FILE']
    ? new WorkloadIdentityCredential(options)
    : new DefaultAzureCredential(options)
}
