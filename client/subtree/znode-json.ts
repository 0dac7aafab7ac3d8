/** Data and ACLs in JSON. Data is text if it is valid text, else Base64. */

import { isSameBytes } from '../../lib/base/bytes.ts'
import { encodeBase64 } from '../../lib/wire/base64.ts'
import { Perms } from '../../lib/wire/opcodes.ts'
import { decodeUtf8, hasReplacementCharacter, plainUtf8Bytes } from '../../lib/wire/utf8.ts'
import type { AclEntry } from '../znodes.ts'

export interface DataJson {
  /** The data as text. Null and empty data are different values on the server. */
  readonly data?: string | null | undefined
  readonly base64?: string | undefined
}

export function dataJson(data: Uint8Array | null): DataJson {
  if (data === null) return { data }
  const text = decodeUtf8(data, 0, data.length)
  const isText = !hasReplacementCharacter(text) || isSameBytes(plainUtf8Bytes(text), data)
  return isText ? { data: text } : { base64: encodeBase64(data) }
}

export const PERMISSION_LETTERS: readonly (readonly [letter: string, bit: number])[] = [
  ['c', Perms.create],
  ['d', Perms.delete],
  ['r', Perms.read],
  ['w', Perms.write],
  ['a', Perms.admin],
]

export function permsText(perms: number): string {
  return PERMISSION_LETTERS.map(([letter, bit]) => ((perms & bit) === 0 ? '' : letter)).join('')
}

export interface AclJson {
  readonly scheme: string
  readonly id: string
  readonly perms: string
}

export function aclJson(acl: readonly AclEntry[]): readonly AclJson[] {
  return acl.map(({ scheme, id, perms }) => ({ scheme, id, perms: permsText(perms) }))
}
