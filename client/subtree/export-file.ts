/** The JSON format of a subtree, which `export` writes and `import` reads. */

import type { QuotaLimits } from '../quota.ts'
import type { AclEntry, CreateOptions } from '../znodes.ts'
import { type AclJson, aclJson, type DataJson, dataJson } from './znode-json.ts'

export const EXPORT_FORMAT = 'zk-export-1'

/** The properties of a znode that an export or copy preserves. */
export interface ExportedZnode extends Pick<CreateOptions, 'mode' | 'ttlMs'> {
  readonly path: string
  readonly data: Uint8Array | null
  readonly acl: readonly AclEntry[]
  /**
   * The number that the znode's next sequential child gets. The field is undefined if that number
   * is 0 or unknown.
   */
  readonly sequence?: number | undefined
  readonly quota?: QuotaLimits | undefined
}

export interface ZnodeJson extends DataJson, Omit<ExportedZnode, 'data' | 'acl'> {
  readonly acl: readonly AclJson[]
}

/** Returns `path` relative to `top`. The top itself becomes '/'. */
export function toRelativePath(path: string, top: string): string {
  return top === '/' ? path : path.slice(top.length) || '/'
}

/** The reverse of `toRelativePath`: turns a path that is relative to `top` into a full path. */
export function toFullPath(top: string, path: string): string {
  if (path === '/') return top
  return top === '/' ? path : top + path
}

/** Returns the znode with another path. Spread syntax would take several times as long. */
export function withPath(
  { data, acl, mode, ttlMs, sequence, quota }: ExportedZnode,
  path: string,
): ExportedZnode {
  return { path, data, acl, mode, ttlMs, sequence, quota }
}

type Batches = AsyncIterable<readonly ExportedZnode[]> | Iterable<readonly ExportedZnode[]>

/**
 * Yields the text of the file in parts. Each znode has one line, so that files can be compared and
 * searched by line. Nothing is yielded before the first znode has been read, so an early failure
 * prints nothing.
 */
export async function* printExport(top: string, batches: Batches): AsyncGenerator<string> {
  let before = `{\n  "format": "${EXPORT_FORMAT}",\n  "path": ${JSON.stringify(top)},\n  "znodes": [\n`
  for await (const batch of batches) {
    if (batch.length === 0) continue
    yield before + batch.map(znode => `    ${JSON.stringify(jsonOf(znode, top))}`).join(',\n')
    before = ',\n'
  }
  yield '\n  ]\n}\n'
}

function jsonOf(
  { path, data, acl, mode, ttlMs, sequence, quota }: ExportedZnode,
  top: string,
): ZnodeJson {
  const { data: text, base64 } = dataJson(data)
  const relative = toRelativePath(path, top)
  return { path: relative, data: text, base64, acl: aclJson(acl), mode, ttlMs, sequence, quota }
}
