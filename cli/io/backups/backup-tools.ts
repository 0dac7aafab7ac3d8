/** The commands for backups and for the past. Each loads its code only when it runs. */

import { flag, valued } from '../../options.ts'
import type { Tool } from '../tool.ts'

const HISTORY = {
  from: valued('archive|dataDir', 'the source of the past; default: ZK_ARCHIVE'),
  logs: valued('dataLogDir', 'the logs, if they are not in the data directory'),
  timeline: valued('name', 'uses this timeline of the archive'),
} as const
const FROM = '[--from archive|dataDir] [--logs dataLogDir] [--timeline name]'
const MOMENT = {
  at: valued('time|zxid', 'the state at this time, so long ago (15m), or after this transaction'),
  to: valued('time|zxid', 'the same as --at'),
  before: valued('time|zxid', 'the state just before this time or transaction'),
} as const
const WAIT = {
  wait: valued('duration', 'how long to wait for an archive that is behind; default: 30s'),
} as const
const AT = '--at time|zxid | --before time|zxid'

export const BACKUP_TOOLS: Readonly<Record<string, Tool>> = {
  archive: {
    usage:
      '[--schedule cron] [--retention 7d] [--interval 5s] [--buffer MiB] [--listen host:port] [--take-over timeline] s3://bucket/path|folder zoo.cfg|host:port,host:port',
    does: 'backs an ensemble up continuously, until it is stopped; takes quorum ports',
    options: {
      schedule: valued('cron', 'when full copies are taken, in UTC; default: daily'),
      retention: valued('duration', 'how long each moment stays restorable; default: 7d'),
      interval: valued('duration', 'how long a transaction waits for its upload; default: 5s'),
      buffer: valued('MiB', 'transactions that may wait in memory; default: 64'),
      listen: valued('host:port', 'serves status and metrics there'),
      'take-over': valued('timeline', 'takes the archive from the ensemble of this timeline'),
    },
    words: [2, 2],
    run: async (given, world) => await (await import('./archive-command.ts')).archive(given, world),
  },
  backups: {
    usage: '[--verify] [--max-age duration] [--timeline name] [archive]',
    does: 'shows which moments an archive can restore; --verify restores every chain',
    options: {
      verify: flag('restores every chain in memory'),
      'max-age': valued('duration', 'fails if the newest state is older'),
      timeline: valued('name', 'uses this timeline of the archive'),
      from: valued('archive', 'instead of the argument; default: ZK_ARCHIVE'),
    },
    words: [0, 1],
    run: async given => await (await import('./backups-command.ts')).backups(given),
  },
  restore: {
    usage: `[${AT} | --snapshot name] [--timeline name] [--logs dataLogDir] [--keep-sessions] [--myid id] [--or-empty] [--if-missing] [--report file] archive|dataDir|snapshot newDataDir`,
    does: 'writes the data directory of a new ensemble, with the newest state or an earlier one',
    options: {
      ...MOMENT,
      snapshot: valued('name', 'restores this snapshot of a bucket'),
      timeline: valued('name', 'uses this timeline of the archive'),
      logs: valued('dataLogDir', 'the logs, if they are not in the data directory'),
      'keep-sessions': flag('sessions continue until they expire'),
      myid: valued('id', 'also writes the file myid'),
      'or-empty': flag('an archive without a backup gives an empty tree'),
      'if-missing': flag('succeeds if an earlier restore has written the directory'),
      report: valued('file', 'writes zxid, time and digest as JSON'),
    },
    words: [2, 2],
    run: async (given, world) => await (await import('./restore-command.ts')).restore(given, world),
  },
  blame: {
    usage: `[--exact] [--since time|zxid] [--to time|zxid] [--audit file,file] ${FROM} path`,
    does: 'lists each change of a subtree with time, zxid, session and client; --exact of the znode only',
    options: {
      ...HISTORY,
      exact: flag('only this znode, not its subtree'),
      since: valued('time|zxid', 'only changes from this moment on'),
      to: valued('time|zxid', 'only changes up to this moment'),
      at: valued('time|zxid', 'the same as --to'),
      before: valued('time|zxid', 'only changes before this moment'),
      audit: valued('file,file', 'audit logs, which name the clients'),
    },
    words: [1, 1],
    pathAt: 0,
    run: async (given, world) => await (await import('./past-commands.ts')).blame(given, world),
  },
  undo: {
    usage: `[${AT}] [--overwrite] [--prune] [--dry-run] [--yes] [--counters steps] [--restart-counters] ${FROM} path`,
    does: 'brings a subtree back as it was then, or before it was deleted; later changes stay unless --overwrite or --prune',
    options: {
      ...HISTORY,
      ...MOMENT,
      ...WAIT,
      overwrite: flag('also reverts znodes that were changed since'),
      prune: flag('also deletes znodes that were created since'),
      'dry-run': flag('only lists what would change'),
      yes: flag('does not ask'),
      counters: valued(
        'steps',
        'raises a sequence counter by at most this number; default: 10 million',
      ),
      'restart-counters': flag(
        'continues even if a counter beyond that limit breaks the order of a queue',
      ),
    },
    words: [1, 1],
    pathAt: 0,
    run: async (given, world) =>
      await (await import('./undo-command.ts')).undoSubtree(given, world),
  },
}

/** These replace the commands of the same names if a moment is given. They need no session. */
export const PAST_TOOLS: Readonly<Record<string, Tool>> = {
  get: {
    usage: `${AT} ${FROM} [-s] [-b] [-x] path [--raw]`,
    does: 'prints the data that the znode had then',
    options: {
      ...HISTORY,
      ...MOMENT,
      ...WAIT,
      s: flag('also prints the stat'),
      b: flag('prints Base64'),
      x: flag('prints a hex dump'),
      raw: flag('prints exactly the bytes'),
    },
    words: [1, 1],
    pathAt: 0,
    run: async (given, world) => await (await import('./past-commands.ts')).getAt(given, world),
  },
  export: {
    usage: `${AT} ${FROM} path [file]`,
    does: 'writes the subtree as it was then',
    options: { ...HISTORY, ...MOMENT, ...WAIT },
    words: [1, 2],
    pathAt: 0,
    run: async (given, world) => await (await import('./past-commands.ts')).exportAt(given, world),
  },
}
