/**
 * Request frames that are encoded once and sent many times. Only the xid changes, and the number in
 * the path of a new znode.
 */
import { type FieldWriter, RequestFrames } from '../../../lib/wire/frames/client-frames.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { OPEN_ACL, writeAcl } from '../../../lib/wire/records/data.ts'
import type { Writer } from '../../../lib/wire/writer.ts'

/** Offset of the xid in a frame, after the length. */
const XID_AT = 4
const NUMBER_DIGITS = 10
const ZERO = 0x30

/** A whole frame, including its length. */
export interface Frame {
  readonly bytes: Uint8Array
  /** Offset of the end of the digits in a numbered path. 0 if the path has none. */
  readonly digitsEnd: number
}

/** The value of a znode without data. */
export const NOTHING: Uint8Array = new Uint8Array(0)

const FRAMES = new RequestFrames()

export function frame(type: number, body?: FieldWriter): Frame {
  return { bytes: FRAMES.request(0, type, body).take(), digitsEnd: 0 }
}

/** Appends the frame with this xid and, if its path has one, this number. */
export function append(
  out: Writer,
  { bytes, digitsEnd }: Frame,
  xid: number,
  number: number,
): void {
  const at = out.length
  out.raw(bytes)
  out.view.setInt32(at + XID_AT, xid)
  if (digitsEnd === 0) return
  let rest = number
  for (let digit = digitsEnd - 1; digit >= digitsEnd - NUMBER_DIGITS; digit--) {
    out.bytes[at + digit] = ZERO + (rest % 10)
    rest = Math.floor(rest / 10)
  }
}

/** Path of numbered znodes. The number is filled in when the frame is sent. */
function numbered(parent: string): { readonly path: string; readonly digitsEnd: number } {
  const path = `${parent}/${'0'.repeat(NUMBER_DIGITS)}`
  // The 16 bytes before the path: length of the frame, xid, type, length of the path.
  return { path, digitsEnd: 16 + path.length }
}

export function getFrame(path: string, watch: boolean = false): Frame {
  return frame(OpCode.getData, out => out.string(path).boolean(watch))
}

export function existsFrame(path: string): Frame {
  return frame(OpCode.exists, out => out.string(path).boolean(false))
}

export function childrenFrame(path: string): Frame {
  return frame(OpCode.getChildren, out => out.string(path).boolean(false))
}

export function syncFrame(path: string): Frame {
  return frame(OpCode.sync, out => out.string(path))
}

export function setFrame(path: string, data: Uint8Array): Frame {
  return frame(OpCode.setData, out => out.string(path).buffer(data).int(-1))
}

/** `flags`: 0 persistent, 1 ephemeral. */
export function createFrame(path: string, data: Uint8Array, flags: number = 0): Frame {
  return frame(OpCode.create, out =>
    out.string(path).buffer(data).vector(OPEN_ACL, writeAcl).int(flags),
  )
}

/** A znode under `parent` whose name is a number. */
export function createNumberedFrame(parent: string, data: Uint8Array, flags: number = 0): Frame {
  const { path, digitsEnd } = numbered(parent)
  return { ...createFrame(path, data, flags), digitsEnd }
}

export function deleteNumberedFrame(parent: string): Frame {
  const { path, digitsEnd } = numbered(parent)
  return { ...frame(OpCode.delete, out => out.string(path).int(-1)), digitsEnd }
}

/** Watches a znode that need not exist. */
export function watchNumberedFrame(parent: string): Frame {
  const { path, digitsEnd } = numbered(parent)
  return { ...frame(OpCode.exists, out => out.string(path).boolean(true)), digitsEnd }
}

export function multiSetFrame(paths: readonly string[], data: Uint8Array): Frame {
  return frame(OpCode.multi, out => {
    for (const path of paths) {
      out.int(OpCode.setData).boolean(false).int(-1)
      out.string(path).buffer(data).int(-1)
    }
    out.int(-1).boolean(true).int(-1)
  })
}

/** `mode`: 0 persistent, 1 persistent and recursive. */
export function addWatchFrame(path: string, mode: number): Frame {
  return frame(OpCode.addWatch, out => out.string(path).int(mode))
}

export const PING: Frame = frame(OpCode.ping)
export const CLOSE: Frame = frame(OpCode.closeSession)

/** The data with which a client resumes its session. */
export interface SessionTicket {
  readonly id: bigint
  readonly password: Uint8Array
  readonly lastZxid: bigint
}

export const NO_SESSION: SessionTicket = {
  id: 0n,
  password: new Uint8Array(16),
  lastZxid: 0n,
}

/** A ConnectRequest for a new session or for an existing one. */
export function connectFrame(timeOut: number, session: SessionTicket): Uint8Array {
  const { id: sessionId, password: passwd, lastZxid: lastZxidSeen } = session
  return new RequestFrames().connect({ lastZxidSeen, timeOut, sessionId, passwd }).take()
}
