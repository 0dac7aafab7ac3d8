/**
 * Writes the Secrets for TLS that the operator manages (certificates.ts and
 * client-certificates.ts in plan/security).
 */
import { omitUndefined } from '../../lib/base/omit-undefined.ts'
import { KubeError } from '../../lib/kubernetes/errors.ts'
import { encodeBase64 } from '../../lib/wire/base64.ts'
import { utf8Bytes } from '../../lib/wire/utf8.ts'
import { KINDS } from '../api/kinds.ts'
import type { Labels } from '../api/manifest.ts'
import type { ObjectMeta } from '../api/objects.ts'
import { objectAt } from '../api/read.ts'
import { commonLabels, Label } from '../desired/labels.ts'
import { ownerReferenceTo } from '../desired/manifest.ts'
import { names } from '../desired/names.ts'
import type { CertificateChange } from '../plan/steps.ts'
import { type KubeApi, secretText } from '../ports/kube-api.ts'
import type { KeyPair, Pki } from '../ports/pki.ts'
import type { SecretOwner } from './credentials.ts'

interface Ports {
  readonly kube: KubeApi
  readonly pki: Pki
}

/**
 * Writes the CA's Secret or the members' Secret. Rejects with a conflict if that Secret or the CA
 * has changed since the step was planned.
 */
export async function writeCertificates(
  ports: Ports,
  { secret: { name, resourceVersion }, annotations, create, trusted }: CertificateChange,
  cluster: SecretOwner,
): Promise<void> {
  const { namespace } = cluster
  const pair = create && (await newPair(ports, create, cluster))
  const found = await ports.kube.get({ ...KINDS.secret, namespace, name })
  if (found?.metadata.resourceVersion !== resourceVersion) throw changed(name)
  const encoded = (text: string): string => encodeBase64(utf8Bytes(text))
  await ports.kube.apply({
    ...KINDS.secret,
    metadata: {
      name,
      namespace,
      ...omitUndefined({ resourceVersion }),
      labels: { ...cluster.givenLabels, ...labelsOf(name, cluster) },
      annotations: { ...found?.metadata.annotations, ...annotations },
      ownerReferences: [ownerReferenceTo('ZkCluster', cluster)],
    },
    type: 'Opaque',
    data: {
      ...objectAt(found, 'data'),
      ...(pair && { 'tls.key': encoded(pair.key), 'tls.crt': encoded(pair.certificate) }),
      ...(trusted && { 'ca.crt': encoded(trusted.map(each => each.pem).join('')) }),
    },
  })
}

/**
 * Returns the labels for the CA's Secret or the members' Secret. The CA's Secret doesn't get the
 * label that names the cluster. If the operator's option `guardPods` is on, pods may mount only
 * Secrets with that label, so no pod can mount the CA's Secret.
 */
function labelsOf(secret: string, { name }: ObjectMeta): Labels {
  const { [Label.cluster]: _cluster, ...others } = commonLabels(name)
  return [names.managedCa(name), names.clientCa(name)].includes(secret)
    ? others
    : commonLabels(name)
}

async function newPair(
  { kube, pki }: Ports,
  { member, ...validity }: NonNullable<CertificateChange['create']>,
  cluster: ObjectMeta,
): Promise<KeyPair> {
  const request = { ...validity, name: cluster.name }
  if (member === undefined) return await pki.createAuthority(request)
  const name = member.issuerSecret ?? names.managedCa(cluster.name)
  const secret = await kube.get({ ...KINDS.secret, namespace: cluster.namespace, name })
  const key = secretText(secret, 'tls.key')
  if (!pki.hasKey(member.issuer, key)) throw changed(name)
  return await pki.issue(request, member.host, { key, certificate: member.issuer.pem })
}

function changed(secret: string): KubeError {
  return new KubeError('Conflict', `Secret ${secret} has changed`)
}
