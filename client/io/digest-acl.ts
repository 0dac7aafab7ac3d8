import { digestId } from '../../lib/wire/digest-id.ts'
import { Perms } from '../../lib/wire/opcodes.ts'
import { plainUtf8Bytes } from '../../lib/wire/utf8.ts'
import { ZkError } from '../errors.ts'
import type { AclEntry } from '../znodes.ts'
import { SYSTEM } from './ports.ts'

/**
 * The ACL entry of a user who authenticates with the scheme `digest`, as servers hash it. Throws
 * ZkError without a password, which may come from a variable that is not set.
 */
export function digestAcl(user: string, password: string, perms: number = Perms.all): AclEntry {
  if (typeof user !== 'string' || typeof password !== 'string') {
    const reason = `the ${typeof user === 'string' ? 'password' : 'user'} must be a string`
    throw new ZkError('badArguments', { operation: 'digestAcl', path: undefined }, { reason })
  }
  const credentials = plainUtf8Bytes(`${user}:${password}`)
  return { perms, scheme: 'digest', id: digestId(SYSTEM.hash, 'SHA1', credentials) }
}
