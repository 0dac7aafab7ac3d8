/**
 * Finds the changes that the transactions of a history have made to one subtree, for `zk blame`.
 */
import { hex } from '../../lib/wire/ids.ts'
import { OpCode } from '../../lib/wire/opcodes.ts'
import { isWithin } from '../../lib/wire/paths.ts'
import type { SingleTxn, Txn } from '../../lib/wire/records/txn.ts'

/** The parts of a transaction that have changed a znode. A failed multi has none. */
export function znodeChangesInTxn({ body }: Txn): readonly SingleTxn[] {
  const parts = body.type === OpCode.multi ? body.txns : [body]
  if (parts.some(({ type }) => type === OpCode.error)) return []
  return parts.filter(({ type }) => type !== OpCode.check && type !== OpCode.createSession)
}

function pathsOf(change: SingleTxn): readonly string[] {
  if (change.type === OpCode.closeSession) return change.paths ?? []
  return 'path' in change ? [change.path || '/'] : []
}

/**
 * Returns the changes that `txn` makes to the subtree at `top`, each as a separate transaction.
 * With `isExact`, only changes to `top` itself count.
 */
export function subtreeChangesInTxn(txn: Txn, top: string, isExact: boolean): readonly Txn[] {
  const isIn = (path: string): boolean => (isExact ? path === top : isWithin(path, top))
  const changes: Txn[] = []
  for (const change of znodeChangesInTxn(txn)) {
    const paths = pathsOf(change).filter(isIn)
    if (paths.length === 0) continue
    const body = change.type === OpCode.closeSession ? { ...change, paths } : change
    changes.push({ ...txn, body })
  }
  return changes
}

/**
 * Parses a line of an audit log or of the output of `cons`, and returns the session id and the
 * client that it names. `zk blame` needs this because a transaction records only the session id.
 */
export function parseClientLine(
  line: string,
): readonly [session: string, client: string] | undefined {
  const [, address, id] = /^ \/(\S+):\d+\[\d+\]\(.*\bsid=(0x[0-9a-f]+)/.exec(line) ?? []
  if (id !== undefined && address !== undefined) return [hex(BigInt(id)), address]
  const field = (name: string): string | undefined =>
    new RegExp(`(?:^|\\s)${name}=([^\\t]*)`).exec(line)?.[1]
  const session = field('session')
  const user = field('user')
  const ip = field('ip')
  if (session === undefined || ip === undefined || !/^0x[0-9a-f]+$/.test(session)) return undefined
  // The audit log also lists a client's IP address among its users, so leave that entry out.
  const users = user?.split(',').filter(name => name !== ip) ?? []
  return [hex(BigInt(session)), users.length === 0 ? ip : `${users.join(',')}@${ip}`]
}
