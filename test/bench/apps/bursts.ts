/** Workloads that repeat one kind of expensive request. */
import assert from 'node:assert/strict'
import { hash } from 'node:crypto'
import { CreateMode, OpCode, Perms, Xid } from '../../../lib/wire/opcodes.ts'
import { frame, setFrame } from '../load/frames.ts'
import { commit, create, multi, remove, sequence, times, value } from './requests.ts'
import { Session } from './session.ts'
import type { SetUp } from './workload-context.ts'

const WRITERS = 6

/** In one step, each of six clients replaces the value of its own znode. */
export function largeValues(sizeBytes: number): SetUp {
  return async stage => {
    const paths = times(WRITERS, i => `${stage.root}/${i}`)
    await stage.write(paths.map(path => create(path)))
    const sessions = await stage.sessions(WRITERS)
    const updates = paths.map(path => setFrame(path, value(sizeBytes)))
    return () => Promise.all(sessions.map((session, i) => session.call(updates[i]!)))
  }
}

/** In one step, six clients each create protected znodes in a multi, and then delete them. */
export function protectedMultis(operations: number): SetUp {
  const owner = (user: string) => ({
    perms: Perms.all,
    id: { scheme: 'digest', id: `${user}:${hash('sha1', `${user}:secret`, 'base64')}` },
  })
  const readers = { perms: Perms.read, id: { scheme: 'world', id: 'anyone' } }
  const acl = [owner('admin'), owner('app'), readers]
  const logIn = frame(OpCode.auth, out => out.int(0).string('digest').string('app:secret'))
  const protect = (path: string) => create(path, value(100), CreateMode.persistent, acl)
  return async stage => {
    const parents = times(WRITERS, i => `${stage.root}/table-${i}`)
    await stage.write(parents.map(protect))
    const sessions = await stage.sessions(WRITERS)
    await Promise.all(sessions.map(session => session.call(logIn, Xid.auth)))
    const transactions = parents.map(parent => {
      const paths = times(operations, i => `${parent}/`.padEnd(100, 'part_') + sequence(i))
      return [multi(paths.map(protect)), multi(paths.map(remove))]
    })
    return () =>
      Promise.all(
        sessions.map(async (session, i) => {
          for (const transaction of transactions[i]!) await commit(session, transaction)
        }),
      )
  }
}

/** In one step, a new session creates ephemeral znodes with long paths, and closes. */
export function ephemerals(count: number): SetUp {
  return async stage => {
    const prefix = `${stage.root}/`.padEnd(100, 'lock_')
    const requests = times(count, i =>
      create(prefix + sequence(i), value(20), CreateMode.ephemeral),
    )
    let sessions = 0
    return async () => {
      const session = await Session.open(stage.address(sessions++))
      await Promise.all(requests.map(request => session.call(request)))
      await session.close()
    }
  }
}

/** In one step, a client counts a subtree with getAllChildrenNumber, as the dashboard does. */
export function countZnodes(count: number): SetUp {
  const perFolder = 10_000
  return async stage => {
    for (const folder of times(count / perFolder, i => `${stage.root}/${i}`)) {
      await stage.write([create(folder), ...times(perFolder - 1, i => create(`${folder}/${i}`))])
    }
    const request = frame(OpCode.getAllChildrenNumber, out => out.string(stage.root))
    return async () => {
      const { head } = await stage.writer(0).call(request)
      assert.equal(head.readInt32BE(0), count)
    }
  }
}
