/**
 * The operations of the client protocol (client.md "Operations and records"): what follows the
 * headers of each request and of its reply.
 */
import { OpCode } from '../opcodes.ts'
import type { Reader } from '../reader.ts'
import type { Writer } from '../writer.ts'
import { readStat, type Stat } from './data.ts'
import * as proto from './proto.ts'

type Text = string | null
type Names = readonly string[] | null

interface MultiRequest {
  readonly ops: readonly proto.MultiOp[]
}

interface Records {
  readonly create: [proto.CreateRequest, Text]
  readonly create2: [proto.CreateRequest, proto.Create2Response]
  readonly createContainer: [proto.CreateRequest, proto.Create2Response]
  readonly createTtl: [proto.CreateTtlRequest, proto.Create2Response]
  readonly delete: [proto.PathVersion, void]
  readonly exists: [proto.PathWatch, Stat]
  readonly getData: [proto.PathWatch, proto.DataResponse]
  readonly setData: [proto.SetDataRequest, Stat]
  readonly getAcl: [proto.PathOnly, proto.AclResponse]
  readonly setAcl: [proto.SetAclRequest, Stat]
  readonly getChildren: [proto.PathWatch, Names]
  readonly getChildren2: [proto.PathWatch, proto.Children2Response]
  readonly getEphemerals: [proto.PathOnly, Names]
  readonly getAllChildrenNumber: [proto.PathOnly, number]
  readonly sync: [proto.PathOnly, Text]
  readonly ping: [object, void]
  /** A check is valid only inside a multi. */
  readonly check: [proto.PathVersion, void]
  readonly multi: [MultiRequest, readonly proto.MultiResult[]]
  readonly multiRead: [MultiRequest, readonly proto.MultiResult[]]
  readonly reconfig: [proto.ReconfigRequest, proto.DataResponse]
  readonly addWatch: [proto.PathType, number]
  readonly checkWatches: [proto.PathType, void]
  readonly removeWatches: [proto.PathType, void]
  readonly setWatches: [proto.SetWatchesRequest, void]
  readonly setWatches2: [proto.SetWatches2Request, void]
  readonly auth: [proto.AuthRequest, void]
  readonly sasl: [proto.SaslToken, Uint8Array | null]
  readonly whoAmI: [object, readonly proto.ClientInfo[]]
  readonly closeSession: [object, void]
}

export type OperationName = keyof Records
/** The fields of a request. */
export type FieldsOf<N extends OperationName> = Records[N][0]
export type ResultOf<N extends OperationName> = Records[N][1]

export interface Operation<N extends OperationName> {
  readonly type: number
  readonly write: (writer: Writer, fields: FieldsOf<N>) => void
  /** Reads the body of a successful reply. */
  readonly read: (reader: Reader) => ResultOf<N>
}

const nothing = (): void => {}
const text = (reader: Reader): Text => reader.string()
const names = (reader: Reader): Names => reader.strings()
const bytes = (reader: Reader): Uint8Array | null => reader.buffer()
const int = (reader: Reader): number => reader.int()
const infos = (reader: Reader): readonly proto.ClientInfo[] =>
  proto.whoAmIResponse.read(reader).clientInfo ?? []
const created = proto.create2Response.read
const writeOps = (writer: Writer, { ops }: MultiRequest): void => proto.writeMulti(writer, ops)

function of<N extends OperationName>(
  type: number,
  write: Operation<N>['write'],
  read: Operation<N>['read'],
): Operation<N> {
  return { type, write, read }
}

export const OPERATIONS: { readonly [N in OperationName]: Operation<N> } = {
  create: of(OpCode.create, proto.createRequest.write, text),
  create2: of(OpCode.create2, proto.createRequest.write, created),
  createContainer: of(OpCode.createContainer, proto.createRequest.write, created),
  createTtl: of(OpCode.createTtl, proto.createTtlRequest.write, created),
  delete: of(OpCode.delete, proto.pathVersion.write, nothing),
  exists: of(OpCode.exists, proto.pathWatch.write, readStat),
  getData: of(OpCode.getData, proto.pathWatch.write, proto.dataResponse.read),
  setData: of(OpCode.setData, proto.setDataRequest.write, readStat),
  getAcl: of(OpCode.getAcl, proto.pathOnly.write, proto.aclResponse.read),
  setAcl: of(OpCode.setAcl, proto.setAclRequest.write, readStat),
  getChildren: of(OpCode.getChildren, proto.pathWatch.write, names),
  getChildren2: of(OpCode.getChildren2, proto.pathWatch.write, proto.children2Response.read),
  getEphemerals: of(OpCode.getEphemerals, proto.pathOnly.write, names),
  getAllChildrenNumber: of(OpCode.getAllChildrenNumber, proto.pathOnly.write, int),
  sync: of(OpCode.sync, proto.pathOnly.write, text),
  ping: of(OpCode.ping, nothing, nothing),
  check: of(OpCode.check, proto.pathVersion.write, nothing),
  multi: of(OpCode.multi, writeOps, proto.readMultiResults),
  multiRead: of(OpCode.multiRead, writeOps, proto.readMultiResults),
  reconfig: of(OpCode.reconfig, proto.reconfigRequest.write, proto.dataResponse.read),
  addWatch: of(OpCode.addWatch, proto.pathType.write, int),
  checkWatches: of(OpCode.checkWatches, proto.pathType.write, nothing),
  removeWatches: of(OpCode.removeWatches, proto.pathType.write, nothing),
  setWatches: of(OpCode.setWatches, proto.setWatchesRequest.write, nothing),
  setWatches2: of(OpCode.setWatches2, proto.setWatches2Request.write, nothing),
  auth: of(OpCode.auth, proto.authRequest.write, nothing),
  sasl: of(OpCode.sasl, proto.saslToken.write, bytes),
  whoAmI: of(OpCode.whoAmI, nothing, infos),
  closeSession: of(OpCode.closeSession, nothing, nothing),
}

/** A request without its header. It can also be one operation of a multi or multiRead. */
export function requestOf<N extends OperationName>(
  operation: N,
  fields: FieldsOf<N>,
): proto.MultiOp {
  const { type, write } = OPERATIONS[operation]
  return { type, write: writer => write(writer, fields) }
}
