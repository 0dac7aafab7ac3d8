/**
 * Builds what the members need to serve the dashboard: the zoo.cfg keys, a volume that mounts the
 * dashboard's password, and a Service.
 */
import { omitUndefined } from '../../lib/base/omit-undefined.ts'
import { PORTS } from '../../lib/kubernetes/zk-cluster.ts'
import { KINDS } from '../api/kinds.ts'
import type { Manifest, ManifestPart } from '../api/manifest.ts'
import type { ZkClusterSpec } from '../api/types.ts'
import { servingSelector } from './labels.ts'
import { ownedManifest } from './manifest.ts'
import { names } from './names.ts'
import type { DesiredInput } from './settings.ts'

const VOLUME = 'dashboard'
const MOUNT = '/etc/zkcluster/dashboard'
const SERVICE_PORT = 80

/**
 * The zoo.cfg keys of the dashboard. Without `spec.dashboard` there are none, so that users can
 * configure the dashboard themselves in `spec.config`.
 */
export function dashboardConfig({ dashboard }: ZkClusterSpec): Readonly<Record<string, string>> {
  if (dashboard === undefined) return {}
  return {
    'dashboard.enabled': 'true',
    'dashboard.writable': String(dashboard.writable),
    'dashboard.port': String(PORTS.dashboard),
    'dashboard.credentials': MOUNT,
  }
}

/**
 * The volume with the dashboard's password. It is optional, so if the Secret is missing, members
 * still serve clients and the dashboard rejects every login.
 */
export function dashboardVolumes({ dashboard }: ZkClusterSpec): readonly ManifestPart[] {
  if (dashboard === undefined) return []
  return [{ name: VOLUME, secret: { secretName: dashboard.secretName, optional: true } }]
}

export function dashboardMounts({ dashboard }: ZkClusterSpec): readonly ManifestPart[] {
  return dashboard === undefined ? [] : [{ name: VOLUME, mountPath: MOUNT, readOnly: true }]
}

/** The dashboard's Service, or undefined if the spec asks for none. */
export function dashboardService(input: DesiredInput): Manifest | undefined {
  const { meta, spec } = input.cluster
  if (spec.dashboard === undefined) return undefined
  const { type, annotations, nodePort, ...rest } = spec.dashboard.service
  const port = { name: 'http', port: SERVICE_PORT, targetPort: 'dashboard', protocol: 'TCP' }
  const body = {
    type,
    selector: servingSelector(meta.name),
    // Include unready members. Without a quorum no member is ready, and that is exactly when people
    // need the dashboard.
    publishNotReadyAddresses: true,
    ...rest,
    ports: [{ ...port, ...omitUndefined({ nodePort }) }],
  }
  return ownedManifest(
    input,
    KINDS.service,
    names.dashboard(meta.name),
    { spec: body },
    { annotations },
  )
}
