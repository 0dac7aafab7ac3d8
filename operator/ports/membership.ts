/** Reads a configuration that a member or a ConfigMap has supplied. */
import {
  ConfigStringError,
  type Membership,
  parseMembership,
} from '../../lib/wire/config-string.ts'

/** Undefined if the text is invalid, or names no member. */
export function membershipIn(text: string | undefined): Membership | undefined {
  try {
    const membership = parseMembership(text ?? '', true)
    return membership.members.length === 0 ? undefined : membership
  } catch (error) {
    if (error instanceof ConfigStringError) return undefined
    throw error
  }
}
