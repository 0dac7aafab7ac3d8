/** What clients notice of an outage. */
import type { Member } from '../../ensemble/ensemble.ts'
import { ok } from '../../harness/client.ts'
import { pause } from '../../harness/wait.ts'

/** A pause is measured with this resolution. */
const PROBE_EVERY_MS = 100
const GIVE_UP_MS = 120_000
/** So long that no session expires, which would be a write, while a scene needs idle members. */
const SESSION_MS = 40_000
const PING_EVERY_MS = 2000

/**
 * The time from `sinceMs` until one of `members` acknowledges a write of a new client, or Infinity
 * after two minutes. A client that waits for a dead leader doesn't delay the next one.
 */
export async function msUntilWrite(members: readonly Member[], sinceMs: number): Promise<number> {
  let tookMs = Number.POSITIVE_INFINITY
  const probes: Promise<void>[] = []
  const onWritten = (): void => {
    tookMs = Math.min(tookMs, performance.now() - sinceMs)
  }
  while (!Number.isFinite(tookMs) && performance.now() - sinceMs < GIVE_UP_MS) {
    for (const member of members) probes.push(writeOnce(member).then(onWritten, () => undefined))
    await pause(PROBE_EVERY_MS)
  }
  await Promise.all(probes)
  return tookMs
}

async function writeOnce(member: Member): Promise<void> {
  const client = await member.connect({ timeOut: SESSION_MS })
  try {
    ok(await client.setData('/', 'probe'))
  } finally {
    client.destroy()
  }
}

/** Runs `work` with an idle client on each member. Returns how many of them were disconnected. */
export async function countDisconnects(
  members: readonly Member[],
  work: () => Promise<void>,
): Promise<number> {
  const clients = await Promise.all(members.map(async it => it.connect({ timeOut: SESSION_MS })))
  const pings = setInterval(() => {
    for (const client of clients) client.ask('ping').catch(() => undefined)
  }, PING_EVERY_MS)
  try {
    await work()
    return clients.filter(({ raw }) => raw.isClosed).length
  } finally {
    clearInterval(pings)
    for (const client of clients) client.destroy()
  }
}
