/**
 * Manages the certificates for `tls.members` when it has no `secretName`. One Secret holds the CA
 * that should be in use, and no pod mounts it. A second Secret, which the members mount, switches
 * to that CA in three steps:
 * 1. The new CA is added to the trusted CAs.
 * 2. The members get a certificate from the new CA.
 * 3. All other CAs are removed.
 *
 * Each step waits until the members have loaded the result of the previous one. The two Secrets are
 * the only state, so a deleted CA is replaced in the same way as an expiring one.
 */

import { omitUndefined } from '../../../lib/base/omit-undefined.ts'
import { formatTime } from '../../api/time.ts'
import { Annotation } from '../../desired/labels.ts'
import { memberDomain, names } from '../../desired/names.ts'
import type {
  CertificateSecret,
  ObservedCertificates,
  ObservedPod,
  ObservedState,
} from '../../ports/observed.ts'
import type { Certificate } from '../../ports/pki.ts'
import {
  joinWithAnd,
  ownerOfName,
  type PlanContext,
  type PlanRule,
  refusedStep,
  waitStep,
} from '../context.ts'
import type { CertificateChange, Step } from '../steps.ts'
import { holdsLastCopy } from '../storage/last-copy.ts'
import { Validity } from './validity.ts'

/**
 * How long members get to load a new Secret. Kubelets normally update a mounted one within two
 * minutes.
 */
export const SECRET_DELIVERY_MS = 300_000

export const manageCertificates: PlanRule = world => {
  const { observed } = world
  if (observed.certificates === undefined || hasForeignSecret(observed, observed.certificates))
    return undefined
  const { authority, members } = observed.certificates
  if (authority?.certificate === undefined) {
    return newAuthority(world, 'there is no usable one')
  }
  const why = reasonToReplace(world, authority, authority.certificate)
  if (why !== undefined) return newAuthority(world, why)
  return adopt(authority) ?? adopt(members) ?? followAuthority(world, authority.certificate)
}

/**
 * Whether one of the Secrets belongs to something else. The operator neither overwrites such a
 * Secret nor lets members trust it.
 */
export function hasForeignSecret(
  observed: ObservedState,
  secrets: ObservedCertificates | undefined,
): boolean {
  const { authority, members } = secrets ?? {}
  return [authority, members].some(each => each && ownerOfName(observed, each) !== 'own')
}

function validityOf({ nowMs, cluster }: ObservedState): Validity {
  return new Validity(nowMs, cluster.spec.tls?.members?.lifetimeSeconds)
}

function reasonToReplace(
  { observed, desired }: PlanContext,
  secret: CertificateSecret,
  certificate: Certificate,
): string | undefined {
  // A cluster that was restored as a copy of another needs its own CA. With a shared CA, the
  // members of one cluster could join the other.
  if (secret.domain !== memberDomain(desired.input)) return 'the old one is from another ensemble'
  const { rotatedAt = secret.rotatedAt } = observed.cluster.spec.tls?.members ?? {}
  if (rotatedAt !== secret.rotatedAt) return 'tls.members.rotatedAt has changed'
  return validityOf(observed).isAuthorityDue(certificate)
    ? 'the old one is due for renewal'
    : undefined
}

function newAuthority({ observed, desired }: PlanContext, why: string): Step {
  const { cluster } = observed
  const { authority } = observed.certificates ?? {}
  return {
    step: 'writeCertificates',
    secret: authority ?? { name: names.managedCa(cluster.meta.name) },
    annotations: omitUndefined({
      [Annotation.domain]: memberDomain(desired.input),
      [Annotation.rotatedAt]: cluster.spec.tls?.members?.rotatedAt,
    }),
    create: validityOf(observed).ofAuthority,
    message: `creating a CA for the members, because ${why}`,
  }
}

/** Adopts a Secret that has no owner. Backup tools restore Secrets without their owner. */
export function adopt(secret: CertificateSecret | undefined): Step | undefined {
  if (secret === undefined || secret.controllerUid !== undefined) return undefined
  return { step: 'writeCertificates', secret, message: `adopting Secret ${secret.name}` }
}

function followAuthority({ observed, desired }: PlanContext, ca: Certificate): Step | undefined {
  const { cluster, nowMs } = observed
  const { members } = observed.certificates ?? {}
  const domain = memberDomain(desired.input)
  const write = (change: Pick<CertificateChange, 'create' | 'trusted'>, message: string): Step => ({
    step: 'writeCertificates',
    secret: members ?? { name: names.managedTls(cluster.meta.name) },
    annotations: { [Annotation.domain]: domain, [Annotation.changedAt]: formatTime(nowMs) },
    ...change,
    message,
  })
  const validity = validityOf(observed)
  const create = { ...validity.ofCertificate, member: { host: `*.${domain}`, issuer: ca } }
  const { certificate, issuer, trusted = [] } = members ?? {}
  // If the members' current certificate is unusable, the members can't connect to each other
  // anyway. So there is no need to switch to the new CA step by step. Issue a certificate from it
  // right away.
  if (!certificate || !issuer || members?.domain !== domain || !validity.isValid(certificate)) {
    return write({ create, trusted: [ca] }, 'issuing a certificate for the members')
  }
  if (!trusted.some(each => each.fingerprint === ca.fingerprint)) {
    return write({ trusted: [...trusted, ca] }, 'adding the new CA to those that members trust')
  }
  const isFromCa = issuer.fingerprint === ca.fingerprint
  if (isFromCa && validity.isDue(certificate)) {
    return write({ create }, "renewing the members' certificate")
  }
  if (trusted.length === 1 || awaitedMembers(observed).length > 0) return undefined
  return isFromCa
    ? write({ trusted: [ca] }, 'removing the old CA from those that members trust')
    : write({ create }, 'issuing a certificate for the members from the new CA')
}

/**
 * Returns the members that may not have loaded the current Secret. If a member doesn't report its
 * certificates, the operator stops waiting for it after SECRET_DELIVERY_MS. Without that limit, one
 * failed node could keep a leaked CA from ever being replaced.
 */
export function awaitedMembers({
  certificates,
  pods,
  nowMs,
}: ObservedState): readonly ObservedPod[] {
  const secret = certificates?.members
  if (secret === undefined) return []
  const wanted = [secret.certificate, ...secret.trusted].map(each => each?.fingerprint).join()
  return pods.filter(({ memberTls, isTerminating, address, answer }) => {
    if (memberTls?.secretName !== secret.name || isTerminating || !address) return false
    const loaded = answer?.certificates?.join()
    return loaded === undefined
      ? Math.abs(nowMs - secret.changedMs) < SECRET_DELIVERY_MS
      : loaded !== wanted
  })
}

/**
 * Waits until the voters have loaded the current certificates. This matters if the Secrets with the
 * CA and with the members' certificate were both lost and recreated. A voter that restarted with
 * the new certificate couldn't connect to voters that still use the old one.
 */
export const awaitCertificates: PlanRule = ({ observed }) =>
  waitFor(
    observed,
    awaitedMembers(observed).filter(pod => pod.isVoter && pod.answer?.certificates),
  )

/** The cluster isn't Ready until all members have stopped trusting the old CA. */
export const reportCertificates: PlanRule = ({ observed }) => {
  const isReplacing = (observed.certificates?.members?.trusted.length ?? 0) > 1
  return waitFor(
    observed,
    awaitedMembers(observed).filter(pod => isReplacing || pod.answer?.certificates),
  )
}

function waitFor(observed: ObservedState, pods: readonly ObservedPod[]): Step | undefined {
  const secret = observed.certificates?.members
  if (secret === undefined || pods.length === 0) return undefined
  const text = `waiting for ${joinWithAnd(pods.map(pod => pod.name))} to load the certificates in Secret ${secret.name}`
  return observed.nowMs - secret.changedMs < SECRET_DELIVERY_MS
    ? waitStep('CertificatesPending', text)
    : refusedStep('CertificatesNotLoaded', `${text}. Check their logs${orRestart(observed)}`)
}

function orRestart(observed: ObservedState): string {
  const isSafe = !observed.pods.some(pod => holdsLastCopy(observed, pod))
  return isSafe ? ', or delete one pod at a time' : ''
}
