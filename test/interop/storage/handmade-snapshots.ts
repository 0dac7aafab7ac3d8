/** Snapshots in states that a running server reaches only after years, or by chance. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { TestContext } from 'node:test'
import { ADLER_START, adler32 } from '../../../lib/base/adler32.ts'
import { type Acl, writeAcl } from '../../../lib/wire/records/data.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import {
  writeSnapshotHeader,
  writeTrailer,
} from '../../../node/storage/snapshots/snapshot-format.ts'

export interface StoredZnode {
  readonly path: string
  readonly aclId?: bigint
  /** Leaves the list with that id out of the snapshot. */
  readonly isAclMissing?: boolean
  readonly version?: number
  /** The number of children that were ever created. */
  readonly created?: number
  readonly aversion?: number
}

/** An ACL that admits everyone, and that no other znode has. */
export function aclOf(path: string): readonly Acl[] {
  return [
    { perms: 31, id: { scheme: 'world', id: 'anyone' } },
    { perms: 1, id: { scheme: 'digest', id: `${path}:hash` } },
  ]
}

export function writeSnapshot(dataDir: string, znodes: readonly StoredZnode[], zxid = 1n): void {
  const out = new Writer()
  writeSnapshotHeader(out)
  const listed = znodes.filter(({ aclId, isAclMissing }) => aclId !== undefined && !isAclMissing)
  out.int(0).int(listed.length)
  for (const { aclId = 0n, path } of listed) out.long(aclId).vector(aclOf(path), writeAcl)
  const system: StoredZnode[] = ['', '/zookeeper', '/zookeeper/quota', '/zookeeper/config'].map(
    path => ({ path }),
  )
  for (const { path, aclId = -1n, version = 0, created = 0, aversion = 0 } of [
    ...system,
    ...znodes,
  ]) {
    out.string(path).int(0).long(aclId).long(1n).long(1n).long(0n).long(0n)
    out.int(version).int(created).int(aversion).long(0n).long(1n)
  }
  out.string('/')
  writeTrailer(out, adler32(ADLER_START, out.bytes, 0, out.length), {
    digest: null,
    lastZxid: null,
  })
  writeFileSync(join(dataDir, 'version-2', `snapshot.${zxid.toString(16)}`), out.written())
}

export function dataDirWith(t: TestContext, znodes: readonly StoredZnode[], zxid = 1n): string {
  const dataDir = mkdtempSync(join(tmpdir(), 'zkcluster-handmade-'))
  t.after(() => rmSync(dataDir, { recursive: true }))
  mkdirSync(join(dataDir, 'version-2'))
  writeSnapshot(dataDir, znodes, zxid)
  return dataDir
}
