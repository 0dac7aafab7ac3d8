import { equal, ok } from 'node:assert/strict'
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { type TestContext, test } from 'node:test'
import { SMALL_OUTPUT_BYTES } from '../../pipeline/memory/policy.ts'
import { SocketTransport, TLS_WRITE_MAX_BYTES } from './socket-transport.ts'

/** Both ends of a connection. */
async function pair(t: TestContext): Promise<readonly [server: Socket, client: Socket]> {
  const server = createServer()
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1')
  const [accepted] = (await once(server, 'connection')) as [Socket]
  t.after(() => {
    client.destroy()
    accepted.destroy()
    server.close()
  })
  return [accepted, client]
}

test('queued data needs little extra memory, and arrives complete and in order', async t => {
  const [socket, client] = await pair(t)
  client.pause()
  const transport = new SocketTransport(socket)
  let writes = 0
  const write = socket.write.bind(socket)
  socket.write = (chunk: Uint8Array): boolean => {
    writes++
    return write(chunk)
  }
  // Like the buffers of connections: long, with little data, and reused when possible.
  const buffer = Buffer.alloc(1024)
  const large = Buffer.alloc(100_000)
  let sent = 0
  let writesWhenBehind = 0
  const send = (bytes: Buffer, length: number): boolean => {
    for (let at = 0; at + 4 <= length; at += 4) bytes.writeUInt32BE(sent / 4 + at / 4, at)
    sent += length
    return transport.send(bytes, length)
  }
  while (!socket.writableNeedDrain) send(Buffer.from(large), large.length)
  writesWhenBehind = writes
  for (let i = 0; i < 10_000; i++) ok(send(buffer, 60))
  ok(writes - writesWhenBehind < 50, `${writes - writesWhenBehind} pieces for 600,000 bytes`)
  ok(transport.queuedBytes() >= 600_000)
  send(Buffer.from(large), large.length)
  ok(send(buffer, 60))
  const isRight = Promise.withResolvers<void>()
  const chunks: Buffer[] = []
  client.on('data', (chunk: Buffer) => chunks.push(chunk))
  client.on('end', isRight.resolve)
  transport.end()
  client.resume()
  await isRight.promise
  const received = Buffer.concat(chunks)
  equal(received.length, sent)
  for (let at = 0; at < sent; at += 4) {
    if (received.readUInt32BE(at) !== at / 4) equal(received.readUInt32BE(at), at / 4)
  }
})

test('gathered data is sent once the client reads, without another write', async t => {
  const [socket, client] = await pair(t)
  client.pause()
  const transport = new SocketTransport(socket)
  let sent = 0
  while (!socket.writableNeedDrain) {
    transport.send(Buffer.alloc(100_000), 100_000)
    sent += 100_000
  }
  transport.send(Buffer.alloc(60), 60)
  let received = 0
  const isThere = Promise.withResolvers<void>()
  client.on('data', chunk => {
    received += chunk.length
    if (received === sent + 60) isThere.resolve()
  })
  client.resume()
  await isThere.promise
  equal(transport.queuedBytes(), 0)
})

test("the transport reports that a piece has left, even one too small for a 'drain'", async t => {
  const [socket, client] = await pair(t)
  client.pause()
  const transport = new SocketTransport(socket)
  const piece = Buffer.alloc(SMALL_OUTPUT_BYTES)
  while (transport.queuedBytes() === 0) transport.send(piece, piece.length)
  equal(socket.writableNeedDrain, false)
  const hasLeft = Promise.withResolvers<void>()
  transport.onDrained = () => {
    if (transport.queuedBytes() === 0) hasLeft.resolve()
  }
  client.resume()
  await hasLeft.promise
})

for (const isEnded of [false, true]) {
  test(`a TLS socket gets large output in slices and in order, ended: ${isEnded}`, async t => {
    const [socket, client] = await pair(t)
    const write = t.mock.method(socket, 'write')
    const transport = new SocketTransport(Object.assign(socket, { encrypted: true }))
    const parts = [900_000, 60, 20_000, 60, 300_000, 60].map((size, i) =>
      Buffer.alloc(size, `part ${i}, and more`),
    )
    const expected = Buffer.concat(parts)
    for (const part of parts) if (transport.send(part, part.length)) part.fill(0)
    ok(transport.queuedBytes() >= expected.length - TLS_WRITE_MAX_BYTES)
    if (isEnded) transport.end()
    let received = Buffer.alloc(0)
    for await (const chunk of client) {
      received = Buffer.concat([received, chunk as Buffer])
      if (received.length >= expected.length) break
    }
    ok(received.equals(expected))
    ok(isEnded || write.mock.calls.every(call => call.arguments[0].length <= TLS_WRITE_MAX_BYTES))
  })
}

test('a socket that is paused after a full read reads no more, and loses or repeats nothing', async () => {
  const stream = new Duplex({ read() {} })
  const transport = new SocketTransport(stream)
  const [full, small] = [stream.readableHighWaterMark, 100]
  const chunks = [full, full, small, full].map((size, i) => Buffer.alloc(size, i))
  const received: Buffer[] = []
  transport.read(chunk => {
    received.push(chunk)
    transport.pause()
    setImmediate(() => transport.resume())
  })
  await once(stream, 'resume')
  equal(stream.push(chunks[0]), false, 'the stream wants no more')
  equal(transport.unreadBytes(), 0)
  for (const chunk of [...chunks.slice(1), null]) stream.push(chunk)
  await once(stream, 'end')
  ok(Buffer.concat(received).equals(Buffer.concat(chunks)))
})
