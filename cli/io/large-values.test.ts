/** Values that are compressed, or larger than the default jute.maxbuffer, as users handle them. */
import { deepEqual, doesNotMatch, equal, match } from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { deflateSync, gzipSync } from 'node:zlib'
import { connect, type ZkClient } from '../../client/io/index.ts'
import { DECOMPRESSED_MAX_BYTES } from '../../client/values/compression.ts'
import { startServer, type TestServer } from '../../node/io/dev/testing.ts'
import { commandsAt, typed } from './testing/run.ts'
import { solrCompressed } from './testing/solr.ts'

const LIMIT = 4 << 20
const STATE = randomBytes(2_000_000)
const folder = mkdtempSync(join(tmpdir(), 'zk-large-'))
const warnings: string[] = []
/** `raised` allows 4 MiB, and `usual` has the default limit. */
let raised: TestServer
let usual: TestServer
let zk: ZkClient

before(async () => {
  const config = { 'jute.maxbuffer': LIMIT }
  const log = (line: string) => void (line.includes('jute.maxbuffer is') && warnings.push(line))
  ;[raised, usual] = await Promise.all([startServer({ config, log }), startServer()])
  zk = await connect(raised.connectString, { requestMaxBytes: LIMIT })
  await zk.create('/pinot/a', 'small', { parents: true })
  await zk.create('/pinot/state', STATE)
})
after(async () => {
  await zk.close()
  await Promise.all([raised.stop(), usual.stop()])
  rmSync(folder, { recursive: true })
})

function fileOf(bytes: number): string {
  const file = join(folder, String(bytes))
  writeFileSync(file, Buffer.alloc(bytes))
  return file
}

test('cp, mv and import need no flag for a size that the members accept', async () => {
  const { run } = commandsAt(raised.connectString)
  await run(`export /pinot ${folder}/pinot.json`)
  await run(`import ${folder}/pinot.json /imported`)
  await run('cp /pinot /copied')
  await run('mv /copied /moved')
  for (const top of ['/imported', '/moved']) {
    equal(STATE.equals((await zk.getData(`${top}/state`)).data!), true, top)
    await run(`rm ${top}`)
  }
  deepEqual(warnings, [])
})

test('create and set use the limit to the last byte, and refuse one byte more', async () => {
  const { run, refused } = commandsAt(`${raised.connectString}/pinot`)
  const [createMax, setMax] = [LIMIT - 47 - '/pinot/b'.length, LIMIT - 20 - '/pinot/b'.length]
  const tooLarge = /\/b needs a request of 4,194,305 bytes, .* jute.maxbuffer allows on 127/
  await refused(`create /b --file ${fileOf(createMax + 1)}`, tooLarge)
  await run(`create /b --file ${fileOf(createMax)}`)
  await refused(`set /b --file ${fileOf(setMax + 1)}`, tooLarge)
  await run(`set /b --file ${fileOf(setMax)}`)
  await run('delete /b')
  equal(warnings.length, 2)
  match(warnings[0]!, /exists \/zk-is-testing-jute.maxbuffer/)
  await refused('create /b --file /dev/zero', /has more than 16777216 bytes/)
})

test('a copy that is too large for any member changes nothing', async () => {
  const { run, refused } = commandsAt(raised.connectString)
  const tooLarge = new RegExp(
    `/copy/state needs .* allows on ${usual.connectString}\\n.*nothing was changed`,
  )
  await refused(`cp /pinot ${usual.connectString}/copy`, tooLarge)
  // Two standalone servers stand in for members during a rolling change of the limit.
  await refused(`cp /pinot ${raised.connectString},${usual.connectString}/copy`, tooLarge)
  const dry = await typed(raised.connectString, [`cp --dry-run /pinot ${usual.connectString}/copy`])
  match(dry.err, /^A real run would change nothing: \/copy\/state needs/)
  doesNotMatch(await run('ls /'), /copy/)
  equal(await commandsAt(usual.connectString).run('ls /'), '[zookeeper]\n')
})

test("the user's own jute.maxbuffer still limits requests, and so does the library's default", async () => {
  const options = { requestMaxBytes: 1_500_000 }
  const { refused } = commandsAt(raised.connectString)
  await refused('cp /pinot /copy', /this client's jute.maxbuffer is 1,500,000/, { options })
  equal(await zk.exists('/copy'), undefined)
  await using library = await connect(raised.connectString)
  equal(await library.create('/copy', STATE).catch(({ code }) => code), 'badArguments')
})

test('find and get --decode read compressed values, and plain get does not', async () => {
  const { run } = commandsAt(raised.connectString)
  const json = '{"table":"flüge"}'
  const values = {
    gzip: gzipSync(json),
    plain: json,
    solr: solrCompressed(json),
    zlib: deflateSync(json),
  }
  await zk.create('/values', 'x^2 begins like zlib')
  for (const [name, data] of Object.entries(values)) {
    await zk.create(`/values/${name}`, data)
    equal(await run(`get --decode /values/${name}`), '{\n  "table": "flüge"\n}\n', name)
    equal(await run(`get --decode --raw /values/${name}`), json, name)
    equal(await run(`get -b /values/${name}`), `${Buffer.from(data).toString('base64')}\n`, name)
  }
  deepEqual(await typed(raised.connectString, ['find --data flüge /values']), {
    out: Object.keys(values)
      .map(name => `/values/${name}\n`)
      .join(''),
    err: '',
    exitCode: 0,
  })
  equal(await run('get --decode /values'), 'x^2 begins like zlib\n')
})

test('a value that is damaged or expands too much is reported', async () => {
  const { refused } = commandsAt(raised.connectString)
  for (const [data, reason] of [
    [
      gzipSync(Buffer.alloc(DECOMPRESSED_MAX_BYTES + 1), { level: 1 }),
      /expands to more than 64 MiB/,
    ],
    [gzipSync('some text').subarray(0, -3), /begins like gzip, but can't be decompressed/],
  ] as const) {
    await zk.createOrSet('/odd', data)
    await refused('get --decode /odd', reason)
    await refused('find --data text /odd', reason)
  }
})
