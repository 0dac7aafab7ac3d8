import { deepEqual, equal, throws } from 'node:assert/strict'
import { test } from 'node:test'
import { OpCode } from '../opcodes.ts'
import { intAt, JuteError } from '../reader.ts'
import { connectResponse } from '../records/proto.ts'
import { Writer } from '../writer.ts'
import { AnswerFrames, RequestFrames } from './client-frames.ts'

const SERVER = { protocolVersion: 0, timeOut: 4000, sessionId: 7n, passwd: null, readOnly: false }

test('requests are sent as they were written, without those that were taken back', () => {
  const requests = new RequestFrames()
  requests.request(1, OpCode.getData, writer => writer.string('/a'))
  const first = requests.lastBytes
  equal(first, 8 + 4 + 2)
  throws(() => {
    requests.request(2, OpCode.getData, writer => {
      writer.string('/half')
      throw new Error('a path that cannot be written')
    })
  })
  requests.request(2, OpCode.getData, writer => writer.string('/too-long')).undo()
  requests.request(2, OpCode.sync)
  const bytes = requests.take()
  deepEqual([intAt(bytes, 0), intAt(bytes, 4), intAt(bytes, 8)], [first, 1, OpCode.getData])
  deepEqual([intAt(bytes, 4 + first), intAt(bytes, 8 + first)], [8, 2])
  equal(bytes.length, 4 + first + 4 + 8)
  equal(requests.take().length, 0)
})

test('answers arrive whole and in order, however their bytes are cut', () => {
  const writer = new Writer()
  const greeting = writer.beginFrame()
  connectResponse.write(writer, SERVER)
  writer.endFrame(greeting)
  for (const xid of [5, 3])
    writer
      .int(20)
      .int(xid)
      .long(9n)
      .int(-101)
      .int(xid * 2)
  for (const size of [1, 7, 1000]) {
    const seen: unknown[] = []
    const answers = new AnswerFrames({
      greeted: ({ sessionId }, bytes) => seen.push([sessionId, bytes]),
      answered: (xid, zxid, err, reader) => seen.push([xid, zxid, err, reader.int()]),
    })
    const bytes = writer.copy()
    for (let at = 0; at < bytes.length; at += size) answers.received(bytes.slice(at, at + size))
    deepEqual(seen, [
      [7n, 21],
      [5, 9n, -101, 10],
      [3, 9n, -101, 6],
    ])
  }
})

test('bytes that are no frame are an error', () => {
  const answers = new AnswerFrames({ greeted: () => {}, answered: () => {} })
  throws(() => answers.received(new Writer().int(-5).copy()), JuteError)
})
