/** Configurations of ensembles in tests, and the transactions that propose them. */
import { invariant } from '../../../lib/base/invariant.ts'
import {
  type Membership,
  parseMembership,
  printMembership,
} from '../../../lib/wire/config-string.ts'
import { type SessionId, zxid } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { CONFIG_PATH } from '../../../lib/wire/paths.ts'
import { setDataRecord } from '../../../lib/wire/records/set-data.ts'
import { writeTxn } from '../../../lib/wire/records/txn.ts'
import { utf8Bytes } from '../../../lib/wire/utf8.ts'
import { Writer } from '../../../lib/wire/writer.ts'

/**
 * Builds a configuration whose members are numbered from 1: first the voters, then the observers.
 */
export function membership(voters: number, observers: number, groups: string = ''): Membership {
  const lines = [groups]
  for (let id = 1; id <= voters + observers; id++) {
    const role = id <= voters ? 'participant' : 'observer'
    lines.push(`server.${id}=host${id}:2888:3888:${role};2181`)
  }
  const parsed = parseMembership(lines.join('\n'), false)
  invariant(parsed.members.length > 0, 'an ensemble has members')
  return parsed
}

/** The transaction that proposes a configuration; its version is the zxid. */
export function reconfigTxn(config: Membership): Uint8Array {
  const data = utf8Bytes(printMembership(config))
  const body = setDataRecord(OpCode.reconfig, CONFIG_PATH, data, -1)
  const writer = new Writer()
  writeTxn(writer, {
    clientId: 1n as SessionId,
    cxid: 0,
    zxid: zxid(config.version),
    timeMs: 0,
    body,
    digest: null,
  })
  return writer.copy()
}
