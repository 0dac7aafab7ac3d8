/** ACLs in the format of zkCli.sh: `world:anyone:cdrwa,digest:user:hash:r`. */

import { PERMISSION_LETTERS } from '../client/subtree/znode-json.ts'
import type { AclEntry } from '../client/znodes.ts'
import { CommandError } from './errors.ts'

/**
 * Parses permission letters. Throws CommandError if any of them is invalid, instead of applying
 * only the valid ones.
 */
export function parsePerms(text: string): number {
  let perms = 0
  for (const sign of text) {
    const found = PERMISSION_LETTERS.find(([letter]) => letter === sign)
    if (found === undefined) {
      throw new CommandError(`Unknown perm type: ${sign}`, 'expected the letters of cdrwa')
    }
    perms |= found[1]
  }
  return perms
}

/** Parses an ACL. Throws CommandError if it is invalid. */
export function parseAcl(text: string): readonly AclEntry[] {
  return text.split(',').map(part => {
    const first = part.indexOf(':')
    const last = part.lastIndexOf(':')
    if (first === last) {
      const advice = 'for instance world:anyone:r or auth::cdrwa; nothing was changed'
      throw new CommandError(`${part} does not have the form scheme:id:perm`, advice)
    }
    const perms = parsePerms(part.slice(last + 1))
    return { perms, scheme: part.slice(0, first), id: part.slice(first + 1, last) }
  })
}
