/**
 * Workloads with many sessions. Each has registered itself as a Dubbo provider does, and watches a
 * shared znode.
 */
import assert from 'node:assert/strict'
import { CreateMode } from '../../../lib/wire/opcodes.ts'
import { fourLetter } from '../../interop/harness/four-letter.ts'
import { getFrame } from '../load/frames.ts'
import { create, sequence } from './requests.ts'
import type { Session } from './session.ts'
import type { SetUp, Stage } from './workload-context.ts'

const ANSWER_LIMIT_MS = 60_000

async function register(stage: Stage, count: number, nameBytes: number): Promise<Session[]> {
  const prefix = `${stage.root}/${'dubbo%3A%2F%2F'.padEnd(nameBytes - 10, 'method%3D')}`
  const sessions = await stage.sessions(count)
  await Promise.all(
    sessions.map(async (each, i) => {
      await each.call(create(prefix + sequence(i), undefined, CreateMode.ephemeral))
      await each.call(getFrame(stage.root, true))
    }),
  )
  return sessions
}

/** In one step, monitoring sends `mntr`, `wchs`, `cons` and `dump`. */
export function listProviders(count: number, nameBytes: number): SetUp {
  return async stage => {
    await register(stage, count, nameBytes)
    const ask = (word: string): Promise<string> =>
      fourLetter(stage.address(0).port, word, ANSWER_LIMIT_MS)
    return async () => {
      assert.match(await ask('mntr'), /zk_watch_count/)
      assert.match(await ask('wchs'), new RegExp(`^${count} connections watching`))
      assert.ok((await ask('cons')).length > count * 100)
      assert.ok((await ask('dump')).length > count * nameBytes)
    }
  }
}

/** In one step, all providers close their sessions at once. */
export function closeProviders(count: number, nameBytes: number): SetUp {
  return async stage => {
    let sessions: Session[] = []
    return Object.assign(() => stage.closeAll(sessions), {
      prepare: async () => void (sessions = await register(stage, count, nameBytes)),
    })
  }
}
