/** The operator's settings, from environment variables. */
import { hostname } from 'node:os'
import type { Labels } from '../api/manifest.ts'
import type { OperatorSettings } from '../desired/settings.ts'

export interface Environment {
  readonly settings: OperatorSettings
  /** Namespaces to watch; `['']` means all. */
  readonly namespaces: readonly string[]
  /** Whether the operator may list and watch its own Secrets, instead of reading each by name. */
  readonly watchesSecrets: boolean
  readonly podName: string
  /**
   * The name of the Lease. If several operators in a namespace use the same Lease, only one of them
   * is active.
   */
  readonly leaseName: string
  readonly leaseLabels: Labels
  readonly healthPort: number
  readonly metricsPort: number
  /** How many ensembles may take the operator's image at once; 0 means any number. */
  readonly upgradesMax: number
  readonly logLevel: string
  readonly ratePerSecond: number
  /**
   * If true, the pods that the operator creates must not access their Kubernetes node, run as root,
   * or use other clusters' Secrets (desired/pod-guard.ts).
   */
  readonly guardsPods: boolean
  /**
   * If true, the operator asks the API server whether it runs on OpenShift, and sets
   * `settings.givesUsers` accordingly.
   */
  readonly detectsOpenShift: boolean
}

/**
 * Reads the settings. For an invalid one, throws an Error that names the variable, its value and
 * what is expected.
 */
export function readEnvironment(env: Readonly<Record<string, string | undefined>>): Environment {
  const text = (name: string, otherwise: string): string => env[name] || otherwise
  const image = env['ZKCLUSTER_NODE_IMAGE']
  if (image === undefined || image === '') {
    throw new Error('ZKCLUSTER_NODE_IMAGE is not set; expected the image of members')
  }
  return {
    settings: {
      image,
      operatorNamespace: text('POD_NAMESPACE', 'default'),
      clusterDomain: text('ZKCLUSTER_CLUSTER_DOMAIN', 'cluster.local'),
      givesUsers: text('ZKCLUSTER_GIVES_USERS', 'false') === 'true',
    },
    namespaces: text('ZKCLUSTER_NAMESPACES', '')
      .split(',')
      .map(name => name.trim()),
    watchesSecrets: text('ZKCLUSTER_WATCHES_SECRETS', 'false') === 'true',
    podName: text('POD_NAME', hostname()),
    leaseName: text('ZKCLUSTER_LEASE', 'zkcluster-operator'),
    leaseLabels: labels('ZKCLUSTER_LEASE_LABELS', text('ZKCLUSTER_LEASE_LABELS', '')),
    healthPort: port('ZKCLUSTER_HEALTH_PORT', text('ZKCLUSTER_HEALTH_PORT', '8081')),
    metricsPort: port('ZKCLUSTER_METRICS_PORT', text('ZKCLUSTER_METRICS_PORT', '8080')),
    upgradesMax: limit('ZKCLUSTER_MAX_UPGRADES', text('ZKCLUSTER_MAX_UPGRADES', '1')),
    logLevel: text('LOG_LEVEL', 'info'),
    guardsPods: text('ZKCLUSTER_GUARDS_PODS', 'false') === 'true',
    detectsOpenShift: env['ZKCLUSTER_GIVES_USERS'] === 'auto',
    ratePerSecond: rate('ZKCLUSTER_RATE', text('ZKCLUSTER_RATE', '10')),
  }
}

function labels(name: string, value: string): Labels {
  const pairs = value.split(',').filter(pair => pair !== '')
  return Object.fromEntries(
    pairs.map(pair => {
      const [, key, text = ''] = /^([^=]+)=([^=]*)$/.exec(pair) ?? []
      if (key === undefined) throw new Error(`${name}=${value}: expected key=value,key=value`)
      return [key, text]
    }),
  )
}

function port(name: string, value: string): number {
  const number = Number(value)
  if (Number.isInteger(number) && number >= 0 && number <= 65535) return number
  throw new Error(`${name}=${value}: expected a port from 0 to 65535`)
}

function limit(name: string, value: string): number {
  if (/^\d+$/.test(value)) return Number(value)
  throw new Error(`${name}=${value}: expected a number of ensembles, or 0 for no limit`)
}

function rate(name: string, value: string): number {
  const number = Number(value)
  if (number > 0 && number <= 1000) return number
  throw new Error(`${name}=${value}: expected reconciliations per second, above 0 and up to 1000`)
}
