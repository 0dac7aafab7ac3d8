/** Workloads in which many clients watch one znode, and read it again after each change. */
import assert from 'node:assert/strict'
import { CreateMode } from '../../../lib/wire/opcodes.ts'
import { type Frame, getFrame, setFrame } from '../load/frames.ts'
import { create, remove, times, value, watchChildren } from './requests.ts'
import type { Session } from './session.ts'
import type { SetUp } from './workload-context.ts'

/**
 * As in Dubbo's ZookeeperRegistry, each provider of a service is an ephemeral znode whose name is
 * its encoded URL, and each consumer lists all providers whenever one comes or goes.
 */
export function registry(
  providers: number,
  nameBytes: number,
  consumers: number,
  mode: CreateMode = CreateMode.ephemeral,
): SetUp {
  return async stage => {
    const parent = `${stage.root}/providers`
    const path = (number: number): string =>
      `${parent}/${`${number}-`.padEnd(nameBytes, 'dubbo%3A%2F%2F10.0.75.1%3A20880%2Forders%3F')}`
    const register = (number: number): Frame => create(path(number), value(9), mode)
    // Half of the providers have restarted in a scattered order, as in a tree that has been in use.
    const restarted = times(providers / 2, i => (i * 7919) % providers)
    await stage.write([
      create(parent),
      ...times(providers, register),
      ...restarted.map(number => remove(path(number))),
      ...restarted.toSorted((a, b) => a - b).map(register),
    ])
    const sessions = await stage.sessions(consumers)
    const list = watchChildren(parent)
    await Promise.all(sessions.map(session => session.call(list)))
    let changes = 0
    return () => {
      const isLeaving = changes % 2 === 0
      const number = ((changes++ >> 1) * 31) % providers
      return Promise.all([
        readAfterEvent(sessions, parent, list, isLeaving ? providers - 1 : providers),
        stage.writer(changes).call(isLeaving ? remove(path(number)) : register(number)),
      ])
    }
  }
}

/**
 * As in Solr's ZkStateReader, every node watches the state.json of a collection, and fetches all of
 * it whenever it has been rewritten.
 */
export function clusterState(sizeBytes: number, nodes: number): SetUp {
  return async stage => {
    const path = `${stage.root}/state.json`
    await stage.write([create(path, value(sizeBytes))])
    const sessions = await stage.sessions(nodes)
    const read = getFrame(path, true)
    await Promise.all(sessions.map(session => session.call(read)))
    const updates = times(2, extra => setFrame(path, value(sizeBytes + extra)))
    let changes = 0
    return () => {
      const extra = ++changes % 2
      return Promise.all([
        readAfterEvent(sessions, path, read, sizeBytes + extra),
        stage.writer(changes).call(updates[extra]!),
      ])
    }
  }
}

/** Each change alters the length of the list or value, so a stale reply fails the run. */
function readAfterEvent(
  sessions: readonly Session[],
  path: string,
  read: Frame,
  length: number,
): Promise<unknown> {
  return Promise.all(
    sessions.map(async session => {
      await session.event(path)
      const { head } = await session.call(read)
      assert.equal(head.readInt32BE(0), length, `The server sent an outdated ${path}.`)
    }),
  )
}
