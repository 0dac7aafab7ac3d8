/**
 * The table of all operations of the client protocol. Start here when you read this folder. To add
 * an operation, create a file for it and add a line to this table.
 */
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { closeSession } from './close-session.ts'
import { create, create2 } from './create.ts'
import { deleteZnode } from './delete.ts'
import { multi } from './multi.ts'
import { multiRead } from './multi-read.ts'
import type { Operation, OtherOperation, ReadHandler, ReadOperation } from './operation.ts'
import {
  exists,
  getAcl,
  getAllChildrenNumber,
  getChildren,
  getChildren2,
  getData,
  getEphemerals,
  ping,
  sync,
  whoAmI,
} from './reads.ts'
import { reconfig } from './reconfig.ts'
import { setAcl } from './set-acl.ts'
import { setData } from './set-data.ts'
import { addWatch, checkWatches, removeWatches, setWatches, setWatches2 } from './watches.ts'

/**
 * The operations by their code. For any other code, the client gets error -6 and is disconnected.
 */
export const OPERATIONS: ReadonlyMap<number, Operation> = new Map<number, Operation>([
  [OpCode.create, create],
  [OpCode.create2, create2],
  [OpCode.createContainer, create2],
  [OpCode.createTtl, create2],
  [OpCode.delete, deleteZnode],
  [OpCode.setData, setData],
  [OpCode.setAcl, setAcl],
  [OpCode.multi, multi],
  [OpCode.reconfig, reconfig],
  [OpCode.closeSession, closeSession],
  [OpCode.exists, read('EXIS', exists)],
  [OpCode.getData, read('GETD', getData)],
  [OpCode.getAcl, read('GETA', getAcl)],
  [OpCode.getChildren, longRead('GETC', getChildren)],
  [OpCode.getChildren2, longRead('GETC', getChildren2)],
  [OpCode.getAllChildrenNumber, read('GETACN', getAllChildrenNumber)],
  [OpCode.getEphemerals, longRead('GETE', getEphemerals)],
  [OpCode.multiRead, longRead('MLTR', multiRead)],
  [OpCode.sync, { ...read('SYNC', sync), route: 'sync' }],
  [OpCode.whoAmI, read('HOMI', whoAmI)],
  [OpCode.addWatch, read('ADDW', addWatch)],
  [OpCode.ping, { ...read('PING', ping), hasBody: false }],
  [OpCode.checkWatches, { ...read('CHKW', checkWatches), hasBody: false }],
  [OpCode.removeWatches, { ...read('REMW', removeWatches), hasBody: false }],
  [OpCode.setWatches, { ...longRead('SETW', setWatches), hasBody: false }],
  [OpCode.setWatches2, { ...longRead('STW2', setWatches2), hasBody: false }],
  [OpCode.auth, other('auth', 'NA')],
  [OpCode.sasl, other('sasl', 'NA')],
  [OpCode.deleteContainer, other('close', 'DELE')],
  [OpCode.check, other('unknown', 'CHEC')],
  [OpCode.createSession, other('unknown', 'SESS')],
])

function read(name: string, run: ReadHandler): ReadOperation {
  return { route: 'read', name, mayTakeLong: false, hasBody: true, run }
}

function longRead(name: string, run: ReadHandler): ReadOperation {
  return { ...read(name, run), mayTakeLong: true }
}

function other(route: OtherOperation['route'], name: string): OtherOperation {
  return { route, name, mayTakeLong: false }
}

const LOWEST = -11
const HIGHEST = 107
const BY_CODE: readonly (Operation | undefined)[] = Array.from(
  { length: HIGHEST - LOWEST + 1 },
  (_, i) => OPERATIONS.get(i + LOWEST),
)

export function operationOf(type: number): Operation | undefined {
  return BY_CODE[type - LOWEST]
}

/**
 * Returns the short name that Apache prints for an operation in the answer to `cons`. The name is
 * `NA` if the connection hasn't sent a request yet.
 */
export function operationName(type: number | undefined): string {
  return (type === undefined ? undefined : OPERATIONS.get(type)?.name) ?? 'NA'
}
