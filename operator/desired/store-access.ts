/** What the archiver's pod and a restore's pod need to reach the store of the backups. */
import type { Labels, ManifestPart } from '../api/manifest.ts'
import type { BackupDestination } from '../api/types.ts'

export interface Mount {
  readonly name: string
  readonly mountPath: string
  readonly source: ManifestPart
  readonly subPath?: string | undefined
}

interface Access {
  readonly location: string
  readonly labels: Labels
  readonly env: readonly ManifestPart[]
  readonly mounts: readonly Mount[]
}

const ARCHIVE = '/archive'

/** Unlike the AWS SDK, the other libraries would ask a proxy for the node's metadata server. */
const METADATA_SERVER = '169.254.169.254'

type Vendor = 's3' | 'gs' | 'azure'

/** `keys` is the folder of the mounted Secret, and `ca` the file of the private CA. */
type VariablesOf = (
  place: BackupDestination,
  keys: string | undefined,
  ca: string | undefined,
) => Readonly<Record<string, string | undefined>>

const VARIABLES: Readonly<Record<Vendor, VariablesOf>> = {
  s3: (place, keys, ca) => ({
    // Use the variable that is specific to S3, because AWS_ENDPOINT_URL would also redirect
    // requests to STS.
    AWS_ENDPOINT_URL_S3: place.endpoint,
    AWS_ENDPOINT_URL_STS: place.stsEndpoint,
    AWS_REGION: place.region,
    AWS_CA_BUNDLE: ca,
    ZK_S3_KEYS: keys,
    ZK_S3_VIRTUAL_HOSTS: place.virtualHosts === true ? 'true' : undefined,
    ZK_S3_ENCRYPTION: place.encryption,
    ZK_S3_KMS_KEY_ID: place.kmsKeyId,
  }),
  gs: ({ endpoint }, keys, ca) => ({
    ZK_GCS_ENDPOINT: endpoint,
    ZK_ARCHIVE_CA_BUNDLE: ca,
    GOOGLE_APPLICATION_CREDENTIALS: keys && `${keys}/credentials.json`,
    // GKE's metadata server may not answer a new pod for a few seconds, and the library would
    // remember forever that there is none.
    METADATA_SERVER_DETECTION: keys ? undefined : 'assume-present',
  }),
  azure: ({ endpoint, serviceAccountAnnotations }, keys, ca) => ({
    ZK_AZURE_ENDPOINT: endpoint,
    ZK_ARCHIVE_CA_BUNDLE: ca,
    ZK_AZURE_KEYS: keys,
    // Azure's webhook would set these too, but only in a new pod. This way, a corrected ID replaces
    // the pod.
    AZURE_CLIENT_ID: serviceAccountAnnotations?.['azure.workload.identity/client-id'],
    AZURE_TENANT_ID: serviceAccountAnnotations?.['azure.workload.identity/tenant-id'],
  }),
}

/**
 * Escapes each `$`, because Kubernetes would expand `$(NAME)` in arguments and environment
 * variables.
 */
function literal(text: string): string {
  return text.replaceAll('$', '$$$$')
}

export function accessTo(place: BackupDestination): Access {
  const { url = '', claimName, path, secretName, caSecretName } = place
  if (claimName !== undefined) {
    const source = { persistentVolumeClaim: { claimName } }
    const mounts = [{ name: 'archive', mountPath: ARCHIVE, source, subPath: path }]
    return { location: ARCHIVE, labels: {}, env: [], mounts }
  }
  const proxy = place.proxySecretName
    ? { secretKeyRef: { name: place.proxySecretName, key: 'url' } }
    : place.proxy
  const vendor = (['gs', 'azure'] as const).find(each => url.startsWith(`${each}://`)) ?? 's3'
  const [keys, authority] = [`/etc/zkcluster/${vendor}-keys`, `/etc/zkcluster/${vendor}-ca`]
  const variables = {
    ...VARIABLES[vendor](place, secretName && keys, caSecretName && `${authority}/ca.crt`),
    HTTP_PROXY: proxy,
    HTTPS_PROXY: proxy,
    NO_PROXY:
      proxy && vendor !== 's3'
        ? [place.noProxy, METADATA_SERVER].filter(Boolean).join()
        : place.noProxy,
  }
  const items = [{ key: 'ca.crt', path: 'ca.crt' }]
  return {
    location: literal(url),
    // Azure's webhook gives a token only to pods with this label.
    labels: vendor === 'azure' && !secretName ? { 'azure.workload.identity/use': 'true' } : {},
    env: Object.entries(variables).flatMap(([name, value]): readonly ManifestPart[] => {
      if (value === undefined) return []
      return [
        typeof value === 'string' ? { name, value: literal(value) } : { name, valueFrom: value },
      ]
    }),
    mounts: [
      ...(secretName
        ? [{ name: `${vendor}-keys`, mountPath: keys, source: { secret: { secretName } } }]
        : []),
      ...(caSecretName
        ? [
            {
              name: `${vendor}-ca`,
              mountPath: authority,
              source: { secret: { secretName: caSecretName, items } },
            },
          ]
        : []),
    ],
  }
}
