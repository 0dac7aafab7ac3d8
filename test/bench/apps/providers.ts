/** Workloads with many sessions, each of which has registered itself as a Dubbo provider does. */
import assert from 'node:assert/strict'
import { CreateMode } from '../../../lib/wire/opcodes.ts'
import { fourLetter } from '../../interop/harness/four-letter.ts'
import { create, sequence } from './requests.ts'
import type { Session } from './session.ts'
import type { SetUp, Stage } from './workload-context.ts'

const NAME_BYTES = 700
const ANSWER_LIMIT_MS = 60_000

async function register(stage: Stage, count: number): Promise<Session[]> {
  const prefix = `${stage.root}/${'dubbo%3A%2F%2F'.padEnd(NAME_BYTES - 10, 'method%3D')}`
  const sessions = await stage.sessions(count)
  await Promise.all(
    sessions.map((each, i) =>
      each.call(create(prefix + sequence(i), undefined, CreateMode.ephemeral)),
    ),
  )
  return sessions
}

/** In one step, monitoring sends `cons` and `dump`. */
export function listProviders(count: number): SetUp {
  return async stage => {
    await register(stage, count)
    const { port } = stage.address(0)
    return async () => {
      assert.ok((await fourLetter(port, 'cons', ANSWER_LIMIT_MS)).length > count * 100)
      assert.ok((await fourLetter(port, 'dump', ANSWER_LIMIT_MS)).length > count * NAME_BYTES)
    }
  }
}

/** In one step, all providers close their sessions at once. */
export function closeProviders(count: number): SetUp {
  return async stage => {
    let sessions: Session[] = []
    return Object.assign(() => stage.closeAll(sessions), {
      prepare: async () => void (sessions = await register(stage, count)),
    })
  }
}
