/**
 * The commands that make backups or read earlier states from them. Each loads its code only when it
 * runs.
 */

import { flagOption, valueOption } from '../../options.ts'
import { RATE_OPTION, RATE_USAGE } from '../../rate-option.ts'
import { DECODE_OPTION } from '../../znode-commands.ts'
import type { Tool } from '../tool.ts'

const HISTORY = {
  from: valueOption(
    'archive|dataDir',
    'the backup archive or data directory to read; default: ZK_ARCHIVE',
  ),
  logs: valueOption(
    'dataLogDir',
    'the directory of the transaction logs, if it is separate from the data directory',
  ),
  timeline: valueOption('name', 'uses this timeline of the archive'),
} as const
const FROM = '[--from archive|dataDir] [--logs dataLogDir] [--timeline name]'
const MOMENT = {
  at: valueOption(
    'time|zxid',
    'the point in time: a timestamp, an age such as 15m, or the last zxid to include',
  ),
  to: valueOption('time|zxid', 'the same as --at'),
  before: valueOption('time|zxid', 'uses the data as it was just before this time or zxid'),
} as const
const WAIT = {
  wait: valueOption(
    'duration',
    'how long to wait for the backups to reach that point in time; default: 30s',
  ),
} as const
const AT = '--at time|zxid | --before time|zxid'

export const BACKUP_TOOLS: Readonly<Record<string, Tool>> = {
  archive: {
    usage:
      '[--schedule cron] [--retention 7d] [--interval 5s] [--buffer MiB] [--listen host:port] [--take-over timeline] s3://bucket/path|gs://bucket/path|azure://account/container/path|folder zoo.cfg|host:port,host:port',
    does: 'backs up an ensemble continuously until you stop it; pass its zoo.cfg or its quorum ports',
    options: {
      schedule: valueOption('cron', 'the cron schedule for full copies, in UTC; default: daily'),
      retention: valueOption(
        'duration',
        "how far back you can restore; default: the archive's current retention, or 7d for a new archive",
      ),
      interval: valueOption('duration', 'how often new transactions are uploaded; default: 5s'),
      buffer: valueOption(
        'MiB',
        'the memory for transactions that are waiting to be uploaded; default: 64',
      ),
      listen: valueOption('host:port', 'serves the status and metrics on this address'),
      'take-over': valueOption(
        'timeline',
        'takes over an archive from the ensemble that wrote this timeline',
      ),
    },
    words: [2, 2],
    run: async (given, world) =>
      await (await import('./archive-command.ts')).runArchive(given, world),
  },
  backups: {
    usage: '[--verify] [--max-age duration] [--timeline name] [--report file] [archive]',
    does: 'lists the periods that you can restore from an archive, and checks the latest backup',
    options: {
      verify: flagOption('test-restores every backup in memory'),
      'max-age': valueOption('duration', 'fails if the latest backup is older than this'),
      timeline: valueOption('name', 'uses this timeline of the archive'),
      report: valueOption(
        'file',
        'only writes the timeline and time of the latest backup of ZK_ARCHIVE_OWNER to this file, as JSON',
      ),
      from: valueOption('archive', 'another way to name the archive; default: ZK_ARCHIVE'),
    },
    words: [0, 1],
    run: async given => await (await import('./backups-command.ts')).runBackups(given),
  },
  restore: {
    usage: `[${AT} | --snapshot name] [--timeline name] [--logs dataLogDir] [--keep-sessions] [--myid id] [--accept-damage] [--or-empty] [--if-missing] [--report file] archive|dataDir|snapshot newDataDir`,
    does:
      'restores a backup into the data directory of a new ensemble, by default to the latest ' +
      'state',
    options: {
      ...MOMENT,
      snapshot: valueOption('name', 'restores the snapshot file with this name from a bucket'),
      timeline: valueOption('name', 'uses this timeline of the archive'),
      logs: valueOption(
        'dataLogDir',
        'the directory of the transaction logs, if it is separate from the data directory',
      ),
      'accept-damage': flagOption(
        'restores as much of a damaged backup as can be read, although the data may be old or wrong',
      ),
      'keep-sessions': flagOption('keeps the client sessions in the backup until they expire'),
      myid: valueOption('id', 'also writes the file myid'),
      'or-empty': flagOption('writes an empty data directory if the archive has no backup'),
      'if-missing': flagOption('does nothing if the directory already holds restored data'),
      report: valueOption(
        'file',
        'writes the zxid, time and digest of the restored data to this file, as JSON',
      ),
    },
    words: [2, 2],
    run: async (given, world) =>
      await (await import('./restore-command.ts')).runRestore(given, world),
  },
  blame: {
    usage: `[--exact] [--diff] [--since time|zxid] [--to time|zxid] [--audit file,file] ${FROM} path`,
    does: 'lists the changes to a subtree, with the time, zxid, session and client of each',
    options: {
      ...HISTORY,
      exact: flagOption('lists only changes to this znode, not to its descendants'),
      diff: flagOption('shows which lines each write has changed, also in compressed data'),
      since: valueOption('time|zxid', 'lists only changes from this point on'),
      to: valueOption('time|zxid', 'lists only changes up to this point'),
      at: valueOption('time|zxid', 'the same as --to'),
      before: valueOption('time|zxid', 'lists only changes before this point'),
      audit: valueOption('file,file', "the members' audit logs, which identify the clients"),
    },
    words: [1, 1],
    pathAt: 0,
    run: async (given, world) => await (await import('./past-commands.ts')).runBlame(given, world),
  },
  undo: {
    usage: `[${AT}] [--overwrite] [--prune] [--dry-run] [--yes] [--counters steps] [--restart-counters] ${RATE_USAGE} ${FROM} path`,
    does:
      'restores a subtree from the backups, by default to just before it was deleted; later ' +
      'changes are kept',
    options: {
      ...HISTORY,
      ...MOMENT,
      ...WAIT,
      overwrite: flagOption('also reverts znodes that were changed since'),
      prune: flagOption('also deletes znodes that were created since'),
      'dry-run': flagOption('lists what would change, without changing anything'),
      yes: flagOption('does not ask for confirmation'),
      counters: valueOption(
        'steps',
        'the most that a sequence counter may be advanced; default: 10 million',
      ),
      'restart-counters': flagOption(
        'continues if a counter exceeds --counters, even though that can reorder a queue',
      ),
      ...RATE_OPTION,
    },
    words: [1, 1],
    pathAt: 0,
    run: async (given, world) =>
      await (await import('./undo-command.ts')).undoSubtree(given, world),
  },
}

/**
 * The commands that read from backups. If the user gives a point in time, these commands replace
 * the ordinary ones of the same names. They need no session.
 */
export const POINT_IN_TIME_TOOLS: Readonly<Record<string, Tool>> = {
  get: {
    usage: `${AT} ${FROM} [-s] [-b] [-x] path [--raw] [--decode]`,
    does: 'prints the data that a znode had at an earlier time, from the backups',
    options: {
      ...HISTORY,
      ...MOMENT,
      ...WAIT,
      s: flagOption('also prints the stat'),
      b: flagOption('prints the data as Base64'),
      x: flagOption('prints the data as a hex dump'),
      raw: flagOption('prints the exact bytes of the data, without a trailing newline'),
      ...DECODE_OPTION,
    },
    words: [1, 1],
    pathAt: 0,
    run: async (given, world) =>
      await (await import('./past-commands.ts')).getFromPast(given, world),
  },
  export: {
    usage: `${AT} ${FROM} path [file]`,
    does: 'exports a subtree as it was at an earlier time, from the backups',
    options: { ...HISTORY, ...MOMENT, ...WAIT },
    words: [1, 2],
    pathAt: 0,
    run: async (given, world) =>
      await (await import('./past-commands.ts')).exportFromPast(given, world),
  },
}
