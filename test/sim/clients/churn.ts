/**
 * Clients that keep changing the shape of the tree. They fight over a few paths, so znodes end and
 * return with other owners, kinds, ACLs and children while a snapshot is being written. They ignore
 * their replies, because the checks of trees and snapshots judge the result.
 */
import { AnswerFrames, RequestFrames } from '../../../lib/wire/frames/client-frames.ts'
import { CreateMode, Perms } from '../../../lib/wire/opcodes.ts'
import { QUOTA_PATH } from '../../../lib/wire/paths.ts'
import type { RawAcl } from '../../../lib/wire/records/data.ts'
import { requestOf } from '../../../lib/wire/records/operations.ts'
import type { MultiOp } from '../../../lib/wire/records/proto.ts'
import { utf8Bytes } from '../../../lib/wire/utf8.ts'
import type { Ensemble } from '../ensemble.ts'
import type { SeededRandom, World } from '../event-scheduler.ts'
import { Socket } from './socket.ts'

const CLIENTS = 3
const TIMEOUT_MS = 600
const PAUSE_MS_BELOW = 900
const FOLDERS: readonly string[] = ['/c0', '/c1']
/** Two of the long names don't fit into a closeSession with the smallest `jute.maxbuffer`. */
const NAMES: readonly string[] = ['a', 'ä', 'b'.repeat(510), 'c'.repeat(510), 'd'.repeat(510)]
const OPEN: RawAcl = { perms: Perms.all, scheme: 'world', id: 'anyone' }

/** Lines of zoo.cfg that allow TTL znodes, and let them and containers end within a run. */
export const CHURN_SETTINGS: readonly string[] = [
  'extendedTypesEnabled=true',
  'znode.container.checkIntervalMs=300',
]

type Surroundings = Pick<Ensemble, 'givenUp' | 'machines' | 'workload' | 'world'>

/** The clients pause with the workload, and while it is calm. */
export function startChurn(ensemble: Surroundings): void {
  for (let i = 0; i < CLIENTS; i++) new Churner(ensemble).next()
}

/** It has a new session for each connection, and leaves the old one to expire. */
class Churner {
  readonly #ensemble: Surroundings
  readonly #world: World
  readonly #requests = new RequestFrames()
  #socket: Socket | undefined = undefined
  /** 0: it has no session, or has asked to close it. */
  #session = 0n
  #xid = 0

  constructor(ensemble: Surroundings) {
    this.#ensemble = ensemble
    this.#world = ensemble.world
  }

  #isOn(): boolean {
    const { isCalm, isOn } = this.#ensemble.workload
    return isOn && !isCalm
  }

  next(): void {
    this.#world.after(this.#world.random.int(PAUSE_MS_BELOW), () => {
      if (!this.#isOn()) this.#leave()
      else if (this.#session !== 0n) this.#burst()
      else this.#connect()
      this.next()
    })
  }

  #connect(): void {
    this.#leave()
    const answers = new AnswerFrames({
      greeted: ({ sessionId }) => {
        this.#session = sessionId
        if (sessionId !== 0n && this.#isOn()) this.#burst()
      },
      answered: () => undefined,
    })
    this.#socket = new Socket(this.#world, this.#world.random.pick(this.#ensemble.machines), {
      onBytes: bytes => answers.received(bytes),
      onClosed: () => {
        const isEnding = this.#socket !== undefined && this.#session === 0n && this.#xid > 0
        this.#leave()
        // Like a restarted application, it takes its znodes again at once.
        if (isEnding && this.#isOn()) this.#connect()
      },
    })
    const passwd = new Uint8Array(16)
    this.#requests.connect({ lastZxidSeen: 0n, timeOut: TIMEOUT_MS, sessionId: 0n, passwd })
    this.#socket.write(this.#requests.take())
  }

  #leave(): void {
    this.#socket?.close()
    this.#socket = undefined
    this.#session = 0n
    this.#xid = 0
  }

  #burst(): void {
    const { random } = this.#world
    const folder = random.pick(FOLDERS)
    if (random.chance(30)) this.#send(create(random, folder))
    for (const name of random.subset(NAMES)) {
      const path = `${folder}/${name}`
      if (random.chance(20)) this.#send(requestOf('delete', { path, version: -1 }))
      this.#send(create(random, path, CreateMode.ephemeral))
      if (random.chance(50)) this.#send(setData(random, path))
    }
    for (let left = random.int(5); left > 0; left--) this.#send(drawRequest(random))
    if (random.chance(50)) return
    this.#send(requestOf('closeSession', {}))
    this.#ensemble.givenUp.add(this.#session)
    this.#session = 0n
  }

  #send({ type, write }: MultiOp): void {
    this.#socket?.write(this.#requests.request(++this.#xid, type, write).take())
  }
}

function drawRequest(random: SeededRandom): MultiOp {
  const choice = random.int(100)
  const folder = random.pick(FOLDERS)
  const path = drawPath(random)
  if (choice < 40) return drawPart(random)
  if (choice < 52) return requestOf('setAcl', { path, acl: drawAcl(random), version: -1 })
  if (choice < 60) return requestOf('setAcl', { path: folder, acl: drawAcl(random), version: -1 })
  if (choice < 68) return requestOf('multi', { ops: [drawPart(random), drawPart(random)] })
  // A snapshot writes these newer znodes first, which gives the others time to change.
  if (choice < 80) return create(random, '/s-', CreateMode.persistentSequential, [OPEN])
  if (choice < 83) {
    const fields = { path, data: null, acl: drawAcl(random), flags: CreateMode.persistentWithTtl }
    return requestOf('createTtl', { ...fields, ttl: 200n })
  }
  if (choice < 86) {
    const fields = { path, data: null, acl: drawAcl(random), flags: CreateMode.container }
    return requestOf('createContainer', fields)
  }
  if (choice < 90) return quota(folder, random.chance(60))
  if (choice < 94) return requestOf('getChildren', { path: folder, watch: true })
  if (choice < 97) return requestOf('getData', { path, watch: true })
  return requestOf('addWatch', { path: folder, type: random.int(2) })
}

/** A request that may be part of a multi. */
function drawPart(random: SeededRandom): MultiOp {
  const choice = random.int(100)
  const path = drawPath(random)
  if (choice < 15) return create(random, path, CreateMode.ephemeral)
  if (choice < 35) return create(random, path)
  return choice < 55 ? setData(random, path) : requestOf('delete', { path, version: -1 })
}

function setData(random: SeededRandom, path: string): MultiOp {
  return requestOf('setData', { path, data: drawValue(random), version: -1 })
}

function create(
  random: SeededRandom,
  path: string,
  flags: CreateMode = CreateMode.persistent,
  acl: readonly RawAcl[] = drawAcl(random),
): MultiOp {
  const name = random.pick(['create', 'create2'] as const)
  return requestOf(name, { path, data: drawValue(random), acl, flags })
}

/** Sets or removes a quota, as `setquota` and `delquota` do. */
function quota(folder: string, isSet: boolean): MultiOp {
  const top = `${QUOTA_PATH}${folder}`
  const paths = [top, `${top}/zookeeper_limits`, `${top}/zookeeper_stats`]
  const fields = { data: utf8Bytes('count=100,bytes=-1'), acl: [OPEN], flags: 0 }
  const ops = isSet
    ? paths.map(path => requestOf('create', { path, ...fields }))
    : paths.toReversed().map(path => requestOf('delete', { path, version: -1 }))
  return requestOf('multi', { ops })
}

function drawPath(random: SeededRandom): string {
  return `${random.pick(FOLDERS)}/${random.pick(NAMES)}${random.chance(30) ? '/child' : ''}`
}

function drawValue(random: SeededRandom): Uint8Array | null {
  if (random.chance(10)) return null
  return new Uint8Array(random.int(random.pick([8, 8, 200]))).fill(random.int(256))
}

/** Everybody keeps all permissions, but most lists are new to the members. */
function drawAcl(random: SeededRandom): readonly RawAcl[] {
  if (random.chance(40)) return [OPEN]
  return [OPEN, { perms: Perms.read, scheme: 'digest', id: `user${random.int(1000)}:hash` }]
}
