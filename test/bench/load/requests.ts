/** The requests of each session, by kind of load. */
import type { Client } from './client.ts'
import {
  childrenFrame,
  createFrame,
  createNumberedFrame,
  deleteNumberedFrame,
  existsFrame,
  type Frame,
  getFrame,
  multiSetFrame,
  NOTHING,
  PING,
  setFrame,
  syncFrame,
} from './frames.ts'
import type { Workload } from './workloads.ts'

interface Requests {
  /** Sends the requests that create the znodes of session `index`. */
  readonly setUp: (helper: Client, index: number) => void
  /** Adds the next request of a session to its output. */
  readonly next: (client: Client, nowMs: number) => void
}

const OPERATIONS_PER_MULTI = 8

export function makeRequests(workload: Workload, root: string): Requests {
  const { kind, keys, sizeBytes } = workload
  const data = new Uint8Array(sizeBytes).fill(0x78)
  const parents = Array.from({ length: workload.sessions }, (_, i) => `${root}/s${i}`)
  const hasKeys = kind !== 'create' && kind !== 'createdelete'
  const setUp = (helper: Client, index: number): void => {
    const nowMs = performance.now()
    if (index === 0) helper.add(createFrame(root, NOTHING), nowMs)
    helper.add(createFrame(parents[index]!, NOTHING), nowMs)
    if (!hasKeys) return
    const value = kind === 'children' ? NOTHING : data
    for (const path of keysOf(parents[index]!, keys)) helper.add(createFrame(path, value), nowMs)
  }
  return { setUp, next: nextOf(workload, parents, data) }
}

function keysOf(parent: string, count: number): readonly string[] {
  return Array.from({ length: count }, (_, key) => `${parent}/k${key}`)
}

function nextOf(
  workload: Workload,
  parents: readonly string[],
  data: Uint8Array,
): Requests['next'] {
  const { kind, keys } = workload
  const perKey = (make: (path: string) => Frame): Frame[][] =>
    parents.map(parent => keysOf(parent, keys).map(path => make(path)))
  const perSession = (make: (path: string) => Frame): Frame[][] =>
    parents.map(parent => [make(parent)])
  switch (kind) {
    case 'get':
      return inTurn(perKey(getFrame))
    case 'exists':
      return inTurn(perKey(existsFrame))
    case 'set':
      return inTurn(perKey(path => setFrame(path, data)))
    case 'children':
      return inTurn(perSession(childrenFrame))
    case 'sync':
      return inTurn(perSession(syncFrame))
    case 'ping':
      return inTurn(perSession(() => PING))
    case 'multi':
      return inTurn(perSession(parent => multiSetFrame(keysOf(parent, OPERATIONS_PER_MULTI), data)))
    case 'mixed':
      return mixed(
        perKey(getFrame),
        perKey(path => setFrame(path, data)),
        workload.readPercent,
      )
    case 'create':
    case 'createdelete':
      return creating(parents, data, kind === 'createdelete')
    default:
      throw new Error(`${workload.name} does not consist of consecutive requests`)
  }
}

function inTurn(frames: readonly (readonly Frame[])[]): Requests['next'] {
  return (client, nowMs) => {
    const own = frames[client.index]!
    client.add(own[client.counter++ % own.length]!, nowMs)
  }
}

function mixed(
  reads: readonly (readonly Frame[])[],
  writes: readonly (readonly Frame[])[],
  readPercent: number,
): Requests['next'] {
  let state = 1
  return (client, nowMs) => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0
    const isRead = (state >>> 8) % 100 < readPercent
    const own = (isRead ? reads : writes)[client.index]!
    client.add(own[client.counter++ % own.length]!, nowMs)
  }
}

function creating(
  parents: readonly string[],
  data: Uint8Array,
  deletesToo: boolean,
): Requests['next'] {
  const creates = parents.map(parent => createNumberedFrame(parent, data))
  const deletes = parents.map(deleteNumberedFrame)
  return (client, nowMs) => {
    const count = client.counter++
    if (!deletesToo) client.add(creates[client.index]!, nowMs, count)
    else if (count % 2 === 0) client.add(creates[client.index]!, nowMs, count)
    else client.add(deletes[client.index]!, nowMs, count - 1)
  }
}
