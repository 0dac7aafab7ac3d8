/** The types and helpers that the client's test scenarios ("scenes") share. */
import assert from 'node:assert/strict'
import { type ConnectOptions, type ZkClient, ZkError, type ZkErrorCode } from '../index.ts'

/** Opens a session that is closed at the end of the scene. */
export type Connect = (options?: ConnectOptions, chroot?: string) => Promise<ZkClient>

export interface Stage {
  readonly connect: Connect
  readonly zk: ZkClient
  /** The path of a znode that only this test scenario uses. */
  readonly root: string
}

/** Fails unless the request rejects with this code; returns the error. */
export async function fails(request: Promise<unknown>, code: ZkErrorCode): Promise<ZkError> {
  try {
    await request
  } catch (error) {
    assert.ok(error instanceof ZkError, String(error))
    assert.equal(error.code, code, error.message)
    return error
  }
  return assert.fail(`it should fail with ${code}`)
}

export type Scenes = Readonly<Record<string, (stage: Stage) => Promise<void>>>
