/**
 * A traffic spike: `readers.ts HOST:PORT...` opens busy sessions on each member. A client library
 * needs more CPU per read than a member does, and could not saturate one on a small machine.
 * Answers the line `start` once the readers are connected, and `stop` with the number that failed.
 */
import { connect } from 'node:net'
import { createInterface } from 'node:readline'
import { AnswerFrames, RequestFrames } from '../../../lib/wire/frames/client-frames.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { requestFrame } from '../harness/raw-client.ts'

const READERS_PER_MEMBER = 200
const READS_AT_ONCE = 50

const READ = requestFrame(
  OpCode.getData,
  writer => {
    writer.string('/settings')
    writer.boolean(false)
  },
  1,
)
const BATCH = Buffer.concat(Array.from({ length: READS_AT_ONCE }, () => READ))

const failed = new Set<unknown>()

/** Resolves with a function that starts the reading. */
function open(address: string): Promise<() => void> {
  const { promise, resolve } = Promise.withResolvers<() => void>()
  const [host = '', port] = address.split(':')
  const socket = connect({ host, port: Number(port), noDelay: true })
  let answers = 0
  const frames = new AnswerFrames({
    greeted: () => resolve(() => socket.write(BATCH)),
    answered: (_xid, _zxid, error) => {
      if (error !== 0) failed.add(socket)
      if (++answers % READS_AT_ONCE === 0) socket.write(BATCH)
    },
  })
  socket.on('data', (bytes: Buffer) => frames.received(bytes))
  for (const event of ['error', 'close']) {
    socket.on(event, () => {
      failed.add(socket)
      resolve(() => {})
    })
  }
  socket.write(new RequestFrames().connect({}).take())
  return promise
}

/** In small groups, because Apache's listen backlog holds only 50 connections. */
async function openAll(address: string): Promise<(() => void)[]> {
  const starts: (() => void)[] = []
  while (starts.length < READERS_PER_MEMBER) {
    starts.push(...(await Promise.all(Array.from({ length: 25 }, () => open(address)))))
  }
  return starts
}

for await (const line of createInterface({ input: process.stdin })) {
  if (line === 'start') {
    for (const start of (await Promise.all(process.argv.slice(2).map(openAll))).flat()) start()
  }
  console.log(failed.size)
}
process.exit(0)
