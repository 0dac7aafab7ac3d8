/**
 * Counts unread HTTP answers towards the memory that clients may use. Several HTTP clients may
 * share a session, and a slow one must not delay the others. So answers are counted per HTTP
 * connection, not per session.
 */
import type { ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import type { RemoteEndpoint } from '../../pipeline/connections/connection.ts'
import type { MemoryHolder } from '../../pipeline/memory/held-memory.ts'
import type { Pipeline } from '../../pipeline/pipeline.ts'

const unreadOf = new WeakMap<Socket, Set<ServerResponse>>()

/** Counts an answer until its client has read it. Call this when the answer is written. */
export function countUnreadAnswers(
  pipeline: Pipeline,
  remote: RemoteEndpoint,
  response: ServerResponse,
): void {
  const { socket } = response.req
  if (socket.destroyed || response.writableLength === 0) return
  const unread = unreadOf.get(socket) ?? hold(pipeline, remote, socket)
  unread.add(response)
  response.once('close', () => unread.delete(response))
  pipeline.cycle(() => pipeline.memory.charge(response.writableLength))
}

function hold(
  { memory, ports }: Pipeline,
  remote: RemoteEndpoint,
  socket: Socket,
): Set<ServerResponse> {
  const unread = new Set<ServerResponse>()
  const client = `${remote.address}:${remote.port}`
  const holder: MemoryHolder = {
    client,
    remote,
    sessionId: 0n,
    baseBytes: () => 0,
    watchBytes: () => 0,
    requestBytes: () => 0,
    queuedBytes: () => [...unread].reduce((sum, each) => sum + each.writableLength, 0),
    sentBytes: () => socket.bytesWritten,
    socketBytes: () => socket.writableLength,
    drop: () => void socket.destroy(),
    refuse: reason => ports.log.warn('connection closed', { reason, client }),
  }
  memory.add(holder)
  socket.once('close', () => memory.forget(holder))
  unreadOf.set(socket, unread)
  return unread
}
