/**
 * Manages the CA and the members' certificate for `tls.clients` when it has no `secretName`. This
 * CA isn't the one between members, because its certificates would then let any client join.
 *
 * The operator can't see which CAs its clients have loaded, so a CA is replaced by the clock. The
 * new CA is trusted at once, and the members use it after a third of a certificate's lifetime. The
 * old CA is trusted until all its certificates have expired.
 */
import { textHash } from '../../../lib/base/text-hash.ts'
import type { DesiredState } from '../../desired/desired.ts'
import { Annotation } from '../../desired/labels.ts'
import { memberDomain, names } from '../../desired/names.ts'
import type { Certificate } from '../../ports/pki.ts'
import type { PlanContext, PlanRule } from '../context.ts'
import type { CertificateChange, Step } from '../steps.ts'
import { adopt, hasForeignSecret } from './certificates.ts'
import { Validity } from './validity.ts'

export const manageClientCertificates: PlanRule = world => {
  const { observed, desired } = world
  const { certificatesForClients: secrets, cluster, nowMs } = observed
  if (secrets === undefined || hasForeignSecret(observed, secrets)) return undefined
  const { authority, members } = secrets
  const validity = new Validity(nowMs, cluster.spec.tls?.clients?.lifetimeSeconds)
  const domain = memberDomain(desired.input)
  // A copy of the ensemble in another namespace must not accept the original's clients.
  const ca = authority?.domain === domain ? authority.certificate : undefined
  if (ca !== undefined && !validity.isAuthorityDue(ca)) {
    return adopt(authority) ?? adopt(members) ?? followAuthority(world, ca, validity)
  }
  return {
    step: 'writeCertificates',
    secret: authority ?? { name: names.clientCa(cluster.meta.name) },
    annotations: { [Annotation.domain]: domain },
    create: validity.ofAuthority,
    message: 'creating a CA for the clients',
  }
}

function followAuthority(
  { observed, desired }: PlanContext,
  ca: Certificate,
  validity: Validity,
): Step | undefined {
  const { name } = observed.cluster.meta
  const secret = observed.certificatesForClients?.members
  const domain = memberDomain(desired.input)
  const host = hostNames(desired, observed.cluster.spec.tls?.clients?.dnsNames ?? [])
  const hosts = textHash(host.join())
  const write = (change: Omit<CertificateChange, 'secret'>, message: string): Step => ({
    step: 'writeCertificates',
    secret: secret ?? { name: names.clientTls(name) },
    ...change,
    message,
  })
  const member = { host, issuer: ca, issuerSecret: names.clientCa(name) }
  const renewal = {
    create: { ...validity.ofCertificate, member },
    annotations: { [Annotation.domain]: domain, [Annotation.hosts]: hosts },
  }
  if (secret?.domain !== domain || secret.trusted.length === 0) {
    return write({ ...renewal, trusted: [ca] }, "issuing the members' certificate for clients")
  }
  const { certificate, issuer, trusted } = secret
  if (!trusted.some(each => each.fingerprint === ca.fingerprint)) {
    return write({ trusted: [...trusted, ca] }, 'adding the new CA to those that clients trust')
  }
  const isUsable = certificate && issuer && validity.isValid(certificate) && secret.hosts === hosts
  const isKnown = validity.ageMs(ca) >= validity.lifetimeMs / 3
  const isFromCa = issuer?.fingerprint === ca.fingerprint
  if (!isUsable || (isFromCa ? validity.isDue(certificate) : isKnown)) {
    return write(renewal, "renewing the members' certificate for clients")
  }
  if (trusted.length === 1 || validity.ageMs(ca) < validity.lifetimeMs) return undefined
  return write({ trusted: [ca] }, 'removing the old CA from those that clients trust')
}

/** The names by which clients reach the members. `localhost` is for `kubectl port-forward`. */
function hostNames(desired: DesiredState, more: readonly string[]): readonly string[] {
  const { cluster, settings } = desired.input
  const { name, namespace } = cluster.meta
  const { foundation, later, extraServices, pools } = desired
  const services = [foundation, later, extraServices, ...pools.map(pool => pool.objects)]
    .flat()
    .flatMap(({ kind, metadata }) => (kind === 'Service' ? metadata.name : []))
  const suffixes = [
    '',
    `.${namespace}`,
    `.${namespace}.svc`,
    `.${namespace}.svc.${settings.clusterDomain}`,
  ]
  const all = [...services, `*.${names.headless(name)}`].flatMap(each =>
    suffixes.map(suffix => each + suffix),
  )
  return [...new Set([...all, 'localhost', ...more])].sort()
}
