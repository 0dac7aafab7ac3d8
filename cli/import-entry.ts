/** One znode of a file that `export` has written. */
import type { ExportedZnode, ZnodeJson } from '../client/subtree/export-file.ts'
import type { AclJson } from '../client/subtree/znode-json.ts'
import { orLostAcl } from '../lib/wire/lost-acl.ts'
import { invalidPathReason } from '../lib/wire/paths.ts'
import { parsePerms } from './acl-text.ts'
import { decodeData } from './data-text.ts'
import { CommandError } from './errors.ts'

/**
 * Parses one entry of the list "znodes". Every field is checked, because users also edit export
 * files by hand. Throws CommandError if the entry is invalid.
 */
export function parseZnode(entry: unknown): ExportedZnode {
  const given = (entry ?? {}) as Partial<ZnodeJson>
  const { path, data, base64, acl, mode, ttlMs, sequence, quota } = given
  if (typeof path !== 'string') throw new CommandError('it has no path')
  const isText = base64 === undefined && (data === null || typeof data === 'string')
  const isAcl = (each: AclJson): boolean => {
    return [each?.scheme, each?.id, each?.perms].every(text => typeof text === 'string')
  }
  const checks = [
    [isText || typeof base64 === 'string', 'neither "data" nor "base64" is text'],
    [mode === undefined || mode === 'container', '"mode" is not "container"'],
    [Number.isSafeInteger(ttlMs ?? 0), '"ttlMs" is no number'],
    [Number.isSafeInteger(sequence ?? 0), '"sequence" is no number'],
    [quota === undefined || isQuota(quota), '"quota" is no object with numbers'],
    [Array.isArray(acl) && acl.every(isAcl), '"acl" is no list of scheme, id and perms'],
  ] as const
  const fault = invalidPathReason(path) ?? checks.find(([isGood]) => !isGood)?.[1]
  if (fault !== undefined) throw new CommandError(fault)
  const entries = (acl ?? []).map(({ scheme, id, perms }) => {
    return { scheme, id, perms: parsePerms(perms) }
  })
  return {
    path,
    data: decodeData({ data, base64 }),
    acl: orLostAcl(entries),
    mode,
    ttlMs,
    sequence,
    quota,
  }
}

function isQuota(quota: unknown): boolean {
  return typeof quota === 'object' && Object.values(quota ?? [null]).every(Number.isSafeInteger)
}
