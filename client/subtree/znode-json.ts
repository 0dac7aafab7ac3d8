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
  if (beginsAsBinary(data)) return { base64: encodeBase64(data) }
  const text = decodeUtf8(data, 0, data.length)
  const isText = !hasReplacementCharacter(text) || isSameBytes(plainUtf8Bytes(text), data)
  return isText ? { data: text } : { base64: encodeBase64(data) }
}

const SAMPLE_BYTES = 256

/**
 * Recognises most binary data without decoding it, which is slow for malformed text. In UTF-8, a
 * byte from 0x80 to 0xbf never follows an ASCII character, and higher ones are never followed by
 * one.
 */
function beginsAsBinary(data: Uint8Array): boolean {
  const end = Math.min(data.length, SAMPLE_BYTES)
  for (let i = 0, last = 0; i < end; last = data[i++]!) {
    const isContinuation = (data[i]! & 0xc0) === 0x80
    if (isContinuation ? last < 0x80 : last >= 0xc0) return true
  }
  return false
}

export const PERMISSION_LETTERS: readonly (readonly [letter: string, bit: number])[] = [
  ['c', Perms.create],
  ['d', Perms.delete],
  ['r', Perms.read],
  ['w', Perms.write],
  ['a', Perms.admin],
]

const PERMS_TEXTS = Array.from({ length: Perms.all + 1 }, (_, perms) =>
  PERMISSION_LETTERS.map(([letter, bit]) => ((perms & bit) === 0 ? '' : letter)).join(''),
)

export function permsText(perms: number): string {
  return PERMS_TEXTS[perms & Perms.all]!
}

export interface AclJson {
  readonly scheme: string
  readonly id: string
  readonly perms: string
}

export function aclJson(acl: readonly AclEntry[]): readonly AclJson[] {
  return acl.map(({ scheme, id, perms }) => ({ scheme, id, perms: permsText(perms) }))
}

/** Whether two ACLs have the same entries in the same order. */
export function isSameAclList<Entry extends AclEntry | AclJson>(
  acl: readonly Entry[],
  other: readonly Entry[],
): boolean {
  if (acl.length !== other.length) return false
  return acl.every(({ scheme, id, perms }, i) => {
    const each = other[i]!
    return scheme === each.scheme && id === each.id && perms === each.perms
  })
}
