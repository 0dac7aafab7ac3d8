/** Finds the voters that the member counts now, and the server list of its next start. */
import { hasSameMembers, type Membership } from '../../../lib/wire/config-string.ts'
import { type VoterList, voterListOf } from '../../../lib/wire/voter-list.ts'
import type { Config } from '../../config/config.ts'
import type { Server } from '../../server.ts'
import { configWithChosenRoles } from '../../zab/disks/recovery.ts'
import type { MemberSettings } from '../process/member-config.ts'

/** With reconfig, a member starts with the ensemble's server list, and not with that of zoo.cfg. */
export function takesListFromEnsemble({ features }: Config, isPod: boolean): boolean {
  return isPod || features.reconfigEnabled
}

export function listsOf(
  { config, pod }: MemberSettings,
  { ensemble }: Server,
  next: Config | undefined,
): { readonly list?: VoterList; readonly nextMembership?: Membership } {
  if (ensemble === undefined) return {}
  const { id, committedConfig } = ensemble.describe()
  const list = voterListOf(committedConfig, !config.features.reconfigEnabled)
  if (next?.quorum === undefined || takesListFromEnsemble(next, pod !== undefined)) return { list }
  const recovery = ensemble.disks().get(id)?.recovery
  const nextMembership = configWithChosenRoles(next.quorum.membership, recovery)
  return hasSameMembers(nextMembership, committedConfig) ? { list } : { list, nextMembership }
}
