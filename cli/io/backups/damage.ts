/** `zk restore --accept-damage`, with which users can still restore a damaged last copy. */
import { ArchiveError, concernsDamage } from '../../../archive/errors.ts'
import type { PastState, SalvageableSource } from '../../../archive/history.ts'
import type { TreeScope } from '../../../archive/scope.ts'
import type { RestoreTarget } from '../../../archive/target.ts'
import type { CommandArgs } from '../../command.ts'

const ADVICE =
  'If you have no better copy, --accept-damage restores what can be read (in a ZkCluster: restore.acceptDamage)'

/** Returns a function that reports damage. It throws unless the user has accepted damage. */
export function damageReporter(
  { flags }: CommandArgs,
  warn: (line: string) => void,
): (message: string) => void {
  return message => {
    if (!flags.has('accept-damage')) throw new ArchiveError('damaged', `${message}. ${ADVICE}`)
    warn(`The restored data may be old or wrong: ${message}`)
  }
}

/** Returns the state at the target. A damaged state is salvaged, unless `onDamage` throws. */
export async function stateOrSalvage(
  source: SalvageableSource,
  target: RestoreTarget,
  scope: TreeScope,
  onDamage: (message: string) => void,
): Promise<PastState> {
  try {
    return await source.stateAt(target, scope)
  } catch (error) {
    if (!concernsDamage(error)) throw error
    onDamage(error.message)
    return await source.salvage(target, scope)
  }
}
