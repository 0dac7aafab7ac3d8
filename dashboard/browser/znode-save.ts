/** Checks an edited value, turns it into the bytes to store, and stores them. */
import type { ZkClient } from '../../client/client.ts'
import {
  type Compression,
  type DecompressedValue,
  frameLikeOriginal,
} from '../../client/values/compression.ts'
import { decodeIfUtf8, guessTextFormat } from '../../client/values/text.ts'
import type { ZnodeData } from '../../client/znodes.ts'
import { formatCount } from '../../lib/base/amounts.ts'
import { isSameBytes } from '../../lib/base/bytes.ts'
import type { Stat } from '../../lib/wire/records/data.ts'
import { plainUtf8Bytes } from '../../lib/wire/utf8.ts'
import { bytesOfDraft, type EditorDraft, NOT_HEX } from '../state/znode-text.ts'
import { compress } from './compression.ts'
import { confirmWrite, whileConnected } from './znode-write.ts'

/** The value that an edit replaces. */
export interface ReplacedValue {
  readonly data: Uint8Array | null
  readonly content: DecompressedValue
}

/** The value that the user has entered, and how it is to be compressed. */
export interface EnteredValue {
  readonly draft: EditorDraft
  readonly compression: Compression | undefined
}

export interface Save {
  /** The stat of the value that the user means to replace. */
  readonly base: Stat
  readonly data: Uint8Array | null
}

/** The parts of a setData request other than the path and the data. */
const REQUEST_BYTES = 20

/** Returns a warning if the draft would replace valid JSON or XML with something invalid. */
export async function syntaxWarning(
  old: DecompressedValue,
  draft: EditorDraft,
): Promise<string | undefined> {
  const before = decodeIfUtf8(old.bytes) ?? ''
  const format = guessTextFormat(before)
  if (format === undefined || draft.as === 'hex') return undefined
  const { syntaxFault } = await import('./code-editor.ts')
  const text = draft.as === 'file' ? decodeIfUtf8(draft.bytes) : draft.text
  const fault = text === undefined ? undefined : syntaxFault(format, text)
  if (fault === undefined || syntaxFault(format, before) !== undefined) return undefined
  return `The znode contains valid ${format}, but your text is not valid ${format} (${fault}).`
}

/** Returns the bytes to store. Throws if the draft is invalid. */
export async function dataToSave(
  { data, content }: ReplacedValue,
  { draft, compression }: EnteredValue,
): Promise<Uint8Array | null> {
  const bytes = bytesOfDraft(draft)
  if (bytes === undefined) throw new Error(NOT_HEX)
  const isLikeOld = compression === content.compression
  // This also keeps null data, which servers distinguish from empty data.
  if (isLikeOld && isSameBytes(bytes, content.bytes)) return data
  if (compression === undefined) return bytes
  const stream = await compress(compression, bytes)
  return isLikeOld && data !== null ? frameLikeOriginal(data, stream, bytes.length) : stream
}

/** Whether a znode has the value and the version that this save would give it. */
export function isResultOf({ base, data }: Save, { data: stored, stat }: ZnodeData): boolean {
  return stat.czxid === base.czxid && stat.version === base.version + 1 && isSameBytes(stored, data)
}

/**
 * Stores a value, unless the znode has changed. The znode is read again first, because the server
 * compares only the version, and a znode that was deleted and created again may have the same one.
 */
export async function saveData(zk: ZkClient, path: string, save: Save): Promise<void> {
  const { base, data } = save
  const write = whileConnected(zk, async signal => {
    const [, { stat }] = await Promise.all([zk.sync(path, { signal }), zk.getAcl(path, { signal })])
    if (stat.mzxid !== base.mzxid) throw new Error('The value was not saved.')
    await zk.setData(path, data, { version: base.version, signal })
  })
  await confirmWrite(zk, write, async () => isResultOf(save, await zk.getData(path)))
}

/** Throws if the members would refuse the write for its size. */
export function checkSize(path: string, data: Uint8Array | null, requestMaxBytes: number): void {
  const maxBytes = requestMaxBytes - REQUEST_BYTES - plainUtf8Bytes(path).length
  if (data === null || data.length <= maxBytes) return
  throw new Error(
    `The value was not saved. It has ${formatCount(data.length)} bytes, but the lowest ` +
      `jute.maxbuffer of the members leaves room for ${formatCount(maxBytes)}.`,
  )
}
