/** One znode of a file that `export` has written. */
import type { ExportedZnode, ZnodeJson } from '../../client/subtree/export-file.ts'
import { type AclJson, isSameAclList } from '../../client/subtree/znode-json.ts'
import type { AclEntry } from '../../client/znodes.ts'
import { orLostAcl } from '../../lib/wire/lost-acl.ts'
import { invalidPathReason } from '../../lib/wire/paths.ts'
import { parsePerms } from '../acl-text.ts'
import { decodeData } from '../data-text.ts'
import { CommandError } from '../errors.ts'

/**
 * Parses one entry of the list "znodes". Every field is checked, because users also edit export
 * files by hand. Throws CommandError if the entry is invalid.
 */
export function parseZnode(entry: unknown): ExportedZnode {
  const given = (entry ?? {}) as Partial<ZnodeJson>
  const { path, data, base64, acl, mode, ttlMs, sequence, quota } = given
  if (typeof path !== 'string') throw new CommandError('it has no path')
  const fault = invalidPathReason(path) ?? faultOf(given)
  if (fault !== undefined) throw new CommandError(fault)
  const entries = parseAclList(acl ?? [])
  return { path, data: decodeData({ data, base64 }), acl: entries, mode, ttlMs, sequence, quota }
}

function faultOf(given: Partial<ZnodeJson>): string | undefined {
  const { data, base64, acl, mode, ttlMs, sequence, quota } = given
  const isText = base64 === undefined && (data === null || typeof data === 'string')
  if (!isText && typeof base64 !== 'string') return 'neither "data" nor "base64" is text'
  if (mode !== undefined && mode !== 'container') return '"mode" is not "container"'
  if (!Number.isSafeInteger(ttlMs ?? 0)) return '"ttlMs" is no number'
  if (!Number.isSafeInteger(sequence ?? 0)) return '"sequence" is no number'
  if (quota !== undefined && !isQuota(quota)) return '"quota" is no object with numbers'
  if (Array.isArray(acl) && acl.every(isAclEntry)) return undefined
  return '"acl" is no list of scheme, id and perms'
}

function isAclEntry(each: Partial<AclJson> | null): boolean {
  return (
    typeof each?.scheme === 'string' &&
    typeof each.id === 'string' &&
    typeof each.perms === 'string'
  )
}

/** The ACL of the previous entry. Most entries repeat it, and then share the parsed list. */
let last: { readonly json: readonly AclJson[]; readonly acl: readonly AclEntry[] } | undefined

function parseAclList(json: readonly AclJson[]): readonly AclEntry[] {
  if (last === undefined || !isSameAclList(json, last.json)) {
    const acl = json.map(({ scheme, id, perms }) => ({ scheme, id, perms: parsePerms(perms) }))
    last = { json, acl: orLostAcl(acl) }
  }
  return last.acl
}

function isQuota(quota: unknown): boolean {
  return typeof quota === 'object' && Object.values(quota ?? [null]).every(Number.isSafeInteger)
}
