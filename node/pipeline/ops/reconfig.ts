/**
 * reconfig (16): client.md "Rules of each operation".
 *
 *   ustring joiningServers; ustring leavingServers; ustring newMembers; long curConfigId
 */
import {
  addMembershipLine,
  ConfigStringError,
  completeMembership,
  emptyMembershipDraft,
  hasAddressClash,
  type Membership,
  NoParticipantError,
  parseMembership,
  printMembership,
  votersOf,
} from '../../../lib/wire/config-string.ts'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { epochOf, isPlausibleEpoch, zxid } from '../../../lib/wire/ids.ts'
import { OpCode, Perms } from '../../../lib/wire/opcodes.ts'
import { CONFIG_PATH } from '../../../lib/wire/paths.ts'
import { isQuorumOfAll, quorumRule } from '../../../lib/wire/quorum-rule.ts'
import { type SetDataRecord, setDataRecord } from '../../../lib/wire/records/set-data.ts'
import { utf8Bytes } from '../../../lib/wire/utf8.ts'
import type { Config } from '../../config/config.ts'
import { writeNodeStat } from '../../tree/replies/replies.ts'
import type { Requester, WriteChecks } from '../writes/write-checks.ts'
import type { WriteOperation } from './operation.ts'

interface ReconfigRequest {
  readonly joining: string | null
  readonly leaving: string | null
  readonly newMembers: string | null
  readonly curConfigId: bigint
}

export const reconfig: WriteOperation<ReconfigRequest, SetDataRecord> = {
  route: 'write',
  name: 'RECO',
  mayTakeLong: false,
  read: reader => ({
    joining: reader.string(),
    leaving: reader.string(),
    newMembers: reader.string(),
    curConfigId: reader.long(),
  }),
  prepare,
  writeResult: (out, tree, { data }, node) => {
    out.buffer(data)
    writeNodeStat(tree, out, node)
  },
  audit: 'reconfig',
}

function prepare(
  checks: WriteChecks,
  requester: Requester,
  request: ReconfigRequest,
): SetDataRecord | ErrorCode {
  const { changes, config } = checks
  if (!config.features.reconfigEnabled) return ErrorCode.reconfigDisabled
  const sessionErr = checks.checkSession(requester)
  if (sessionErr !== ErrorCode.ok) return sessionErr
  const state = checks.ensembleState()
  if (state === undefined) return ErrorCode.unimplemented
  const { committed, lastSeen, synced } = state
  if (lastSeen.version !== committed.version) return ErrorCode.reconfigInProgress
  if (request.curConfigId !== -1n && request.curConfigId !== committed.version) {
    return ErrorCode.badVersion
  }
  // No leader's epoch can pass such a version, so the members would ignore the new configuration.
  const isOutOfReach = !isPlausibleEpoch(epochOf(zxid(committed.version)), epochOf(changes.zxid))
  if (isOutOfReach) return ErrorCode.badVersion
  const asked = membershipOf(request, committed, config)
  if (typeof asked === 'number') return asked
  const votersMin = config.features.standaloneEnabled ? 2 : 1
  if (votersOf(asked).length < votersMin) return ErrorCode.badArguments
  if (!isQuorumOfAll([quorumRule(asked)], id => synced.has(id))) {
    return ErrorCode.newConfigNoQuorum
  }
  const node = changes.lookup(CONFIG_PATH)
  if (node === undefined) return ErrorCode.noNode
  if (!checks.may(requester, node.acl, Perms.write)) return ErrorCode.noAuth
  const text = printMembership({ ...asked, version: changes.zxid })
  const data = utf8Bytes(text)
  const txn = setDataRecord(OpCode.reconfig, CONFIG_PATH, data, CONFIG_VERSION)
  changes.setData(node, txn)
  return txn
}

/** The version of the configuration znode never changes (client.md "Configuration node"). */
const CONFIG_VERSION = -1

/** The requested membership, or the error that refuses it. */
function membershipOf(
  request: ReconfigRequest,
  committed: Membership,
  { features, quorum }: Config,
): Membership | ErrorCode {
  const multiAddress = quorum?.multiAddress.enabled === true
  try {
    if (request.newMembers === null) return incremental(request, committed, multiAddress)
    const wanted = parseMembership(request.newMembers, multiAddress)
    // Apache answers an empty member list with a marshalling error if standalone mode is disabled
    // or the request has groups. We do the same. Apache returns that error because it checks for at
    // least one participant before it checks the number of voters.
    if (wanted.members.length === 0 && (!features.standaloneEnabled || wanted.groups.length > 0)) {
      return ErrorCode.marshallingError
    }
    return withoutClash(wanted)
  } catch (error) {
    if (error instanceof NoParticipantError) return ErrorCode.marshallingError
    if (error instanceof ConfigStringError) return ErrorCode.badArguments
    throw error
  }
}

/**
 * Removes the leaving members, then adds or changes the joining ones. It works only with majority
 * quorums.
 */
function incremental(
  request: ReconfigRequest,
  committed: Membership,
  multiAddress: boolean,
): Membership | ErrorCode {
  if (committed.groups.length > 0) return ErrorCode.badArguments
  const draft = emptyMembershipDraft()
  for (const member of committed.members) draft.members.set(member.id, member)
  for (const text of items(request.leaving)) {
    if (!/^[+-]?\d+$/.test(text)) return ErrorCode.marshallingError
    draft.members.delete(Number(text))
  }
  for (const text of items(request.joining)) {
    const [name = '', value, ...more] = text.split('=').map(part => part.trim())
    if (value === undefined || more.length > 0) return ErrorCode.badArguments
    // Accept both `server.4` and the bare id `4`. The help text of zkCli.sh shows the bare id.
    const id = name.slice(name.lastIndexOf('.') + 1)
    if (!/^[+-]?\d+$/.test(id)) return ErrorCode.marshallingError
    // The line of a joining member must include a client address.
    if (!value.includes(';')) return ErrorCode.badArguments
    addMembershipLine(draft, `server.${id}`, value, multiAddress)
  }
  return withoutClash(completeMembership(draft))
}

function withoutClash(membership: Membership): Membership | ErrorCode {
  return hasAddressClash(membership.members) ? ErrorCode.badArguments : membership
}

function items(text: string | null): string[] {
  return (text ?? '')
    .split(',')
    .map(item => item.trim())
    .filter(item => item !== '')
}
