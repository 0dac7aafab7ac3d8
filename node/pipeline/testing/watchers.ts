/** Test clients with persistent watches. */
import { AddWatchMode, OpCode } from '../../../lib/wire/opcodes.ts'
import type { TestClient } from './client.ts'
import type { TestMember } from './member.ts'

export function addWatch(client: TestClient, path: string, mode: number): void {
  client.ask(OpCode.addWatch, out => out.string(path).int(mode))
}

/** Connects clients that each have a recursive watch on `path`. */
export function watchersOf(member: TestMember, count: number, path: string): TestClient[] {
  return Array.from({ length: count }, () => {
    const client = member.connect()
    addWatch(client, path, AddWatchMode.persistentRecursive)
    return client
  })
}
