/** Data directories that one server writes and the other opens. */
import assert from 'node:assert/strict'
import { readdir } from 'node:fs/promises'
import { join, posix } from 'node:path'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { CreateMode } from '../../../lib/wire/opcodes.ts'
import { acl, Client, ok, op } from '../harness/client.ts'
import { type ServerKind, type ServerOptions, startServer } from '../harness/server.ts'
import { apachePeer } from '../peers/apache.ts'
import { run } from '../peers/command.ts'

/**
 * The tree as a client sees it: one line for each node, with the counters from which later writes
 * continue.
 */
export type Picture = readonly string[]

interface Written {
  readonly picture: Picture
  readonly sessionId: bigint
  readonly passwd: Uint8Array | null
  readonly lastZxid: bigint
}

const OPTIONS: ServerOptions = { cfg: { extendedTypesEnabled: true } }

/** Starts a server of `kind` with `dataDir`, runs `work`, and kills the server. */
export async function over<T>(
  kind: ServerKind,
  dataDir: string,
  options: ServerOptions,
  work: (port: number, adminPort: number) => Promise<T>,
): Promise<T> {
  const cfg = { ...OPTIONS.cfg, ...options.cfg }
  const server = await startServer(kind, { ...options, cfg, dataDir })
  try {
    const result = await work(server.port, server.adminPort)
    const mismatch = /.*digest.*(differs|not match).*/i.exec(server.log)
    if (mismatch !== null) throw new Error(`tree digests differ: ${mismatch[0]}`)
    return result
  } catch (error) {
    server.keep = true
    throw new Error(`over ${dataDir}:\n${server.logTail(15)}`, { cause: error })
  } finally {
    await server.stop()
  }
}

/**
 * Writes every kind of node and transaction below `/disk`. The session that owns the ephemerals
 * stays open.
 */
export async function write(port: number): Promise<Written> {
  const client = await Client.connect(port, { timeOut: 30_000 })
  ok(await client.auth('digest', 'u:p'))
  ok(await client.create('/disk', { data: 'one' }))
  ok(await client.create('/disk/null', { data: null }))
  ok(await client.create('/disk/empty', { data: '' }))
  ok(await client.create('/disk/\u00e4\u20ac', { data: '\u00e4\u20ac' }))
  ok(await client.create('/disk/acl', { acl: [acl(31, 'auth', ''), acl(1, 'world', 'anyone')] }))
  ok(await client.create('/disk/big', { data: new Uint8Array(300_000).fill(7) }))
  ok(await client.create('/disk/ephemeral', { flags: CreateMode.ephemeral, data: 'e' }))
  ok(await client.ask('createContainer', { path: '/disk/container', data: 'c' }))
  ok(await client.ask('createTtl', { path: '/disk/ttl', ttl: 1_000_000n }))
  for (let i = 0; i < 5; i++) {
    ok(await client.create('/disk/s-', { flags: CreateMode.persistentSequential }))
  }
  ok(await client.delete('/disk/s-0000000011'))
  ok(await client.setData('/disk', 'two'))
  ok(await client.setAcl('/disk/null', [acl(31, 'ip', '127.0.0.0/8')]))
  ok(await client.multi([op.create('/disk/m'), op.setData('/disk/m', 'x'), op.check('/disk')]))
  ok(await client.multi([op.create('/disk/never'), op.check('/disk', 99)]))
  await client.delete('/disk/missing')
  ok(await client.create('/zookeeper/quota/disk'))
  ok(await client.create('/zookeeper/quota/disk/zookeeper_limits', { data: 'count=9,bytes=-1' }))
  ok(await client.create('/zookeeper/quota/disk/zookeeper_stats', { data: 'count=0,bytes=0' }))
  const closing = await Client.connect(port)
  ok(await closing.create('/disk/gone', { flags: CreateMode.ephemeral }))
  await closing.close()
  const { sessionId, passwd } = client.session
  const picture = await dumpTree(port)
  const lastZxid = (await client.ask('ping')).zxid
  client.destroy()
  return { picture, sessionId, passwd, lastZxid }
}

/** Reads everything below `/`, with a client that may read all of it. */
export async function dumpTree(port: number): Promise<Picture> {
  const client = await Client.connect(port)
  try {
    ok(await client.auth('digest', 'u:p'))
    for (;;) {
      const lines: string[] = []
      if (await dumpSubtree(client, '/', lines)) return lines
    }
  } finally {
    await client.close()
  }
}

/** Returns false if a znode was deleted meanwhile, which happens when a session expires. */
async function dumpSubtree(client: Client, path: string, lines: string[]): Promise<boolean> {
  const [content, access, children] = await Promise.all([
    client.getData(path),
    client.getAcl(path),
    client.getChildren(path),
  ])
  if (children.err === ErrorCode.noNode) {
    const siblings = ok(await client.getChildren(posix.dirname(path)))
    assert.ok(!siblings.includes(posix.basename(path)), `${path} is listed, but doesn't exist`)
    return false
  }
  const { data, stat } = ok(content)
  const bytes = data === null ? 'null' : Buffer.from(data).toString('hex').slice(0, 64)
  const facts = JSON.stringify({ stat, list: ok(access).acl }, (_key, value: unknown) =>
    typeof value === 'bigint' ? value.toString(16) : value,
  )
  lines.push(`${path} ${bytes} ${facts}`)
  for (const name of ok(children)) {
    if (!(await dumpSubtree(client, path === '/' ? `/${name}` : `${path}/${name}`, lines)))
      return false
  }
  return true
}

/**
 * Re-attaches the session that `write` left open. The session and its ephemerals must still exist.
 */
export async function reattach(port: number, written: Written): Promise<void> {
  const { sessionId, passwd } = written
  const client = await Client.connect(port, { sessionId, passwd, timeOut: 30_000 })
  try {
    if (client.session.sessionId !== sessionId) throw new Error('the session is gone')
    if (ok(await client.exists('/disk/ephemeral')).ephemeralOwner !== sessionId) {
      throw new Error('the ephemeral has another owner')
    }
  } finally {
    client.destroy()
  }
}

/** The files of a kind (`log` or `snapshot`) that a member would load, oldest first. */
export async function files(dataDir: string, kind: string): Promise<readonly string[]> {
  const names = await readdir(join(dataDir, 'version-2'))
  return names
    .filter(name => name.startsWith(`${kind}.`) && !name.endsWith('.tmp'))
    .sort((a, b) => zxidOf(a) - zxidOf(b))
    .map(name => join(dataDir, 'version-2', name))
}

function zxidOf(name: string): number {
  return Number.parseInt(name.split('.')[1] ?? '', 16)
}

/** Runs one of Apache's disk tools and returns its output. */
export async function apacheTool(main: string, ...args: readonly string[]): Promise<string> {
  const { classPath } = await apachePeer()
  const jvm = ['-Xmx128m', '-XX:TieredStopAtLevel=1', '-cp', classPath]
  return run('java', [...jvm, main, ...args], { timeoutMs: 60_000 })
}
