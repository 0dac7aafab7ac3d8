import { digestId } from '../../lib/wire/digest-id.ts'
import { Perms } from '../../lib/wire/opcodes.ts'
import { plainUtf8Bytes } from '../../lib/wire/utf8.ts'
import { ZkError } from '../errors.ts'
import type { AclEntry } from '../znodes.ts'
import { SYSTEM_PORTS } from './ports.ts'

/**
 * Returns the ACL entry for a user of the scheme `digest`, with the password hashed as servers
 * expect it. Throws ZkError if the password is missing, for example because an environment variable
 * isn't set. `perms` defaults to `Perms.all`.
 */
export function digestAcl(user: string, password: string, perms: number = Perms.all): AclEntry {
  if (typeof user !== 'string' || typeof password !== 'string') {
    const reason = `the ${typeof user === 'string' ? 'password' : 'user'} must be a string`
    throw new ZkError('badArguments', { operation: 'digestAcl', path: undefined }, { reason })
  }
  const credentials = plainUtf8Bytes(`${user}:${password}`)
  return { perms, scheme: 'digest', id: digestId(SYSTEM_PORTS.hash, 'SHA1', credentials) }
}
