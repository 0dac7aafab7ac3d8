/**
 * Detects missing Secrets for TLS and Kerberos. A pod can't start without the Secrets that it
 * mounts, so members keep their current settings until the Secrets that the spec names exist.
 */
import type { ClientTls } from '../../api/types.ts'
import type { DesiredState } from '../../desired/desired.ts'
import { KEYTAB_KEY } from '../../desired/kerberos.ts'
import { managesClientTls, type TlsSecret, tlsSecrets, tlsSecretsOf } from '../../desired/tls.ts'
import type { ObservedState } from '../../ports/observed.ts'
import { ageMs, lastCondition } from '../clocks.ts'
import {
  hasMembers,
  joinWithAnd,
  type PlanContext,
  type PlanRule,
  refusedStep,
  voterPods,
  voterSetOf,
  waitStep,
} from '../context.ts'
import { hasForeignSecret } from './certificates.ts'

/**
 * Returns the client TLS settings for new pods. They normally come from the spec. While a Secret
 * for those settings is missing, new pods keep the settings of the existing pods.
 */
export function clientTlsOf(observed: ObservedState): ClientTls | undefined {
  const clients = observed.cluster.spec.tls?.clients
  const set = voterSetOf(observed)
  const pods = voterPods(observed)
  const pod = pods.find(each => each.clientTls !== undefined) ?? pods[0]
  // The current settings normally come from the StatefulSet's template. If a user has edited that
  // template, for example with `kubectl rollout undo`, take them from a pod instead.
  const present = set?.isEdited === true ? (pod ?? set) : (set ?? pod)
  const isHeld =
    present !== undefined &&
    (missingSecret(observed, tlsSecrets({ clients })) !== undefined ||
      hasForeignSecret(observed, observed.certificatesForClients))
  return isHeld ? present.clientTls : clients
}

type NeededSecret = Pick<TlsSecret, 'name' | 'keys'>

export function keytabSecrets(
  kerberos: { readonly secretName: string } | undefined,
): readonly NeededSecret[] {
  return kerberos === undefined ? [] : [{ name: kerberos.secretName, keys: [KEYTAB_KEY] }]
}

/** Describes the first unusable Secret, or returns undefined if all are usable. */
export function missingSecret(
  { secrets }: ObservedState,
  needed: readonly NeededSecret[],
): string | undefined {
  for (const { name, keys } of needed) {
    const found = secrets.get(name)
    const missing = keys.filter(key => found?.has(key) !== true)
    if (missing.length === 0) continue
    return `Secret ${name} ${found === undefined ? 'does not exist' : `has no ${joinWithAnd(missing)}`}`
  }
  return undefined
}

/**
 * Checks the Secrets that new pods mount, and describes the first one that is missing or lacks a
 * key.
 */
function missingPodSecret(observed: ObservedState, { input }: DesiredState): string | undefined {
  const forTls = missingSecret(observed, tlsSecretsOf(input))
  if (forTls !== undefined) return `${forTls}: members need it for TLS`
  const forKerberos = missingSecret(observed, keytabSecrets(input.facts.kerberos))
  return forKerberos && `${forKerberos}: members need it for Kerberos`
}

/**
 * Returns a message about a missing or incomplete Secret for TLS or Kerberos, or undefined if there
 * is none. The Secret is either one that pods need in order to start, or one that the spec names
 * but that members don't use yet.
 */
export function secretProblem(observed: ObservedState, desired: DesiredState): string | undefined {
  const problem = missingPodSecret(observed, desired)
  if (problem !== undefined) return `${problem}, and no member starts without it`
  const { tls, kerberos } = observed.cluster.spec
  // The operator is about to create the Secrets that it manages itself.
  const clients = managesClientTls(observed.cluster) ? undefined : tls?.clients
  const secretName = tls?.members?.secretName
  const missing = missingSecret(observed, [
    ...tlsSecrets({ clients, members: secretName === undefined ? undefined : { secretName } }),
    ...keytabSecrets(kerberos),
  ])
  return missing === undefined
    ? undefined
    : `${missing}: members continue without it until it exists`
}

export const secretMissing: PlanRule = ({ observed, desired }) => {
  const message = secretProblem(observed, desired)
  return message === undefined ? undefined : refusedStep('SecretMissing', message)
}

/**
 * Waits for the Secrets of a new cluster, which cert-manager or another tool may still be creating.
 */
export const awaitSecrets: PlanRule = ({ observed, desired }) => {
  if (hasMembers(observed)) return undefined
  const message = secretProblem(observed, desired)
  if (message === undefined) return undefined
  const { spec } = observed.cluster
  const waitedMs = ageMs(observed, lastCondition(observed, 'Ready'))
  const isLate = waitedMs > spec.update.progressDeadlineSeconds * 1000
  return isLate ? refusedStep('SecretMissing', message) : waitStep('SecretMissing', message)
}

/**
 * Checks whether a pod would start again if the operator deleted it. This requires that nobody has
 * edited the voters' StatefulSet by hand, and that all Secrets that the pod mounts are usable.
 */
export function canStartAgain({ observed, desired }: PlanContext): boolean {
  const isOwn = voterSetOf(observed)?.isEdited !== true
  return isOwn && missingPodSecret(observed, desired) === undefined
}

/** Wraps a rule that starts or restarts pods, so that it runs only if they can start. */
export function whenPodsCanStart(rule: PlanRule): PlanRule {
  return world => (canStartAgain(world) ? rule(world) : undefined)
}
