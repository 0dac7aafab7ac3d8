/** `zk archive`: runs the archiver until a signal ends it. */

import { Archiver, type ArchiverOptions } from '../../../archive/io/archiver.ts'
import { type FullCopySchedule, parseSchedule } from '../../../archive/io/maintenance.ts'
import {
  type MemberAccess,
  memberAccessFromZooCfg,
  plaintextMemberAccess,
} from '../../../archive/io/member-access.ts'
import { openStore } from '../../../archive/io/open-store.ts'
import { serveStatus } from '../../../archive/io/status-server.ts'
import { objectKeyOf, parseObjectKey } from '../../../archive/object-names.ts'
import { escapeName } from '../../../lib/base/escape-text.ts'
import { withSourceLines } from '../../../lib/base/io/source-lines.ts'
import { LineLog } from '../../../lib/base/line-log.ts'
import type { Log } from '../../../lib/base/ports.ts'
import { type HostPort, parseHostPort } from '../../../lib/wire/config-string.ts'
import { lineWriter, standardOutput, writesToJournal } from '../../../node/io/log/log-output.ts'
import { parseIntegerArgument } from '../../argument-values.ts'
import type { CommandArgs, CommandResult } from '../../command.ts'
import { CommandError } from '../../errors.ts'
import type { ToolContext } from '../tool.ts'
import { archiveOwner, parseDurationOption } from './history-source.ts'

const DEFAULTS = { schedule: '0 0 * * *', interval: '5s', buffer: '64' } as const
const CHECK_MS = 60_000
const INTERVAL_MS = { min: 100, max: 3_600_000 } as const

export async function runArchive(
  { words, values }: CommandArgs,
  world: ToolContext,
): Promise<CommandResult> {
  if (world.isShell) throw new CommandError('archive runs until it is stopped', 'run `zk archive`')
  const [location = '', where = ''] = words
  // This comes first, because it finds a secret in ARCHIVER_OPTIONS before an error can quote it.
  const store = await openStore(location, process.env)
  const settings = archiverSettingsOf(values)
  const write = lineWriter(standardOutput(), () => {})
  const isTerminal = process.stdout.isTTY && !world.wantsJson
  const log = new LineLog({
    level: 'info',
    isTerminal,
    isJournal: writesToJournal(),
    write,
    wallMs: Date.now,
    facts: {},
  })
  const ensemble = await membersIn(where, log)
  const archiver = new Archiver({ ...settings, store, ensemble, onMembers: ensemble.learn, log })
  const listen = values.get('listen')
  if (listen !== undefined) {
    await serveStatus(archiver, addressOf('--listen', listen), process.env['ZK_ARCHIVE_TOKEN'])
  }
  const ending = new AbortController()
  for (const signal of ['SIGTERM', 'SIGINT'] as const) process.once(signal, () => ending.abort())
  log.info('archiver', { archive: store.location })
  const isComplete = await archiver.run(ending.signal).catch((error: unknown) => {
    const stack = withSourceLines((error instanceof Error && error.stack) || String(error))
    log.error('the archiver stops because of an internal error', { error: stack })
    return false
  })
  if (!isComplete) log.error('the store lacks the last transactions')
  // Exit explicitly, because pending requests to a store that doesn't answer would keep the process
  // alive.
  return process.exit(isComplete ? 0 : 1)
}

/** Reads the archiver's settings from the options. Throws CommandError if they are invalid. */
export function archiverSettingsOf(
  values: CommandArgs['values'],
): Omit<ArchiverOptions, 'store' | 'ensemble' | 'onMembers' | 'log'> {
  const option = (name: keyof typeof DEFAULTS): string => values.get(name) ?? DEFAULTS[name]
  const intervalMs = parseDurationOption('--interval', option('interval'))
  if (intervalMs < INTERVAL_MS.min || intervalMs > INTERVAL_MS.max) {
    throw new CommandError(`--interval is ${option('interval')}`, 'expected 0.1s to 1h')
  }
  const retention = values.get('retention')
  return {
    owner: archiveOwner(),
    takeOver: timelineOf(values.get('take-over')),
    checkMs: CHECK_MS,
    intervalMs,
    schedule: scheduleOf(option('schedule')),
    retentionMs:
      retention === undefined ? undefined : parseDurationOption('--retention', retention),
    bufferBytes: parseIntegerArgument('--buffer', option('buffer'), 0, 1 << 20) * 2 ** 20,
  }
}

async function membersIn(where: string, log: Log): Promise<MemberAccess> {
  if (!/:\d+$/.test(where)) return await memberAccessFromZooCfg(where, process.env, log)
  return plaintextMemberAccess(where.split(',').map(each => addressOf('A quorum port', each)))
}

function addressOf(what: string, text: string): HostPort {
  const address = parseHostPort(text)
  if (address !== undefined) return address
  throw new CommandError(`${what} is ${escapeName(text)}`, 'expected host:port')
}

function timelineOf(text: string | undefined): string | undefined {
  if (text === undefined || parseObjectKey(objectKeyOf({ kind: 'owner', timeline: text })))
    return text
  throw new CommandError(
    `--take-over is ${escapeName(text)}`,
    'expected the timeline that the refusal names, such as 20261125T140500Z-1f3a9c07',
  )
}

function scheduleOf(text: string): FullCopySchedule {
  try {
    return parseSchedule(text)
  } catch (error) {
    throw new CommandError(
      `--schedule is ${escapeName(text)}: ${(error as Error).message}`,
      'expected minute, hour, day, month and weekday, such as "0 */6 * * *"',
    )
  }
}
