/**
 * Finds out whether two servers have the same data. Ids and addresses can't show that, because two
 * ensembles often use the same ids, and one server can have many addresses. But within one
 * ensemble, the zxid never goes back from one synchronised read to the next, whichever servers
 * answer them. This holds for Apache too, and changes no znode.
 */
import { parseAddresses } from '../../../client/addresses.ts'
import type { ZkClient } from '../../../client/client.ts'
import type { ConnectOptions, ZkError } from '../../../client/io/index.ts'
import { srvrMode } from '../../../lib/wire/status/srvr.ts'
import { type MemberReplies, zxidFromReplies } from '../../status/status.ts'
import { askWord, openProbe, tlsOptionsOf } from './probes.ts'

const READ_MS = 3000
const COUNTER_MASK = 0xffff_ffffn

type ZxidReader = () => Promise<bigint>

/** Returns undefined if one of the servers won't say. */
export async function isSameEnsemble(
  a: MemberReplies,
  b: MemberReplies,
  options: ConnectOptions,
): Promise<boolean | undefined> {
  const alone = [a, b].filter(({ srvr }) => srvrMode(srvr) === 'standalone').length
  if (alone === 1) return false
  const sessions: ZkClient[] = []
  const open = async (server: string): Promise<ZkClient> => {
    const zk = await openProbe(server, { ...options, readOnly: false })
    sessions.push(zk)
    return zk
  }
  // A standalone server is never behind, so `srvr` is enough, and that needs no login.
  const readerOf = async ({ server }: MemberReplies): Promise<ZxidReader> =>
    alone === 2 ? () => zxidOfSrvr(server, options) : readerOfSession(await open(server))
  try {
    const [first, second] = [await readerOf(a), await readerOf(b)]
    // Apache's leader can answer a read a moment before it applies what its followers have applied.
    const agree = async (): Promise<boolean> =>
      (await areInOrder(first, second, first)) || (await areInOrder(first, second, first))
    if (!(await agree())) return false
    // Two idle ensembles may have the same zxid by chance. A new session raises only one of them.
    await open(a.server)
    return await agree()
  } catch {
    return undefined
  } finally {
    await Promise.all(sessions.map(zk => zk.close().catch(() => undefined)))
  }
}

async function areInOrder(...readers: readonly ZxidReader[]): Promise<boolean> {
  let last = 0n
  for (const read of readers) {
    const zxid = await read()
    if (zxid < last) return false
    last = zxid
  }
  return true
}

function readerOfSession(zk: ZkClient): ZxidReader {
  return async () => {
    const limit = { signal: AbortSignal.timeout(READ_MS) }
    await zk.sync('/', limit)
    // The answer has the zxid even if the ACL forbids the read.
    await zk.exists('/', limit).catch((error: ZkError) => {
      if (error.code !== 'noAuth') throw error
    })
    // With local sessions, an epoch may have no transaction yet, and its members differ harmlessly.
    if ((zk.lastZxid & COUNTER_MASK) === 0n) throw new Error('there is no transaction to compare')
    return zk.lastZxid
  }
}

async function zxidOfSrvr(server: string, options: ConnectOptions): Promise<bigint> {
  const place = parseAddresses(server).servers[0]!
  const { text } = await askWord(place, 'srvr', tlsOptionsOf(options))
  const zxid = zxidFromReplies({ srvr: text })
  if (zxid === undefined) throw new Error('the server tells no zxid')
  return zxid
}
