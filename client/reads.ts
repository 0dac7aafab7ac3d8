/** Reads that can set a one-shot watch. */
import type { Reader } from '../lib/wire/reader.ts'
import { readStat, type Stat } from '../lib/wire/records/data.ts'
import { OPERATIONS } from '../lib/wire/records/operations.ts'
import type { Writer } from '../lib/wire/writer.ts'
import type { Chroot } from './chroot.ts'
import type { SessionDriver } from './driver.ts'
import type { Watched } from './options.ts'
import { type Request, type Signal, sendRequest } from './send-request.ts'
import { removeUnusedServerWatches } from './watch-registrar.ts'
import { ZnodeData } from './znodes.ts'

export interface Children {
  /** The names of the children, without their parent's path, in no particular order. */
  readonly children: readonly string[]
  readonly stat: Stat
}

/** The result of the operation `exists`. */
interface Found {
  /** The znode's Stat. Undefined if there is no znode. */
  readonly stat: Stat | undefined
}

interface ReadMethod<T extends Found> extends Pick<Request<T>, 'read' | 'readMissing'> {
  /** The client's method. */
  readonly operation: string
  readonly name: 'exists' | 'getData' | 'getChildren2'
  /** The kind of watch that the method sets on an existing znode. */
  readonly kind: 'data' | 'child'
}

export const EXISTS: ReadMethod<Found> = {
  operation: 'exists',
  name: 'exists',
  kind: 'data',
  read: reader => ({ stat: readStat(reader) }),
  readMissing: () => ({ stat: undefined }),
}

export const GET_DATA: ReadMethod<ZnodeData> = {
  operation: 'getData',
  name: 'getData',
  kind: 'data',
  read: reader => new ZnodeData(reader.buffer(), readStat(reader)),
}

export const GET_CHILDREN: ReadMethod<Children> = {
  operation: 'getChildren',
  name: 'getChildren2',
  kind: 'child',
  read: reader => ({ children: reader.strings() ?? [], stat: readStat(reader) }),
}

/** Sends a read. `path` is the path as the caller gave it. Throws ZkError if it is invalid. */
export function sendRead<T extends Found>(
  driver: SessionDriver,
  chroot: Chroot,
  what: ReadMethod<T>,
  path: string,
  { watch, signal }: Watched,
): Promise<T> {
  const { operation, name, kind, read, readMissing } = what
  const full = chroot.full(operation, path)
  const { type, write } = OPERATIONS[name]
  const request: Request<T> = {
    operation,
    path,
    type,
    isWrite: false,
    write: (writer: Writer) => {
      const isAsked = watch !== undefined && !driver.watches.server.covers(kind, full)
      write(writer, { path: full, watch: isAsked })
    },
    read,
    readMissing,
  }
  if (watch === undefined) return sendRequest(driver, request, signal)
  const add = (found: T): T => {
    const { stat } = found
    driver.watches.addOnce(stat === undefined ? 'exist' : kind, full, watch, chroot, stat)
    return found
  }
  const watched: Request<T> = {
    ...request,
    read: (reader: Reader) => add(read(reader)),
    readMissing: readMissing === undefined ? undefined : () => add(readMissing()),
  }
  return askWatched(driver, watched, full, signal)
}

async function askWatched<T>(
  driver: SessionDriver,
  request: Request<T>,
  full: string,
  signal: Signal | undefined,
): Promise<T> {
  const done = driver.watches.expect(full)
  try {
    return await sendRequest(driver, request, signal)
  } finally {
    done()
    // The server sets the watch even if the caller has aborted the request. So remove that watch
    // from the server, unless this client has another watcher that needs it.
    if (signal?.aborted === true) void removeUnusedServerWatches(driver, full)
  }
}
