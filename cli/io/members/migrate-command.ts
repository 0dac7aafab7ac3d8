/**
 * Implements `zk migrate --check`, which lists the obstacles to migrating an ensemble into a
 * ZkCluster with default settings.
 */
import { parseAddresses } from '../../../client/addresses.ts'
import { oldMemberQueries } from '../../../client/migration/io/questions.ts'
import { findObstacles, freeFirstId } from '../../../client/migration/obstacles.ts'
import { surveyOldEnsemble } from '../../../client/migration/survey.ts'
import { escapeName } from '../../../lib/base/escape-text.ts'
import { PORTS } from '../../../lib/kubernetes/zk-cluster.ts'
import type { CommandArgs, CommandResult } from '../../command.ts'
import { CommandError } from '../../errors.ts'
import type { ToolContext } from '../tool.ts'
import { withAdmins } from './members.ts'
import { tlsOptionsOf } from './probes.ts'

const DEFAULTS = {
  voters: 3,
  keys: new Map<string, string>(),
  hasMemberTls: false,
  hasMemberSasl: false,
  hasClientTls: false,
  hasClientSasl: false,
} as const

const WITHOUT_LEADER = 'the settings of the members, because no leader answers'
const ONLY_IN_SHADOW = 'whether old members and pods reach each other, which the stage Shadow tests'

export async function checkMigration(
  { flags }: CommandArgs,
  { settings }: ToolContext,
  givenPort: number | undefined,
): Promise<CommandResult> {
  if (!flags.has('check')) {
    throw new CommandError('expected --check', 'spec.migrateFrom of a ZkCluster does the migration')
  }
  const { server, options } = settings
  const named = parseAddresses(server).servers
  const hasTls = tlsOptionsOf(options) !== undefined
  const adminPort = givenPort ?? PORTS.admin
  const queries = oldMemberQueries(options, async place => {
    const members = [{ id: undefined, place, isVoter: true }]
    const given = givenPort === undefined ? undefined : [givenPort]
    const [found] = await withAdmins({ members, hasGroups: false, adminPort }, settings, given)
    return found?.admin
  })
  const old = await surveyOldEnsemble(queries, { named, hasTls, adminPort })
  const firstId = freeFirstId(old.membership?.members ?? [])
  const obstacles = findObstacles(old, { ...DEFAULTS, firstId })
  const unchecked = [...(old.settings ? [] : [WITHOUT_LEADER]), ONLY_IN_SHADOW]
  const count = `${obstacles.length || 'no'} obstacle${obstacles.length === 1 ? '' : 's'}`
  const text = [
    ...obstacles.map(({ name, blocks, message, remedy }) => {
      return `${name}, before ${blocks}: ${escapeName(message)}\n  ${escapeName(remedy)}`
    }),
    [...unchecked.map(each => `Not checked: ${each}.`), `Found ${count}.`].join('\n'),
  ].join('\n\n')
  return { text, json: { obstacles, unchecked }, exitCode: obstacles.length === 0 ? 0 : 1 }
}
