/**
 * When a Helm chart is scaled up from one replica, the new pods start while the first pod is still
 * standalone. Without the check in this file, the new pods would form a quorum on their own, and
 * begin an ensemble with an empty tree.
 */
import { askPlainFourLetterWord } from '../../../lib/base/io/query-member.ts'
import type { Member } from '../../../lib/wire/config-string.ts'
import { srvrMode } from '../../../lib/wire/status/srvr.ts'
import type { Config } from '../../config/config.ts'
import { isEmpty } from '../../config/image/known-places.ts'
import { listFolder } from './list-folder.ts'

const ANSWER_MS = 3000

/**
 * Returns the config to start with. If this member has no data while another configured member
 * still runs standalone, the result makes this member wait for all voters before it elects a
 * leader. Otherwise the config is returned unchanged.
 */
export async function deferToStandalone(config: Config): Promise<Config> {
  const { quorum, client } = config
  if (quorum === undefined || !isEmpty(config, listFolder)) return config
  const others = quorum.membership.members.filter(({ id }) => id !== quorum.serverId)
  const modes = await Promise.all(others.map(member => modeOf(member, client.plain?.port)))
  const first = others[modes.indexOf('standalone')]
  if (first === undefined) return config
  const warning = `server ${first.id} is still standalone: this empty member serves once that has restarted with the new list of servers`
  return {
    ...config,
    quorum: { ...quorum, awaitsAllVoters: true },
    warnings: [...config.warnings, warning],
  }
}

async function modeOf(member: Member, ownPort: number | undefined): Promise<string | undefined> {
  const host = member.addresses[0]?.host
  const port = member.clientAddress?.port ?? ownPort
  if (host === undefined || port === undefined) return undefined
  return srvrMode((await askPlainFourLetterWord(host, port, 'srvr', ANSWER_MS)).text)
}
