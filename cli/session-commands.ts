/** Commands of zkCli.sh for permissions, watches and the session. */

import { setSubtreeAcl } from '../client/subtree/set-acl.ts'
import { aclJson, permsText } from '../client/subtree/znode-json.ts'
import type { WatchType } from '../client/watch-registrar.ts'
import type { WatchKind } from '../client/watches.ts'
import { escapeName } from '../lib/base/escape-text.ts'
import { parseAcl } from './acl-text.ts'
import { readVersionOption } from './argument-values.ts'
import type { Command } from './command.ts'
import { CommandError } from './errors.ts'
import { choiceOption, flagOption, valueOption } from './options.ts'
import { statJson, statText } from './stat-text.ts'

/** The options of `removewatches`. If several are given, the first one in this list counts. */
const WATCH_TYPES: readonly (readonly [string, WatchType])[] = [
  ['c', 'children'],
  ['d', 'data'],
  ['p', 'persistent'],
  ['r', 'recursive'],
]

/** The event names of zkCli.sh, which has one name for both kinds of persistent watches. */
const REMOVED: Readonly<Record<WatchKind, string>> = {
  child: 'ChildWatchRemoved',
  data: 'DataWatchRemoved',
  exist: 'DataWatchRemoved',
  persistent: 'PersistentWatchRemoved',
  recursive: 'PersistentWatchRemoved',
}

export const SESSION_COMMANDS: Readonly<Record<string, Command>> = {
  addauth: {
    usage: 'scheme auth',
    does: 'adds credentials to this session, as in: addauth digest user:password',
    words: [1, 2],
    run: async ({ words: [scheme = '', auth = ''] }, { zk }) => {
      await zk.addAuth(scheme, auth)
      return { json: { scheme } }
    },
  },
  whoami: {
    usage: '',
    does: 'lists the identities of this session',
    words: [0, 0],
    run: async (_, { zk }) => {
      const identities = await zk.whoAmI()
      const lines = identities.map(({ scheme, user }) => escapeName(`${scheme}: ${user}`))
      return { text: ['Auth scheme: User', ...lines].join('\n'), json: { identities } }
    },
  },
  getAcl: {
    usage: '[-s] path',
    does: 'prints the ACL of a znode',
    options: { s: flagOption('also prints the stat') },
    words: [1, 1],
    pathAt: 0,
    run: async ({ words: [path = ''], flags }, { zk, dateText }) => {
      const { acl, stat } = await zk.getAcl(path)
      // The odd punctuation matches zkCli.sh, which prints the `toString` of Java's object.
      const lines = acl.map(({ scheme, id, perms }) => {
        return `'${escapeName(scheme)},'${escapeName(id)}\n: ${permsText(perms)}`
      })
      if (flags.has('s')) lines.push(statText(stat, dateText))
      return { text: lines.join('\n'), json: { path, acl: aclJson(acl), stat: statJson(stat) } }
    },
  },
  setAcl: {
    usage: '[-s] [-v version] [-R] path acl',
    does: 'replaces the ACL of a znode',
    options: {
      s: flagOption('also prints the stat'),
      v: valueOption('version', 'fails unless the ACL has this version'),
      R: flagOption('also changes all descendants'),
    },
    words: [2, 2],
    pathAt: 0,
    run: async (given, world) => {
      const { zk, dateText } = world
      const [path = '', text = ''] = given.words
      const acl = parseAcl(text)
      const version = readVersionOption(given)
      if (given.flags.has('R')) {
        const changed = await setSubtreeAcl(world, path, each => zk.setAcl(each, acl, { version }))
        return { json: { path, changed } }
      }
      const stat = await zk.setAcl(path, acl, { version })
      const json = { path, stat: statJson(stat) }
      return given.flags.has('s') ? { text: statText(stat, dateText), json } : { json }
    },
  },
  addWatch: {
    usage:
      '[-m mode] path # optional mode is one of [PERSISTENT, PERSISTENT_RECURSIVE] - default is ' +
      'PERSISTENT_RECURSIVE',
    does:
      'sets a persistent watch, and prints every event for a znode and, by default, its ' +
      'descendants',
    options: {
      m: choiceOption(
        ['PERSISTENT', 'PERSISTENT_RECURSIVE'],
        'watches only the znode, or its subtree',
      ),
    },
    words: [1, 1],
    pathAt: 0,
    run: async ({ words: [path = ''], values }, { zk, watch }) => {
      const mode = (values.get('m') ?? 'PERSISTENT_RECURSIVE').toUpperCase()
      if (mode !== 'PERSISTENT' && mode !== 'PERSISTENT_RECURSIVE') {
        throw new CommandError(`-m is ${mode}`, 'expected PERSISTENT or PERSISTENT_RECURSIVE')
      }
      await zk.addWatch(path, { recursive: mode === 'PERSISTENT_RECURSIVE', watch })
      return { json: { path, mode } }
    },
  },
  removewatches: {
    usage: 'path [-c|-d|-p|-r|-a] [-l]',
    does: "removes this session's watches from a znode",
    options: {
      c: flagOption('removes only child watches'),
      d: flagOption('removes only data watches'),
      p: flagOption('removes only persistent watches'),
      r: flagOption('removes only persistent recursive watches'),
      a: flagOption('removes all watches, which is the default'),
      l: flagOption('removes the watches locally even if there is no connection to a server'),
    },
    words: [1, 1],
    pathAt: 0,
    run: async ({ words: [path = ''], flags }, { zk, printEvent: tell }) => {
      const type = WATCH_TYPES.find(([letter]) => flags.has(letter))?.[1] ?? 'any'
      const kinds = await zk.removeWatches(path, type, { local: flags.has('l') })
      for (const event of new Set(kinds.map(kind => REMOVED[kind]))) tell(event, path)
      return { json: { path, type, kinds } }
    },
  },
}
