/**
 * Finds settings that the members are too old to support. `spec.image` can pin the members to an
 * older version than the operator and its CRDs. An old member ignores settings that it doesn't
 * know, so the operator has to report those settings.
 */
import type { MemberAnswer } from '../../ports/ensemble-api.ts'
import type { ObservedState } from '../../ports/observed.ts'
import { joinWithAnd, type PlanRule, refusedStep } from '../context.ts'
import { isOlderVersion } from './versions.ts'

/**
 * The version that we assign to one early development build. That build reports itself as 0.2.0,
 * but doesn't support all the spec fields that release 0.2.0 supports.
 */
const EARLY_0_2 = '0.1.99'

type Fields = (observed: ObservedState) => Readonly<Record<string, unknown>>

/**
 * Lists the spec fields that each version of the members' image has introduced. Each entry is a
 * function that reads the values of those fields. The archiver runs the same image, so its fields
 * are listed too. Fields that only affect Kubernetes objects don't belong here.
 */
const NEEDS: Readonly<Record<string, Fields>> = {
  [EARLY_0_2]: ({ cluster: { spec }, migration }) => ({
    'spec.auth': spec.auth,
    'spec.backup': spec.backup,
    'spec.kerberos': spec.kerberos,
    'spec.migrateFrom': migration,
  }),
  '0.2.0': ({ cluster: { spec } }) => ({
    'spec.rebalanceClients': spec.rebalanceClients,
    'spec.backup.takeOver': spec.backup?.takeOver,
    'spec.backup.destination.encryption': spec.backup?.destination.encryption,
    'spec.backup.destination.kmsKeyId': spec.backup?.destination.kmsKeyId,
    'spec.backup.destination.proxy': spec.backup?.destination.proxy,
    'spec.backup.destination.proxySecretName': spec.backup?.destination.proxySecretName,
    'spec.backup.destination.stsEndpoint': spec.backup?.destination.stsEndpoint,
  }),
}

/**
 * Whether a member is older than a version. It is false if the version is unknown, as it is while
 * the member doesn't serve.
 */
function isBefore(answer: MemberAnswer | undefined, since: string): boolean {
  const version = /-zkcluster-(\d+\.\d+\.\d+)/.exec(answer?.version ?? '')?.[1]
  if (version === undefined) return false
  const isEarly = version === '0.2.0' && answer?.hasClientBudget !== true
  return isOlderVersion(`zkcluster:${isEarly ? EARLY_0_2 : version}`, `zkcluster:${since}`)
}

/** Describes the fields that are set but that some members don't support, if there are any. */
export function unsupportedFields(observed: ObservedState): string | undefined {
  const problems = Object.entries(NEEDS).flatMap(([since, fields]) => {
    const used = Object.entries(fields(observed)).flatMap(([name, value]) => (value ? [name] : []))
    const old = observed.pods.filter(({ answer }) => isBefore(answer, since))
    if (used.length === 0 || old.length === 0) return []
    return [
      `the image of ${joinWithAnd(old.map(pod => pod.name))} is too old for ${joinWithAnd(used)}`,
    ]
  })
  if (problems.length === 0) return undefined
  return `${problems.join('; ')}. Upgrade the members to the operator's version, or remove the setting`
}

export const reportOldMembers: PlanRule = ({ observed }) => {
  const message = unsupportedFields(observed)
  return message === undefined ? undefined : refusedStep('MemberTooOld', message)
}
