/** A standalone member without sockets and disk, to measure requests from frame to reply. */

import { makeMetrics } from '../../../lib/base/metrics.ts'
import { TestRandom } from '../../../lib/base/testing/random.ts'
import { TimeSlicer } from '../../../lib/base/time-slicer.ts'
import { RequestFrames } from '../../../lib/wire/frames/client-frames.ts'
import { OPEN_ACL } from '../../../lib/wire/records/data.ts'
import { writeTxn } from '../../../lib/wire/records/txn.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import { AuthSchemes } from '../../../node/auth/schemes.ts'
import { fixedMemory } from '../../../node/pipeline/memory/system-memory.ts'
import { Pipeline } from '../../../node/pipeline/pipeline.ts'
import { PIPELINE_STAGES } from '../../../node/pipeline/stages.ts'
import { NO_LOG, TestClock, testConfig } from '../../../node/pipeline/testing/member.ts'
import { PUBLIC_PASSWORDS } from '../../../node/pipeline/testing/passwords.ts'
import { deliverUpTo } from '../../../node/pipeline/writes/commit.ts'
import { Database } from '../../../node/tree/database.ts'

const PATH = '/app/services/node00'

export interface Requests {
  readonly setData: () => number
  readonly getData: () => number
}

/** Each function sends a request and returns the total number of bytes sent so far. */
export function requestsTo(value: Uint8Array): Requests {
  const clock = new TestClock()
  const timers = { after: () => ({ cancel: () => {} }), every: () => ({ cancel: () => {} }) }
  const entry = new Writer(1 << 16)
  let sentBytes = 0
  const database = new Database({
    extendedTypes: true,
    emulate353: false,
    digestEnabled: true,
    hashSeed: 1,
  })
  const pipeline = new Pipeline(
    PIPELINE_STAGES,
    database,
    testConfig(),
    new AuthSchemes({
      hash: { digest: () => new Uint8Array(20) },
      digestEnabled: true,
      digestAlgorithm: 'SHA1',
      superDigest: undefined,
      ensembleNames: undefined,
      skipAcl: false,
      sasl: undefined,
    }),
    makeMetrics(),
    {
      propose: ({ txn }) => {
        entry.clear()
        writeTxn(entry, txn)
        return entry.length
      },
      flush: () => {},
    },
    {
      clock,
      timers,
      random: new TestRandom(1),
      log: NO_LOG,
      memory: fixedMemory(2 ** 33),
      passwords: PUBLIC_PASSWORDS,
      fourLetterWord: () => undefined,
      slices: new TimeSlicer(clock, timers),
    },
  )
  pipeline.isServing = true
  const transport = {
    send: (_bytes: Uint8Array, length: number) => {
      sentBytes += length
      return true
    },
    queuedBytes: () => 0,
    pause: () => {},
    resume: () => {},
    end: () => {},
    destroy: () => {},
  }
  const remote = { address: '127.0.0.1', port: 1 }
  const connection = pipeline.accept(transport, remote, { secure: false })
  const send = (frame: Uint8Array): number => {
    pipeline.receive(connection, frame)
    deliverUpTo(pipeline, pipeline.lastProposed)
    return sentBytes
  }
  const frames = new RequestFrames()
  send(frames.connect().take())
  const acl = OPEN_ACL.map(({ perms, id }) => ({ perms, ...id }))
  for (const path of ['/app', '/app/services', PATH]) {
    send(frames.ask(1, 'create', { path, data: value, acl, flags: 0 }).take())
  }
  const set = frames.ask(1, 'setData', { path: PATH, data: value, version: -1 }).take()
  const get = frames.ask(1, 'getData', { path: PATH, watch: false }).take()
  return { setData: () => send(set), getData: () => send(get) }
}
