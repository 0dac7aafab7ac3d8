/**
 * Switches `spec.auth` on or off. Switching passwords for clients takes one rolling restart.
 * Switching passwords between members takes three.
 */
import { AUTH_STAGES, type AuthStage } from '../../api/auth-fields.ts'
import { contentHash } from '../../api/manifest.ts'
import { names } from '../../desired/names.ts'
import type { ObservedState, PodSetup } from '../../ports/observed.ts'
import { hasMembers, type PlanRule, refusedStep, waitStep } from '../context.ts'
import { reportOutdatedLogins } from './logins.ts'
import {
  nextSwitchStage,
  type SwitchStage,
  setupsInUse,
  waitForOldObservers,
} from './member-tls.ts'

const OFF: SwitchStage = 0
const REQUIRED: SwitchStage = AUTH_STAGES.length - 1

function rankOf({ auth = 'clients' }: PodSetup): SwitchStage {
  return AUTH_STAGES.indexOf(auth)
}

/**
 * Returns the password stage (one of `AUTH_STAGES`) that new pods should use. A cluster passes
 * through these stages when it switches to passwords (`spec.auth`). The stage doesn't advance until
 * the Secret with the logins exists, because a pod in the next stage couldn't start without that
 * Secret.
 */
export function authStageForNewPods(observed: ObservedState): AuthStage | undefined {
  const { auth, kerberos } = observed.cluster.spec
  const setups = setupsInUse(observed)
  if (auth !== undefined && observed.logins?.isForeign !== false) return setups[0]?.auth
  // Members that use Kerberos with each other can't also accept passwords. So passwords between
  // members stay off while the spec or any pod uses Kerberos.
  const hasKerberos = kerberos !== undefined || setups.some(each => each.kerberos !== undefined)
  const goal = auth?.members === undefined || hasKerberos ? OFF : REQUIRED
  const rank = nextSwitchStage(observed, rankOf, goal)
  return auth === undefined && rank === OFF ? undefined : AUTH_STAGES[rank]
}

/**
 * Returns `stage` if members use passwords with each other at that stage, and undefined otherwise.
 */
export function memberStage(stage: AuthStage | undefined): AuthStage | undefined {
  return stage === 'clients' ? undefined : stage
}

const STAGE_TEXTS: Readonly<Record<AuthStage, string>> = {
  clients: 'members need no password from each other',
  accepted: 'members accept a password from each other',
  spoken: 'members use a password with each other',
  required: 'members require a password from each other',
}

/**
 * Returns a clause that says what changes when members go from the password stage `before` to
 * `next`. The caller appends it to the message about a restart, so it starts with a comma. It is
 * empty if the two stages are the same.
 */
export function authRoundText(before: AuthStage = 'clients', next: AuthStage = 'clients'): string {
  return before === next ? '' : `, with which ${STAGE_TEXTS[next]}`
}

const secretLacking: PlanRule = ({ observed: { cluster, logins } }) => {
  if (cluster.spec.auth === undefined) return undefined
  const secret = `Secret/${names.logins(cluster.meta.name)}`
  if (logins === undefined) return waitStep('AuthPending', `${secret} is not written yet`)
  const message = `${secret} exists and does not belong to this cluster: spec.auth is not applied`
  return logins.isForeign ? refusedStep('NameTaken', message) : undefined
}

/**
 * Waits for the Secret with the logins, so that a new ensemble never runs without the passwords
 * that its spec asks for.
 */
export const awaitLogins: PlanRule = world =>
  hasMembers(world.observed) ? undefined : secretLacking(world)

export const reportAuth: PlanRule = world => {
  const { observed, desired } = world
  const { facts } = desired.input
  const { auth } = observed.cluster.spec
  const text = STAGE_TEXTS[facts.auth ?? 'clients']
  const step =
    secretLacking(world) ??
    reportOutdatedLogins(world) ??
    waitForOldObservers(observed, text, auth?.members !== undefined, facts, each =>
      memberStage(each.auth),
    )
  if (step !== undefined || auth === undefined) return step
  const { applied, problem } = observed.logins ?? {}
  if (problem !== undefined) return refusedStep('AuthFailed', problem)
  if (applied === contentHash(auth)) return undefined
  return waitStep(
    'AuthPending',
    'the passwords and ACLs of spec.auth are on their way to the members',
  )
}
