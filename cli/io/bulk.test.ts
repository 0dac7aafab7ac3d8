/** The requests, round trips and memory of the commands that work on many znodes. */
import {
  deepEqual,
  doesNotMatch,
  equal,
  fail,
  match,
  ok,
  rejects,
  throws,
} from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { after, afterEach, test } from 'node:test'
import { connect, digestAcl, OPEN, type ZkClient, ZkError } from '../../client/io/index.ts'
import { deleteSubtree } from '../../client/subtree/delete.ts'
import { readSubtree } from '../../client/subtree/paths.ts'
import { type ReadZnode, readZnodes } from '../../client/subtree/read.ts'
import { raiseSequenceCounters } from '../../client/subtree/sequence.ts'
import { WINDOW } from '../../client/subtree/window.ts'
import type { PaceClock } from '../../client/subtree/write-pace.ts'
import { aclJson } from '../../client/subtree/znode-json.ts'
import { OpCode } from '../../lib/wire/opcodes.ts'
import { startServer } from '../../test/interop/harness/server.ts'
import { MeteredLink } from '../../tools/test-helpers/metered-link.ts'
import { EXIT_SKIPPED } from '../errors.ts'
import { atRate, UNPACED_COUNT, USUAL_RATE } from '../rate-option.ts'
import type { WritingJob } from '../request-size.ts'
import { readExport } from '../transfer/import-file.ts'
import { writeZnodes } from '../transfer/transfer.ts'
import { memoryGuard } from './memory-guard.ts'
import { commandsAt, typed } from './testing/run.ts'

const ADA = { options: { auth: [{ scheme: 'digest', auth: 'ada:secret' }] } }
const BOB = { options: { auth: [{ scheme: 'digest', auth: 'bob:other' }] } }
const PRIVATE = [digestAcl('ada', 'secret')]
const server = await startServer('ours')
const link = await MeteredLink.to(server.port)
const zk = await connect(server.connectString, ADA.options)
const folder = mkdtempSync(join(tmpdir(), 'zk-bulk-'))
const { run, refused } = commandsAt(link.address)
const job = { zk, note() {}, skip() {}, progress() {}, async checkSize() {} }
afterEach(() => Object.assign(link, { delayMs: 0, breaksAt: () => false }))
after(async () => {
  link.close()
  await zk.close()
  await server.stop()
  rmSync(folder, { recursive: true })
})

/** Writes an export of `top`, and returns the command that imports it. */
function importing(top: string, znodes: readonly object[], own: object = {}) {
  const all = [{ path: '/', ...own }, ...znodes].map((each: object) => ({
    path: '',
    data: 'x',
    acl: aclJson(OPEN),
    ...each,
  }))
  const file = join(folder, top)
  writeFileSync(file, JSON.stringify({ format: 'zk-export-1', path: top, znodes: all }))
  return `import ${file}`
}

function children(count: number, more: object = {}) {
  return Array.from({ length: count }, (_, i) => ({
    path: `/${String(i).padStart(5, '0')}`,
    ...more,
  }))
}

async function trafficOf(line: string) {
  link.delayMs = 20
  const traffic = link.reset()
  await run(line)
  return traffic
}

/** Lets `passed` multis through, and breaks the connection at all later ones, at most `times` times. */
function breakMultis(passed: number, times = Number.POSITIVE_INFINITY) {
  let count = 0
  link.breaksAt = opcode => opcode === OpCode.multi && ++count > passed && count <= passed + times
}

test('the counters of many parents are raised in a few round trips', async () => {
  const { roundTrips } = await trafficOf(importing('/parents', children(1000, { sequence: 2 })))
  ok(roundTrips < 30, `${roundTrips} round trips`)
  for (const path of ['/parents/00000', '/parents/00999']) {
    equal((await zk.create(`${path}/`, '', { sequential: true })).path, `${path}/0000000002`)
  }
})

test('an export takes two requests for a leaf, and each walk keeps several batches in flight', async () => {
  await run(importing('/wide', children(2000)))
  const { requests } = await trafficOf('export /wide')
  ok([...requests.values()].reduce((sum, count) => sum + count) < 2 * 2000 + 10)
  for (const line of ['export /wide', 'ls -R /wide', 'du /wide', 'deleteall /wide']) {
    const { peakRequests } = await trafficOf(line)
    ok(peakRequests > 400 && peakRequests <= 2 * WINDOW.count, `${line}: ${peakRequests}`)
  }
})

test('each level of a deep tree takes one round trip', async () => {
  await zk.create(`/deep${'/d'.repeat(30)}`, null, { parents: true })
  const { roundTrips } = await trafficOf('export /deep')
  ok(roundTrips < 40, `${roundTrips} round trips`)
})

test('the window is limited in bytes', async () => {
  const line = importing('/large', children(30, { data: 'x'.repeat(300_000) }))
  for (const each of [line, line, 'export /large', 'find --data x /large']) {
    const { peakBytes } = await trafficOf(each)
    ok(peakBytes < 1.1 * WINDOW.bytes, `${each}: ${peakBytes} bytes`)
  }
})

test('retries after a lost connection keep their order, and raise counters exactly', async () => {
  breakMultis(1, 2)
  const znodes = children(2400)
  match(await run(importing('/order', znodes)), /^2401 created/)
  const stats = await Promise.all(znodes.map(({ path }) => zk.exists(`/order${path}`)))
  ok(stats.every((stat, i) => i === 0 || stat!.czxid >= stats[i - 1]!.czxid))
  breakMultis(3, 1)
  await run(importing('/counted', [], { sequence: 3000 }))
  equal((await zk.create('/counted/', '', { sequential: true })).path, '/counted/0000003000')
})

/**
 * Imitates a lost connection after which the client reaches a server that lags. That server applies
 * the first multi only before the next write or sync.
 */
async function lagging(): Promise<ZkClient> {
  const client = await connect(server.connectString)
  const multi = client.multi.bind(client)
  let late: (() => Promise<unknown>) | undefined
  let isFirst = true
  const catchUp = async () => {
    const write = late
    late = undefined
    await write?.()
  }
  return Object.assign(client, {
    sync: catchUp,
    async multi(...args: Parameters<ZkClient['multi']>) {
      if (!isFirst) return catchUp().then(() => multi(...args))
      isFirst = false
      late = () => multi(args[0])
      throw new ZkError('connectionLoss', { operation: 'multi', path: undefined })
    },
  })
}

test("a retry doesn't repeat a write that the next server shows late", async () => {
  await using importer = await lagging()
  importing('/late', children(3))
  const znodes = () => readExport(() => [readFileSync(join(folder, '/late'), 'utf8')], undefined)
  const options = { overwrites: false, isDry: false, stepsMax: 0 }
  equal((await writeZnodes({ ...job, zk: importer }, znodes, options)).created.length, 4)
  await using raiser = await lagging()
  await raiseSequenceCounters({ zk: raiser }, new Map([['/late', 10]]))
  equal((await zk.create('/late/', '', { sequential: true })).path, '/late/0000000010')
})

test('a copy that stops at the sequence counters says that they are unfinished', async () => {
  breakMultis(1)
  const line = importing('/unfinished', [], { sequence: 3000 })
  await refused(line, /1 of 1 znodes are written, but their sequence counters are unfinished/)
})

test('a move that loses its connection says that more originals may be deleted', async () => {
  await run(importing('/moving', children(1500)))
  const { requests } = await trafficOf('cp /moving /copied')
  breakMultis(requests.get(OpCode.multi)! + 1, 1)
  await refused('mv /moving /moved', /at least 1000 of 1501 originals are deleted/)
})

test('an anonymous import is refused before its first write if an ACL would lock it out', async () => {
  const acl = aclJson(PRIVATE)
  const line = importing('/anonymous', [{ path: '/a', acl }, { path: '/a/b' }])
  await refused(line, /\/anonymous\/a would keep you from finishing.*\n.*log in as any user/)
  match((await typed(link.address, [`${line} --dry-run`])).err, /A real run would change nothing/)
  equal(await zk.exists('/anonymous'), undefined)
  const local = [{ scheme: 'ip', id: '127.0.0.0/8', perms: 'cr' }]
  await run(importing('/local', [{ path: '/a', acl }], { acl: local }))
  const found = await zk.getAcl('/local')
  deepEqual([aclJson(found.acl), found.stat.aversion], [local, 0])
})

test('an interrupted import leaves nothing open, and the same user can finish it', async () => {
  const acl = aclJson(PRIVATE)
  for (const [top, user, own, exitCode] of [
    ['/half', {}, {}, EXIT_SKIPPED],
    ['/bobs', BOB, { acl }, 0],
  ] as const) {
    const line = importing(top, children(600, { acl }), own)
    const znodes = () => readExport(() => [readFileSync(join(folder, top), 'utf8')], undefined)
    let writes = 0
    await using client = await connect(server.connectString, 'options' in user ? user.options : {})
    const progress = (what: string) => {
      if (what === 'writing' && ++writes > 1) throw new Error('interrupted')
    }
    const options = { overwrites: false, isDry: false, stepsMax: 0 }
    await rejects(writeZnodes({ ...job, zk: client, progress }, znodes, options), /500 of 601/)
    await refused(`get ${top}/00000`, /Insufficient permission/)
    if ('acl' in own) await refused(`ls ${top}`, /Insufficient permission/)
    const repeated = await typed(link.address, [line], user)
    deepEqual([repeated.out.split(',')[0], repeated.exitCode], ['101 created', exitCode])
    match(await run(line, ADA), /^0 created, 0 changed, 601 as they are/)
  }
})

test('a znode that is protected after it was listed is not exported with its old ACL', async () => {
  await run(importing('/race', children(10, { data: 'x'.repeat(400_000) })))
  let last: ReadZnode | undefined
  for await (const batch of readZnodes(job, '/race', fail)) {
    last = batch.at(-1)
    if (last?.path !== '/race/00000') continue
    await zk.setAcl('/race/00009', PRIVATE)
    await zk.setData('/race/00009', 'secret')
  }
  deepEqual([Buffer.from(last?.data ?? []).toString(), last?.acl], ['secret', PRIVATE])
})

test('a huge value is refused by name, long before its end', async () => {
  let parts = 0
  function* text() {
    yield '{"format": "zk-export-1", "path": "/app", "znodes": [{"path": "/huge", "data": "'
    for (; parts < 250; parts++) yield 'x'.repeat(1_000_000)
  }
  const checkValue = async (path: string, bytes: number) => {
    if (bytes > 0xfffff) throw new Error(path)
  }
  await rejects(
    Readable.from(readExport(text, undefined, checkValue)).toArray(),
    /^Error: \/app\/huge$/,
  )
  ok(parts < 20, `${parts} MB were read`)
  const line = importing('/huge', [{ path: '/v', data: 'x'.repeat(15_000_000) }])
  await refused(
    line,
    /^\/huge\/v needs a request of at least .* jute\.maxbuffer.*\n.*1,048,575 bytes/,
  )
  equal(await zk.exists('/huge'), undefined)
})

test('a job stops before the memory runs out, and a small one runs in a full container', async t => {
  let [nowMs, used] = [0, 0]
  t.mock.method(performance, 'now', () => (nowMs += 10))
  const MIB = 1 << 20
  const guard = (freeBytes: number) => {
    used = 0
    return memoryGuard(
      () => [{ bytes: 256 * MIB, freeBytes: () => freeBytes - used }],
      () => used,
    )
  }
  for (const [freeMib, fittingMib] of [
    [10, 4],
    [200, 150],
  ] as const) {
    const check = guard(freeMib * MIB)
    for (; used <= fittingMib * MIB; used += MIB) check()
    throws(() => check(freeMib * MIB - used), /do not fit into memory/)
    throws(() => {
      for (; used < freeMib * MIB; used += MIB) check()
    }, /do not fit into memory/)
  }
  t.mock.reset()
  const full = { ...job, checkMemory: () => fail('full') }
  await rejects(readSubtree(full, '/'), /full/)
  await rejects(Readable.from(readZnodes(full, '/', () => {})).toArray(), /full/)
  const source = () => [[{ path: '/never', data: null, acl: OPEN }]]
  await rejects(writeZnodes(full, source, { overwrites: false, isDry: false, stepsMax: 0 }), /full/)
  equal(await zk.exists('/never'), undefined)
})

test('without --rate, only a large job waits for the watchers', async () => {
  let nowMs = 0
  const clock = { monotonicMs: () => nowMs, sleep: async (ms: number) => void (nowMs += ms) }
  const given = { words: [], flags: new Set<string>(), values: new Map() }
  const paced = atRate<WritingJob & { clock: PaceClock }>({ ...job, clock }, given)
  await paced.usualPace!.wait(UNPACED_COUNT)
  equal(nowMs, 0)
  const znodes = [{ path: '' }, ...children(1499)].map(({ path }) => ({
    path: `/paced${path}`,
    data: null,
    acl: OPEN,
  }))
  await writeZnodes(paced, () => [znodes], { overwrites: false, isDry: false, stepsMax: 0 })
  equal(nowMs, (1000 * 1000) / USUAL_RATE)
  await deleteSubtree(paced, '/paced')
  equal(nowMs, (1000 * 2500) / USUAL_RATE)
})

test('restore, get --at and log --check show their progress on a terminal', async () => {
  await zk.create('/shown')
  await Promise.all(children(1100).map(({ path }) => zk.create(`/shown${path}`, 'x'.repeat(2000))))
  const data = server.dataDir
  for (const line of [
    `restore ${data} ${folder}/restored`,
    `get /shown --at 0x${zk.lastZxid.toString(16)} --from ${data}`,
    `log --check ${data}/version-2`,
  ]) {
    match(
      (await typed(link.address, [line], { isTTY: true })).err,
      /\r(loading|reading), \d+ (MiB|transactions)/,
      line,
    )
  }
  doesNotMatch((await typed(link.address, [`log --check ${data}/version-2`])).err, /\r/)
})
