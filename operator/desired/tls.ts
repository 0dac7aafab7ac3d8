/** The TLS part of pods and of their configuration. */

import { PORTS } from '../../lib/kubernetes/zk-cluster.ts'
import type { MemberTls } from '../api/member-tls.ts'
import type { ZkCluster } from '../api/objects.ts'
import type { ClientTls, ZkClusterSpec } from '../api/types.ts'
import { names, type PortName } from './names.ts'
import type { DesiredInput } from './settings.ts'

/** The names of the pod volumes that mount the TLS Secrets. */
export const TlsVolume = { clients: 'tls-clients', members: 'tls-members' } as const

const MOUNTS = '/etc/zkcluster'

type TlsVolumeName = (typeof TlsVolume)[keyof typeof TlsVolume]

interface TlsSecretNames {
  readonly clients?: ClientTls | undefined
  readonly members?: Pick<MemberTls, 'secretName'> | undefined
}

/** A Secret that pods mount, and the keys that it must contain. */
export interface TlsSecret {
  readonly volume: TlsVolumeName
  readonly name: string
  readonly keys: readonly string[]
}

/** Returns the TLS Secrets that newly created pods mount. */
export function tlsSecretsOf({ cluster, facts }: DesiredInput): readonly TlsSecret[] {
  return tlsSecrets({ clients: cluster.spec.tls?.clients, members: facts.memberTls })
}

/**
 * Returns the TLS Secrets that a pod mounts, with the keys that each must contain. A pod doesn't
 * start until these Secrets exist.
 */
export function tlsSecrets({ clients, members }: TlsSecretNames): readonly TlsSecret[] {
  const own = ['tls.key', 'tls.crt']
  const all = [...own, 'ca.crt']
  const secrets: TlsSecret[] = []
  if (clients?.secretName !== undefined) {
    const keys = clients.clientAuth === 'none' ? own : all
    secrets.push({ volume: TlsVolume.clients, name: clients.secretName, keys })
  }
  if (members !== undefined) {
    secrets.push({ volume: TlsVolume.members, name: members.secretName, keys: all })
  }
  return secrets
}

/** Whether the operator issues the certificates for the client port. */
export function managesClientTls({ meta, spec }: ZkCluster): boolean {
  const own = names.clientTls(meta.name)
  return spec.tls?.clients !== undefined && (spec.tls.clients.secretName ?? own) === own
}

export function tlsMountPath(volume: TlsVolumeName): string {
  return `${MOUNTS}/${volume}`
}

/**
 * The zoo.cfg key that makes the plaintext port accept TLS too. A member refuses to start if this
 * setting is on and there is no key store.
 */
const BOTH_ON_ONE_PORT = 'client.portUnification'

/**
 * The zoo.cfg key that makes the AdminServer accept TLS too, with the members' certificate. Users
 * can't set it, so it only gets into `spec.config` as a default of new ensembles.
 */
export const ADMIN_TLS_KEY = 'admin.portUnification'

export function hasAdminTls({ config }: ZkClusterSpec, memberTls: MemberTls | undefined): boolean {
  return memberTls !== undefined && config[ADMIN_TLS_KEY] === 'true'
}

/** Ports for clients. Connect strings use the first one. */
export function clientPorts({
  tls,
  config,
}: Pick<ZkClusterSpec, 'tls' | 'config'>): readonly [PortName, ...PortName[]] {
  if (tls?.clients === undefined) return ['client']
  if (tls.clients.plaintext) return ['client', 'secure']
  return config[BOTH_ON_ONE_PORT] === 'true' ? ['secure', 'client'] : ['secure']
}

/** Returns the port to use in connect strings. */
export function connectPort(spec: Pick<ZkClusterSpec, 'tls' | 'config'>): number {
  return PORTS[clientPorts(spec)[0]]
}

/** The zoo.cfg keys for TLS, if the cluster uses it. */
export function tlsConfig(
  { tls, config }: ZkClusterSpec,
  memberTls: MemberTls | undefined,
): Readonly<Record<string, string>> {
  const clients = tls?.clients
  return {
    ...(clients === undefined
      ? // `spec.config` may set this key before the Secret exists, or after `tls` was removed.
        BOTH_ON_ONE_PORT in config && { [BOTH_ON_ONE_PORT]: 'false' }
      : {
          secureClientPort: String(PORTS.secure),
          'ssl.clientAuth': clients.clientAuth,
          ...(clients.plaintext ? {} : { 'client.tlsRequired': 'true' }),
          ...tlsStoreSettings('ssl.', TlsVolume.clients, clients.clientAuth !== 'none'),
        }),
    ...(memberTls === undefined
      ? // Without a certificate, the AdminServer would stay closed.
        ADMIN_TLS_KEY in config && { [ADMIN_TLS_KEY]: 'false' }
      : {
          ...(memberTls.stage === 'required' ? {} : { portUnification: 'true' }),
          ...(memberTls.stage === 'accepted' ? {} : { sslQuorum: 'true' }),
          ...tlsStoreSettings('ssl.quorum.', TlsVolume.members, true),
        }),
  }
}

/**
 * Returns the zoo.cfg settings for the key store and the trust store. Both stores are in the
 * mounted Secret (node/io/tls/key-stores.ts).
 */
export function tlsStoreSettings(
  prefix: string,
  volume: TlsVolumeName,
  hasTrustStore: boolean,
): Readonly<Record<string, string>> {
  const stores = hasTrustStore ? ['keyStore', 'trustStore'] : ['keyStore']
  return Object.fromEntries(
    stores.flatMap(name => [
      [`${prefix}${name}.location`, tlsMountPath(volume)],
      [`${prefix}${name}.type`, 'PEM'],
    ]),
  )
}
