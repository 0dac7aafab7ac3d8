/**
 * Switches Kerberos on or off. Switching it for clients takes one rolling restart. Switching it
 * between members takes three.
 */
import { KERBEROS_STAGES, type KerberosSetup } from '../../api/kerberos-setup.ts'
import type { ObservedState, PodSetup } from '../../ports/observed.ts'
import type { PlanRule } from '../context.ts'
import {
  isNewEnsemble,
  nextSwitchStage,
  type SwitchStage,
  setupsInUse,
  waitForOldObservers,
} from './member-tls.ts'
import { keytabSecrets, missingSecret } from './tls-secrets.ts'

const OFF: SwitchStage = 0
const REQUIRED: SwitchStage = KERBEROS_STAGES.length

function rankOf({ kerberos }: PodSetup): SwitchStage {
  return kerberos?.members === undefined ? OFF : KERBEROS_STAGES.indexOf(kerberos.members.stage) + 1
}

/**
 * Returns the Kerberos settings for new pods. If the Secret that the spec names is missing, members
 * keep their current settings.
 */
export function kerberosForNewPods(observed: ObservedState): KerberosSetup | undefined {
  const spec = observed.cluster.spec.kerberos
  const setups = setupsInUse(observed)
  const seen = setups.flatMap(each => each.kerberos ?? [])
  const used = seen.find(each => each.members !== undefined) ?? seen[0]
  const isNew = isNewEnsemble(observed)
  const isHeld = !isNew && missingSecret(observed, keytabSecrets(spec)) !== undefined
  const wanted = isHeld ? setups[0]?.kerberos : spec
  const principal = (isNew ? wanted : used)?.members?.principal ?? wanted?.members?.principal
  // A change of the members' principal starts by turning off Kerberos between the members. They
  // keep the old keytab until Kerberos is off.
  const isKept = wanted?.members?.principal === principal
  const rank = nextSwitchStage(observed, rankOf, principal !== undefined && isKept ? REQUIRED : OFF)
  const stage = KERBEROS_STAGES[rank - 1]
  const members = stage === undefined || principal === undefined ? undefined : { stage, principal }
  const files = members !== undefined && !isKept ? used : wanted
  return files && { secretName: files.secretName, krb5Conf: files.krb5Conf, members }
}

const STAGE_TEXTS = {
  off: 'members do not authenticate each other',
  accepted: 'members accept Kerberos from each other',
  spoken: 'members use Kerberos with each other',
  required: 'members require Kerberos from each other',
} as const

/**
 * Returns a clause that describes how members use Kerberos with each other after a restart. The
 * clause starts with a comma, because it is appended to the message about the restart. It is empty
 * if the restart doesn't change the Kerberos stage.
 */
export function kerberosRoundText(
  before: KerberosSetup | undefined,
  next: KerberosSetup | undefined,
): string {
  const stage = next?.members?.stage ?? 'off'
  return stage === (before?.members?.stage ?? 'off') ? '' : `, with which ${STAGE_TEXTS[stage]}`
}

/**
 * Reports observer pods that block the switch to or from Kerberos. These pods were left behind when
 * their ZkObservers resource was deleted. `reportOldObservers` does the same for TLS.
 */
export const reportObserversWithoutKerberos: PlanRule = ({ observed, desired }) => {
  const { facts } = desired.input
  const text = STAGE_TEXTS[facts.kerberos?.members?.stage ?? 'off']
  const isWanted = observed.cluster.spec.kerberos?.members !== undefined
  return waitForOldObservers(observed, text, isWanted, facts, each => each.kerberos?.members?.stage)
}
