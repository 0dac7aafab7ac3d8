/** What the transactions of a history did to one subtree. */
import type { History } from '../../archive/history.ts'
import type { Target } from '../../archive/target.ts'
import { hex, type SessionId, type Zxid } from '../../lib/wire/ids.ts'
import { OpCode } from '../../lib/wire/opcodes.ts'
import { isWithin } from '../../lib/wire/paths.ts'
import type { SingleTxn, Txn } from '../../lib/wire/records/txn.ts'

/** The parts of a transaction that have changed a znode. A failed multi has none. */
export function changesOf({ body }: Txn): readonly SingleTxn[] {
  const parts = body.type === OpCode.multi ? body.txns : [body]
  if (parts.some(({ type }) => type === OpCode.error)) return []
  return parts.filter(({ type }) => type !== OpCode.check && type !== OpCode.createSession)
}

function pathsOf(change: SingleTxn): readonly string[] {
  if (change.type === OpCode.closeSession) return change.paths ?? []
  return 'path' in change ? [change.path || '/'] : []
}

/** Each change of the subtree as a transaction of its own. `isExact`: of the top only. */
export function changesAt(txn: Txn, top: string, isExact: boolean): readonly Txn[] {
  const isIn = (path: string): boolean => (isExact ? path === top : isWithin(path, top))
  return changesOf(txn).flatMap(change => {
    const paths = pathsOf(change).filter(isIn)
    if (paths.length === 0) return []
    return [{ ...txn, body: change.type === OpCode.closeSession ? { ...change, paths } : change }]
  })
}

/** A recursive deletion does not pause for so long. */
const PAUSE_MS = 10_000
const HOUR_MS = 3_600_000

/**
 * The moment before the last deletion of a subtree began. A recursive deletion is a run of deletes
 * by one session, which ends with the top. Undefined if the history shows no deletion of the top.
 */
export async function beforeDeletion(
  history: History,
  top: string,
  nowMs: number,
): Promise<Target | undefined> {
  // An archive may hold weeks, and most mistakes are minutes old.
  for (const sinceMs of [nowMs - HOUR_MS, nowMs - 24 * HOUR_MS, Number.NEGATIVE_INFINITY]) {
    const run = await lastDeletion(history, top, sinceMs)
    // A run near the beginning of what was read may have begun earlier.
    if (run !== undefined && run.firstMs - PAUSE_MS >= sinceMs)
      return { kind: 'before', zxid: run.first }
  }
  return undefined
}

interface Run {
  readonly first: Zxid
  readonly firstMs: number
  lastMs: number
}

async function lastDeletion(
  history: History,
  top: string,
  sinceMs: number,
): Promise<Run | undefined> {
  const runs = new Map<SessionId, Run>()
  let found: Run | undefined
  await history.read(
    {
      begin: () => runs.clear(),
      take: txn => {
        const { clientId, zxid, timeMs } = txn
        const changes = changesAt(txn, top, false).map(({ body }) => body)
        const isDeletion = changes.every(
          ({ type }) => type === OpCode.delete || type === OpCode.deleteContainer,
        )
        if (txn.body.type === OpCode.closeSession || !isDeletion) runs.delete(clientId)
        if (changes.length === 0) return
        const known = runs.get(clientId)
        const run =
          known && timeMs - known.lastMs < PAUSE_MS
            ? known
            : { first: zxid, firstMs: timeMs, lastMs: 0 }
        run.lastMs = timeMs
        if (isDeletion) runs.set(clientId, run)
        const isTop = changes.some(
          each =>
            (each.type === OpCode.delete || each.type === OpCode.deleteContainer) &&
            each.path === top,
        )
        if (!isTop) return
        found = run
        runs.clear()
      },
    },
    sinceMs,
  )
  return found
}

/**
 * Clients by session, from a line of an audit log or of `cons`. Transactions name only the
 * session.
 */
export function clientIn(line: string): readonly [session: string, client: string] | undefined {
  const [, address, id] = /^ \/(\S+):\d+\[\d+\]\(.*\bsid=(0x[0-9a-f]+)/.exec(line) ?? []
  if (id !== undefined && address !== undefined) return [hex(BigInt(id)), address]
  const field = (name: string): string | undefined =>
    new RegExp(`(?:^|\\s)${name}=([^\\t]*)`).exec(line)?.[1]
  const [session, user, ip] = [field('session'), field('user'), field('ip')]
  if (session === undefined || ip === undefined || !/^0x[0-9a-f]+$/.test(session)) return undefined
  // Every client also has its address as a user.
  const users = user?.split(',').filter(name => name !== ip) ?? []
  return [hex(BigInt(session)), users.length === 0 ? ip : `${users.join(',')}@${ip}`]
}
