/** Mistakes in logs, snapshots and epoch files. */
import type { Mutant } from './mutant.ts'

export const STORAGE: readonly Mutant[] = [
  {
    name: 'proposals are acknowledged before they are synced',
    file: 'node/storage/log/log-writer.ts',
    find: '{ sync: forceSync }',
    replace: '{ sync: false }',
  },
  {
    name: 'the name of a new log file is not synced',
    file: 'node/storage/log/log-writer.ts',
    find: 'disk.syncDir(dir).then(',
    replace: 'Promise.resolve().then(',
  },
  {
    name: 'a truncation leaves the log',
    file: 'node/storage/recovery/truncate.ts',
    find: 'if (cut !== null) await cutLogs(options, cut)',
    replace: '',
    scene: 'deposed leader',
  },
  {
    name: 'a purge removes logs that follow the newest snapshot',
    file: 'node/storage/purge.ts',
    find: 'const needed = new Set(logFilesFromZxid(logs, least))',
    replace: 'const needed = new Set(logs.slice(0, 1))',
  },
  {
    name: 'epoch files are replaced without a sync',
    file: 'node/storage/disk.ts',
    find: 'await disk.writeFile(temporary, bytes, { sync: true })',
    replace: 'await disk.writeFile(temporary, bytes, { sync: false })',
  },
  {
    name: 'a log that has lost its end is not noticed',
    file: 'node/storage/metadata/disk-records.ts',
    find: 'await this.lose(`the log ends with',
    replace: 'void (`the log ends with',
    scene: 'lost disk',
  },
  {
    name: 'a closeSession deletes znodes that the log does not name',
    file: 'node/pipeline/writes/prepare.ts',
    find: 'proposeAllDeletions(pipeline, requester.sessionId)',
    replace: '',
    needsSmallLimits: true,
  },
  {
    name: 'a snapshot refers to an ACL that it does not list',
    file: 'node/storage/snapshots/tree-stream.ts',
    find: 'listing.covers(aclId) ? aclId : placeholder.id',
    replace: 'aclId',
    needsSmallLimits: true,
  },
]
