/**
 * Clients of other applications, each of which sends one small read every 300 ms. They have their
 * own process, so that the busy load generator can't delay them.
 */
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { setTimeout as pause } from 'node:timers/promises'
import { times } from '../apps/requests.ts'
import { Session } from '../apps/session.ts'
import { existsFrame } from '../load/frames.ts'
import { endOnExit } from '../servers.ts'

/** Together they give enough waits for a 99th percentile. */
const CLIENTS = 20
const ASK_EVERY_MS = 300

/**
 * Resolves once the clients are connected. The returned function lets them ask for a time, and
 * returns all their waits in milliseconds.
 */
export async function connectLightClients(
  port: number,
): Promise<(ms: number) => Promise<number[]>> {
  const child = fork(import.meta.filename, [String(port)])
  endOnExit(child)
  const answer = async (): Promise<number[]> => {
    const [waits] = await Promise.race([once(child, 'message'), once(child, 'exit')])
    if (!Array.isArray(waits)) throw new Error('The process of the light clients has failed.')
    return waits as number[]
  }
  await answer()
  return async ms => {
    child.send(ms)
    return answer().finally(() => child.kill('SIGKILL'))
  }
}

async function ask(port: number): Promise<void> {
  const sessions = await Promise.all(times(CLIENTS, () => Session.open({ port })))
  const exists = existsFrame('/')
  // Their applications were running before the overload began.
  for (let i = 0; i < 5; i++) await Promise.all(sessions.map(session => session.call(exists)))
  process.send?.([])
  const endMs = Number((await once(process, 'message'))[0]) + performance.now()
  const waits: number[] = []
  await Promise.all(
    sessions.map(async (session, i) => {
      await pause((i * ASK_EVERY_MS) / CLIENTS)
      for (let sentMs = performance.now(); sentMs < endMs; sentMs = performance.now()) {
        await session.call(exists)
        waits.push(performance.now() - sentMs)
        await pause(ASK_EVERY_MS)
      }
    }),
  )
  process.send?.(waits)
}

if (import.meta.main) await ask(Number(process.argv[2]))
