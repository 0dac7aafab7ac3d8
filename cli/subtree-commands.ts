/** Commands that work on subtrees. zkCli.sh does not have these commands. */

import { countDeletable, deleteSubtree } from '../client/subtree/delete.ts'
import { ignoreSkippedZnode } from '../client/subtree/job.ts'
import { checkNothingCreatedSince } from '../client/subtree/listing.ts'
import { readSubtree, type SubtreeBranch, subtreePaths } from '../client/subtree/paths.ts'
import { mapConcurrently, readValues } from '../client/subtree/requests.ts'
import { escapeName } from '../lib/base/escape-text.ts'
import { isLostAcl } from '../lib/wire/lost-acl.ts'
import { decodeUtf8 } from '../lib/wire/utf8.ts'
import { parseIntegerArgument } from './argument-values.ts'
import type { Command, CommandArgs, CommandContext, CommandResult } from './command.ts'
import { flagOption, valueOption } from './options.ts'
import { atRate, RATE_OPTION, RATE_USAGE } from './rate-option.ts'

/** Draws a tree as lines. It doesn't recurse, because a tree may have thousands of levels. */
function* drawn(top: SubtreeBranch): Generator<string> {
  const open = [{ branch: top, line: escapeName(top.path), indent: '' }]
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    const { branch, line, indent } = next
    yield line
    for (const [i, child] of branch.children.toReversed().entries()) {
      const [twig, below] = i === 0 ? ['└── ', '    '] : ['├── ', '│   ']
      open.push({
        branch: child,
        line: indent + twig + escapeName(child.name),
        indent: indent + below,
      })
    }
  }
}

/**
 * Whether a name matches a pattern in which `*` stands for any text. It takes time linear in the
 * length of the name.
 */
export function matchesWildcard(name: string, pattern: string): boolean {
  const [first = '', ...rest] = pattern.split('*')
  const last = rest.pop()
  if (last === undefined) return name === pattern
  if (!name.startsWith(first)) return false
  let at = first.length
  for (const part of rest) {
    const found = name.indexOf(part, at)
    if (found < 0) return false
    at = found + part.length
  }
  return name.length - last.length >= at && name.endsWith(last)
}

async function containing(
  world: CommandContext,
  paths: readonly string[],
  text: string,
): Promise<readonly string[]> {
  const found: string[] = []
  const search = async (path: string): Promise<void> => {
    const value = await ignoreSkippedZnode(world, path, world.zk.getData(path))
    if (value === undefined || value.data === null) return
    const { bytes, fault } = world.decompress(value.data)
    if (fault !== undefined)
      world.note(
        `Warning: the value of ${escapeName(path)} ${fault}, so only its stored bytes were searched`,
      )
    if (decodeUtf8(bytes, 0, bytes.length).includes(text)) found.push(path)
  }
  for await (const done of readValues(world.zk, paths, search)) {
    world.progress('reading', done, paths.length)
  }
  return found
}

async function withLostAcl(
  world: CommandContext,
  paths: readonly string[],
): Promise<readonly string[]> {
  const found: string[] = []
  const check = async (path: string): Promise<void> => {
    const answer = await ignoreSkippedZnode(world, path, world.zk.getAcl(path))
    if (answer !== undefined && isLostAcl(answer.acl)) found.push(path)
  }
  await mapConcurrently(paths, check, done => world.progress('reading', done, paths.length))
  return found
}

async function find(
  { words, flags, values }: CommandArgs,
  world: CommandContext,
): Promise<CommandResult> {
  const [path = ''] = words
  const name = values.get('name')
  const data = values.get('data')
  const paths = subtreePaths(await readSubtree(world, path))
  const named = paths.filter(path => {
    return name === undefined || matchesWildcard(path.slice(path.lastIndexOf('/') + 1), name)
  })
  const chosen = flags.has('lost-acl') ? await withLostAcl(world, named) : named
  const result = (data === undefined ? chosen : await containing(world, chosen, data)).toSorted()
  return {
    text: result.length === 0 ? undefined : result.map(escapeName).join('\n'),
    json: { paths: result },
    exitCode: result.length === 0 ? 1 : 0,
  }
}

/** Asks before more than one znode is deleted, unless the user has given `-f`. */
export function confirmDelete(
  { words: [path = ''], flags }: CommandArgs,
  world: CommandContext,
): (count: number) => Promise<void> {
  return async count => {
    if (count <= 1 || flags.has('f')) return
    const { lastZxid } = world.zk
    await world.confirm(`Delete ${count} znodes at and below ${path}?`, () =>
      checkNothingCreatedSince(world, path, lastZxid),
    )
  }
}

export const SUBTREE_COMMANDS: Readonly<Record<string, Command>> = {
  tree: {
    usage: '[--depth levels] [path]',
    does: 'prints a subtree as a tree diagram',
    options: { depth: valueOption('levels', 'prints at most this many levels') },
    words: [0, 1],
    pathAt: 0,
    isHereByDefault: true,
    run: async ({ words: [path = '/'], values }, world) => {
      const levels = values.get('depth')
      const depth = levels === undefined ? undefined : parseIntegerArgument('--depth', levels, 1)
      const top = await readSubtree(world, path, { depth })
      return { lines: drawn(top), json: { path, paths: subtreePaths(top) } }
    },
  },
  find: {
    usage: '[--name pattern] [--data text] [--lost-acl] path',
    does: 'searches a subtree for znodes by name or by data',
    options: {
      name: valueOption('pattern', 'finds znodes with this name; * is a wildcard'),
      data: valueOption(
        'text',
        'finds znodes whose data contains this text, also if it is compressed',
      ),
      'lost-acl': flagOption('finds znodes that have lost their ACL; run this as the super user'),
    },
    words: [1, 1],
    pathAt: 0,
    isHereByDefault: true,
    run: find,
  },
  rm: {
    usage: `[--dry-run] [-f] ${RATE_USAGE} path`,
    does: 'deletes a znode and everything below it',
    options: {
      'dry-run': flagOption('lists the znodes, without deleting them'),
      f: flagOption('does not ask for confirmation'),
      ...RATE_OPTION,
    },
    words: [1, 1],
    pathAt: 0,
    run: async (given, world) => {
      const [path = ''] = given.words
      const job = atRate(world, given)
      if (!given.flags.has('dry-run')) {
        const deleted = await deleteSubtree(job, path, { confirm: confirmDelete(given, world) })
        return { text: `${deleted} deleted`, json: { path, deleted } }
      }
      await countDeletable(world, path)
      const paths = subtreePaths(await readSubtree({ ...world, skip: () => {} }, path))
      const text = [...paths.map(escapeName), `${paths.length} would be deleted`].join('\n')
      return { text, json: { path, paths } }
    },
  },
}
