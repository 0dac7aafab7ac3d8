/** Commands of zkCli.sh about quotas. */
import type { QuotaLimits } from '../client/quota.ts'
import { escapeName } from '../lib/base/escape-text.ts'
import { QUOTA_LIMITS_NAME, QUOTA_PATH } from '../lib/wire/paths.ts'
import { parseIntegerArgument } from './argument-values.ts'
import type { Command, CommandArgs, CommandContext } from './command.ts'
import { CommandError } from './errors.ts'
import { flagOption, valueOption } from './options.ts'
import { isQuotaEnforced, refuseNestedQuota } from './quotas.ts'

const LIMITS = {
  n: ['count', 1],
  b: ['bytes', 0],
  N: ['countHardLimit', 1],
  B: ['byteHardLimit', 0],
} as const satisfies Record<string, readonly [keyof QuotaLimits, number]>
type Letter = keyof typeof LIMITS
const LETTERS = Object.keys(LIMITS) as readonly Letter[]

function limitsText({ count = -1, bytes = -1, ...hard }: QuotaLimits): string {
  const { byteHardLimit = -1, countHardLimit = -1 } = hard
  const soft = `count=${count},bytes=${bytes}`
  return `${soft}=;byteHardLimit=${byteHardLimit};countHardLimit=${countHardLimit}`
}

async function warnUnlessEnforced({ zk, note }: CommandContext, letter: Letter): Promise<void> {
  if (letter === 'n' || letter === 'b') {
    const hard = letter.toUpperCase()
    note(
      `[Warning]: -${letter} is not enforced: servers only log a warning. -${hard} is a hard limit`,
    )
    return
  }
  const isEnforced = await isQuotaEnforced(zk)
  if (isEnforced === true) return
  const verb = isEnforced === false ? 'is not' : 'may not be'
  note(`[Warning]: this limit ${verb} enforced: the servers need enforceQuota=true`)
}

async function setQuota(
  { words, values }: CommandArgs,
  world: CommandContext,
): Promise<QuotaLimits> {
  const { zk, note } = world
  const [path = ''] = words
  const given = LETTERS.filter(letter => values.has(letter))
  const [letter] = given
  if (letter === undefined || given.length > 1) {
    throw new CommandError('setquota takes one of -n, -b, -N and -B', 'call it once for each')
  }
  const [name, min] = LIMITS[letter]
  const limit = parseIntegerArgument(
    `-${letter}`,
    values.get(letter) ?? '',
    min,
    Number.MAX_SAFE_INTEGER,
  )
  await refuseNestedQuota(zk, path)
  const before = await zk.getQuota(path)
  const limits = { ...before?.limits, [name]: limit }
  await zk.setQuota(path, limits)
  const { usage } = (await zk.getQuota(path)) ?? {}
  for (const [what, unit] of [
    ['count', 'count'],
    ['bytes', 'byte'],
  ] as const) {
    const lowest = Math.min(limits[what] ?? Infinity, limits[`${unit}HardLimit`] ?? Infinity)
    if (usage === undefined || lowest >= usage[what]) continue
    note(`[Warning]: the ${what} quota you create is less than the existing ${what}:${usage[what]}`)
  }
  if (!world.isClassic) await warnUnlessEnforced(world, letter)
  return limits
}

export const QUOTA_COMMANDS: Readonly<Record<string, Command>> = {
  setquota: {
    usage: '-n|-b|-N|-B val path',
    does: 'sets a quota on the number of znodes or bytes in a subtree',
    options: {
      n: valueOption('count', 'soft limit: servers log a warning above this number of znodes'),
      b: valueOption('bytes', 'soft limit: servers log a warning above this number of bytes'),
      N: valueOption(
        'count',
        'hard limit: servers reject writes above this number of znodes, if enforceQuota=true',
      ),
      B: valueOption(
        'bytes',
        'hard limit: servers reject writes above this number of bytes, if enforceQuota=true',
      ),
    },
    words: [1, 1],
    pathAt: 0,
    run: async (given, world) => {
      const limits = await setQuota(given, world)
      return { json: { path: given.words[0], limits } }
    },
  },
  listquota: {
    usage: 'path',
    does: 'prints the quota of a subtree and its current usage',
    words: [1, 1],
    pathAt: 0,
    run: async ({ words: [path = ''] }, { zk, note }) => {
      note(`absolute path is ${QUOTA_PATH}${escapeName(path)}/${QUOTA_LIMITS_NAME}`)
      const quota = await zk.getQuota(path)
      if (quota === undefined) {
        note(`quota for ${escapeName(path)} does not exist.`)
        return { json: { path, quota: null } }
      }
      if (quota.isMalformed) {
        note(
          '[Warning]: the text of this quota is malformed, so it may not be enforced. Remove the quota with delquota, and set it again',
        )
      }
      const { limits, usage } = quota
      const text =
        `Output quota for ${escapeName(path)} ${limitsText(limits)}\n` +
        `Output stat for ${escapeName(path)} count=${usage.count},bytes=${usage.bytes}`
      return { text, json: { path, quota } }
    },
  },
  delquota: {
    usage: '[-n|-b|-N|-B] path',
    does: 'removes the quota of a subtree, or one of its limits',
    options: {
      n: flagOption('removes only the soft limit on znodes'),
      b: flagOption('removes only the soft limit on bytes'),
      N: flagOption('removes only the hard limit on znodes'),
      B: flagOption('removes only the hard limit on bytes'),
    },
    words: [1, 1],
    pathAt: 0,
    run: async ({ words: [path = ''], flags }, { zk }) => {
      const quota = await zk.getQuota(path)
      if (quota === undefined) {
        return { text: `Quota does not exist for ${escapeName(path)}`, json: { path, quota: null } }
      }
      const ended = LETTERS.filter(letter => flags.has(letter))
      if (ended.length === 0) {
        await zk.deleteQuota(path)
        return { json: { path, quota: null } }
      }
      const limits = { ...quota.limits }
      for (const letter of ended) delete limits[LIMITS[letter][0]]
      await zk.setQuota(path, limits)
      return { json: { path, limits } }
    },
  },
}
