/** Creates many small znodes as fast as the server accepts them. */
import { Client, noFaults } from './client.ts'
import { createFrame, createNumberedFrame, type Frame, NOTHING } from './frames.ts'

export const NODE_BYTES = 100
export const PARENTS = 64
export const IN_FLIGHT = 500

/**
 * Creates `count` znodes of 100 bytes with paths of about 20 characters. Returns the milliseconds.
 */
export async function makeDataset(port: number, count: number): Promise<number> {
  const { promise, resolve } = Promise.withResolvers<void>()
  const faults = noFaults()
  const data = new Uint8Array(NODE_BYTES).fill(0x78)
  const frames = Array.from({ length: PARENTS }, (_, i) => createNumberedFrame(`/d/${i}`, data))
  let sent = 0
  let isReady = false
  const next = (client: Client, nowMs: number): void => {
    if (sent < count) client.add(frames[sent % PARENTS]!, nowMs, sent++)
    else if (client.inFlight === 0) resolve()
  }
  const answered = (client: Client, _: number, nowMs: number): void => {
    if (isReady) next(client, nowMs)
  }
  const client = await Client.open(port, 0, { answered }, faults)
  client.add(createFrame('/d', NOTHING), 0)
  for (let i = 0; i < PARENTS; i++) client.add(createFrame(`/d/${i}`, NOTHING), 0)
  await client.drain()
  isReady = true
  const startedMs = performance.now()
  for (let i = 0; i < IN_FLIGHT; i++) next(client, startedMs)
  client.flush()
  await promise
  const tookMs = performance.now() - startedMs
  await client.close()
  if (faults.errors > 0) throw new Error(`${faults.errors} znodes could not be made`)
  return tookMs
}

/** Sends a numbered frame with each number below `count` that is wanted. */
export async function sendMany(
  client: Client,
  frame: Frame,
  count: number,
  isWanted: (number: number) => boolean = () => true,
): Promise<void> {
  for (let i = 0; i < count; i++) {
    if (isWanted(i)) client.add(frame, 0, i)
    if (client.inFlight >= IN_FLIGHT) await client.drain()
  }
  await client.drain()
}
