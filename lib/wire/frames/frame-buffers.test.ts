import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Writer } from '../writer.ts'
import { FrameCutter } from './frame.ts'

const SIZE_BYTES = 100_000
const bodyOf = (byte: number): Uint8Array => new Uint8Array(SIZE_BYTES).fill(byte)
const frameOf = (byte: number): Uint8Array => new Writer().buffer(bodyOf(byte)).copy()

/** A cutter that has received the first ten bytes of a large frame. */
function begun(byte: number, onFrame: (body: Uint8Array) => void = () => {}): FrameCutter {
  const frame = (bytes: Uint8Array, start: number, end: number): boolean => {
    onFrame(bytes.subarray(start, end))
    return true
  }
  const cutter = new FrameCutter({ frame, badLength: () => false }, SIZE_BYTES)
  cutter.push(frameOf(byte).subarray(0, 10))
  return cutter
}

test('only four unfinished frames get a large buffer, and all frames arrive intact', () => {
  const bytes = [0, 1, 2, 3, 4, 5, 6, 7]
  const bodies: Uint8Array[] = []
  const cutters = bytes.map(byte => begun(byte, body => bodies.push(body.slice())))
  assert.equal(cutters.filter(({ waiting }) => waiting.buffer.byteLength > 100).length, 4)
  for (const byte of bytes.toReversed()) cutters[byte]!.push(frameOf(byte).subarray(10))
  assert.deepEqual(bodies.toReversed(), bytes.map(bodyOf))
})

test('a buffer is reused after its frame is complete or its connection has closed', () => {
  const buffers = new Set<ArrayBufferLike>()
  for (let i = 0; i < 9; i++) {
    const cutter: FrameCutter = begun(i, () => i % 3 === 1 && cutter.close())
    buffers.add(cutter.waiting.buffer)
    if (i % 3 === 0) cutter.close()
    else cutter.push(frameOf(i).subarray(10))
  }
  assert.equal(buffers.size, 1)
})

test('a frame stays intact for a handler that closes its own connection', () => {
  let firstByte: number | undefined
  const cutter = begun(1, body => {
    cutter.close()
    begun(2).close()
    firstByte = body[0]
  })
  cutter.push(frameOf(1).subarray(10))
  assert.equal(firstByte, 1)
})
