/** The commands that read an archive without an ensemble. */

import { deepEqual, equal, fail, match, ok, rejects, throws } from 'node:assert/strict'
import {
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { ArchiveError } from '../../../archive/errors.ts'
import type { PastStateSource } from '../../../archive/history.ts'
import type { RestoreSummary } from '../../../archive/io/data-directory.ts'
import { FolderStore } from '../../../archive/io/folder-store.ts'
import { writeCopy } from '../../../archive/io/objects.ts'
import { readSnapshotObject } from '../../../archive/io/snapshot-object.ts'
import {
  backUp,
  copyAt,
  segmentAfter,
  TIMELINE,
  writeSegment,
} from '../../../archive/io/testing/backup.ts'
import { objectKeyOf, snapshotOfCopy } from '../../../archive/object-names.ts'
import { SegmentLog } from '../../../archive/segment-log.ts'
import { snapshotBytes } from '../../../archive/snapshot-bytes.ts'
import { timeText } from '../../../archive/target.ts'
import { create, creations, Ledger, minute, z } from '../../../archive/testing/ledger.ts'
import type { ZkClient } from '../../../client/client.ts'
import { ControlGroup } from '../../../lib/base/io/control-groups.ts'
import { hex, makeZxid } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { logName, snapshotName } from '../../../node/storage/file-names.ts'
import { setDataBytes } from '../../request-size.ts'
import { memoryGuardedScope } from '../memory-guard.ts'
import { commandsAt } from '../testing/run.ts'
import { archiverSettingsOf } from './archive-command.ts'
import { foreignHistoryWarning } from './foreign-history.ts'
import { lastDeletion } from './last-deletion.ts'
import { loadPastState, pastZnodeBatches } from './past-state.ts'

const LEDGER = new Ledger([
  { type: OpCode.createSession, timeoutMs: 4000 },
  create('/lock', true),
  ...['/app', '/app/a', '/apple', '/app/b'].map(path => create(path)),
  { type: OpCode.delete, path: '/app/a' },
  ...['/x', '/y'].map(path => create(path)),
])
const root = mkdtempSync(join(tmpdir(), 'zkcluster-restore-'))
const fresh = () => mkdtempSync(join(root, 'folder-'))
const { location: archive } = await backUp(new FolderStore(fresh()), LEDGER)
const { run, refused } = commandsAt('')
after(() => rmSync(root, { recursive: true }))

async function restore(words: string, dataDir = fresh()) {
  const restored = JSON.parse(await run(`restore --json ${words} ${dataDir}`)) as RestoreSummary
  const snapshot = `version-2/${snapshotName(makeZxid(restored.epoch, 0), 'plain')}`
  const { database } = await readSnapshotObject(new FolderStore(dataDir), snapshot, () => {})
  return { ...restored, database, dataDir, snapshot }
}

test('restore writes the moment that its options name', async () => {
  const cases = {
    '--or-empty': 9,
    [`--at ${hex(z(4))}`]: 4,
    [`--before ${hex(z(4))}`]: 3,
    [`--to ${timeText(minute(7))}`]: 7,
    [`--before ${timeText(minute(7))}`]: 6,
    [`--snapshot ${objectKeyOf(snapshotOfCopy(copyAt(5)))}`]: 5,
  }
  for (const [option, n] of Object.entries(cases)) {
    const { zxid, database } = await restore(`${option} --keep-sessions ${archive}`)
    deepEqual([zxid, database.tree.digest], [hex(z(n)), LEDGER.treeAt(n).tree.digest], option)
  }
})

test('a restored directory has a new epoch, no sessions, and private files', async () => {
  const report = join(root, 'report')
  const { database, dataDir, epoch, snapshot } = await restore(
    `--myid 3 --report ${report} ${archive}`,
  )
  deepEqual([database.tree.find('/lock'), [...database.sessions.keys()]], [-1, []])
  // The original ensemble may have had many elections after the backup.
  ok(epoch > 10_000)
  const names = ['myid', 'version-2/acceptedEpoch', 'version-2/currentEpoch']
  deepEqual(
    names.map(name => Number(readFileSync(join(dataDir, name), 'utf8'))),
    [3, epoch, epoch],
  )
  match(readFileSync(report, 'utf8'), /"closedSessions":1/)
  for (const file of [join(dataDir, snapshot), join(archive, objectKeyOf(segmentAfter(1)))])
    equal(statSync(file).mode & 0o007, 0)
})

test('a restore names the jute.maxbuffer that its data needs', async () => {
  const data = new Uint8Array(2_000_000)
  const folder = fresh()
  const name = snapshotName(z(2), 'plain')
  const database = new Ledger([create('/small'), create('/synonyms')]).treeAt(2)
  database.tree.setData(database.tree.find('/synonyms'), data, 1)
  await new FolderStore(folder).write(name, snapshotBytes(database))
  const needed = setDataBytes('', '/synonyms', data.length)
  const dataDir = fresh()
  for (const again of ['', '--if-missing ']) {
    const text = await run(`restore ${again}${folder}/${name} ${dataDir}`)
    match(text, new RegExp(`at least ${needed}, .* /synonyms.\\n.*-Djute.maxbuffer=2097152 `))
  }
  equal((await restore(archive)).maxBufferBytes, undefined)
})

test('existing data stays, and --if-missing accepts only that of a restore', async () => {
  const { dataDir, snapshot } = await restore(`--at ${hex(z(4))} ${archive}`)
  await refused(`restore ${archive} ${dataDir}`, /holds data already/)
  await refused(`restore ${archive} ${dataDir}/version-2`, /is no data directory/)
  equal((await restore(`--if-missing ${archive}`, dataDir)).zxid, hex(z(4)))
  renameSync(join(dataDir, snapshot), join(dataDir, 'version-2', 'snapshot.1'))
  await refused(`restore --if-missing ${archive} ${dataDir}`, /no restore has written/)
})

test('only an archive that is really empty gives an empty tree, and only on request', async () => {
  const [empty, foreign] = [fresh(), fresh()]
  mkdirSync(join(foreign, 'timelines'))
  writeFileSync(join(foreign, 'timelines', 'unknown'), '')
  equal((await restore(`--or-empty ${empty}`)).zxid, '0x0')
  const cases = {
    [empty]: /holds no backup/,
    [`--or-empty --at 1h ${empty}`]: /holds no backup/,
    [`--or-empty --timeline ${TIMELINE} ${empty}`]: /holds no backup/,
    [`--or-empty ${foreign}`]: /holds no backup/,
    [`--or-empty ${archive}/timelines`]: /part of an archive/,
    [`--timeline other ${archive}`]: /has no timeline other/,
    [`--at 1h --before 2h ${archive}`]: /cannot be combined/,
    [`--at 1h --snapshot name ${archive}`]: /only one moment/,
  }
  for (const [words, reason] of Object.entries(cases))
    await refused(`restore ${words} ${root}/never`, reason)
  equal(existsSync(`${root}/never`), false)
  await refused(`backups ${root}/unmounted`, /no such folder/)
})

test("a member's files are read with the logs of --logs", async () => {
  const [data, logs] = [fresh(), fresh()]
  const log = new SegmentLog(z(0))
  for (const n of [1, 2, 3, 4, 5, 6]) log.add(z(n), LEDGER.entry(n))
  await new FolderStore(logs).write(`version-2/${logName(z(1))}`, [log.bytes])
  for (const n of [2, 5])
    await new FolderStore(data).write(
      `version-2/${snapshotName(z(n), 'plain')}`,
      snapshotBytes(LEDGER.treeAt(n)),
    )
  await refused(`restore ${data} ${fresh()}`, /no transaction log/)
  for (const [moment, n] of [
    [4.5, 4],
    [5, 5],
    [8, 6],
  ] as const) {
    equal(
      (await restore(`--at ${timeText(minute(moment))} --logs ${logs} ${data}`)).zxid,
      hex(z(n)),
    )
  }
})

test('a damaged archive is restored only with --accept-damage, as far as it can be read', async () => {
  const cases: Record<string, readonly [damage: (store: FolderStore) => unknown, last: number]> = {
    'a missing segment': [store => store.remove(objectKeyOf(segmentAfter(5))), 5],
    'an unreadable segment': [store => store.write(objectKeyOf(segmentAfter(7)), []), 7],
    'a foreign segment': [store => writeSegment(store, creations('/other'), 7), 7],
    'a wrong digest': [store => writeCopy(store, copyAt(5), LEDGER.treeAt(4)), 9],
  }
  for (const [label, [damage, last]] of Object.entries(cases)) {
    const store = new FolderStore(fresh())
    await backUp(store, LEDGER)
    await damage(store)
    await refused(`restore ${store.location} ${root}/never`, /--accept-damage/)
    const { zxid, database } = await restore(`--accept-damage ${store.location}`)
    deepEqual([zxid, database.tree.find('/app') >= 0], [hex(z(last)), true], label)
  }
  equal((await restore(`--accept-damage ${archive}`)).zxid, hex(z(9)))
  await refused(`restore --accept-damage --at 0x999999999 ${archive} ${root}/never`, /outside/)
})

test("a member's damaged files are restored only with --accept-damage", async () => {
  const other = new Ledger(['/a', '/b'].map(path => create(path)))
  for (const [label, tree, logged, last] of [
    ['a hole', LEDGER.treeAt(2), [3, 4, 6], 4],
    ['a wrong digest', other.treeAt(2), [3, 4, 5, 6], 6],
  ] as const) {
    const files = new FolderStore(fresh())
    const log = new SegmentLog(z(2))
    for (const n of logged) log.add(z(n), LEDGER.entry(n))
    await files.write(`version-2/${logName(z(3))}`, [log.bytes])
    await files.write(`version-2/${snapshotName(z(2), 'plain')}`, snapshotBytes(tree))
    await refused(`restore ${files.location} ${root}/never`, /--accept-damage/)
    const { zxid, database } = await restore(`--accept-damage ${files.location}`)
    deepEqual([zxid, database.tree.find('/app/a') >= 0], [hex(z(last)), true], label)
  }
})

test('a snapshot that changed while it was written needs --accept-damage', async () => {
  const database = LEDGER.treeAt(4)
  database.tree.setData(database.tree.find('/app'), new Uint8Array(300_000), 1)
  const chunks = snapshotBytes(database)
  const head = [chunks.next().value, chunks.next().value]
  database.tree.setData(database.tree.find('/app'), new Uint8Array(1), 2)
  const folder = fresh()
  await new FolderStore(folder).write('fuzzy', [...head, ...chunks])
  await refused(`restore ${folder}/fuzzy ${root}/never`, /while its tree changed.*--accept-damage/)
  ok((await restore(`--accept-damage ${folder}/fuzzy`)).database.tree.find('/app/a') >= 0)
})

test('backups fails for an archive that is too old, of another owner, or damaged', async t => {
  const store = await backUp(new FolderStore(fresh()), LEDGER)
  const backups = `backups ${store.location}`
  const days = Math.round((Date.now() - minute(9)) / 86_400_000)
  await run(`${backups} --verify --max-age ${days + 1}d`)
  await refused(`${backups} --max-age ${days - 1}d`, /TOO OLD/)
  await writeSegment(store, creations('/other'), 1)
  await run(backups)
  await refused(`${backups} --verify`, /DAMAGED .*digest/)
  t.after(() => delete process.env['ZK_ARCHIVE_OWNER'])
  process.env['ZK_ARCHIVE_OWNER'] = 'test/zk'
  await refused(backups, /belongs to prod\/zk, not to test\/zk/)
})

test('blame, get and export read the chosen past, below the chroot', async () => {
  // These commands open no connection.
  const app = commandsAt('zk.invalid:1/app')
  const cases = {
    '': [3, 4, 6, 7],
    '--exact': [3],
    [`--since ${hex(z(4))} --to ${hex(z(6))}`]: [4, 6],
    [`--since ${timeText(minute(4))} --before ${hex(z(6))}`]: [4],
  }
  for (const [options, expected] of Object.entries(cases)) {
    const out = await app.run(`blame --json --from ${archive} ${options} /`)
    deepEqual(
      out.match(/(?<="zxid":")\w+/g),
      expected.map(n => hex(z(n))),
      options,
    )
  }
  const at = (n: number) => `--from ${archive} --at ${hex(z(n))}`
  match(await app.run(`get ${at(6)} -s /`), /numChildren = 2/)
  await app.refused(`get ${at(7)} /a`, /does not exist: \/app\/a/)
  deepEqual(
    new Set((await app.run(`export ${at(5)} /`)).match(/(?<=")\/[\w/]*/g)),
    new Set(['/', '/a']),
  )
})

test('archive has the documented defaults, and passes each option on', () => {
  const read = (options: Record<string, string>) => {
    const { intervalMs, retentionMs, bufferBytes, takeOver, schedule } = archiverSettingsOf(
      new Map(Object.entries(options)),
    )
    return [
      intervalMs,
      retentionMs,
      bufferBytes,
      takeOver,
      schedule(Date.UTC(2030, 0)) - Date.UTC(2030, 0),
    ]
  }
  deepEqual(read({}), [5000, undefined, 64 << 20, undefined, 86_400_000])
  const options = { interval: '0.1s', retention: '2h', buffer: '3', schedule: '4 * * * *' }
  deepEqual(read({ ...options, 'take-over': TIMELINE }), [
    100,
    7_200_000,
    3 << 20,
    TIMELINE,
    240_000,
  ])
  for (const wrong of [
    { interval: '99ms' },
    { interval: '61m' },
    { retention: '0s' },
    { 'take-over': 'yes' },
  ])
    throws(() => read(wrong), /--[a-z-]+ is /)
})

const STATE = { database: LEDGER.treeAt(9), timeMs: minute(9), timeline: undefined }
const APP = { path: '/app', full: '/app', chroot: '/' }

test('undo leaves the choice to the user after a gap, a restore, or much later deletions', async () => {
  /** Steps such as `5 /app`: at minute 5, /app is deleted. The ensemble has the first `live` ones. */
  const choose = (text: string, live: number) => {
    const steps = text.split(', ').map(step => step.split(' '))
    const history: PastStateSource = {
      stateAt: () => fail(),
      end: async () => ({ zxid: z(steps.length), untilMs: 0 }),
      read: async reader => {
        reader.begin(z(0), 'first')
        for (const [i, [at, path]] of steps.entries()) {
          if (path === undefined) reader.begin(z(i + 1), 'second')
          else
            reader.take({
              ...LEDGER.txn(i + 1),
              timeMs: minute(Number(at)),
              body: { type: OpCode.delete, path },
            })
        }
      },
    }
    const zk = {
      lastZxid: z(99),
      sync: async () => {},
      exists: async (path: string) => (path === '/' ? { pzxid: z(live) } : undefined),
    } as unknown as ZkClient
    return lastDeletion(
      { zk, note: fail, skip: () => {}, progress: () => {} },
      history,
      APP,
      0,
      (...words) => words.join(' '),
    )
  }
  await rejects(choose('0 /app, gap, 1 /x', 3), /has a gap/)
  await rejects(choose('0 /app, 1 /app, gap', 1), /lacks since a restore/)
  await rejects(choose('0 /app, 10 /app/b', 2), /much later/)
  deepEqual((await choose('0 /app, gap', 1)).target, {
    kind: 'before',
    zxid: z(1),
    history: 'first',
  })
  const { hints, check } = await choose('0 /app/a, 1 /app/b, 2 /app, 3 /app/new', 4)
  match(hints.join(), /just before.*--before 0x100000001 \/app.*came later.*\/app\/new/s)
  check?.(STATE)
})

test('a history is foreign if it has another creation of a live znode, or none of the members', async () => {
  const text = 'server.1=a:1:2\nserver.2=b:1:2'
  const cases: [czxid: number, createdAt: number, members: string[], isForeign: boolean][] = [
    [3, 3, ['b:1', 'c:1'], false],
    [3, 3, ['c:1'], true],
    [3, 9, [], true],
    [10, -999, [], true],
    [10, 10, [], false],
  ]
  for (const [n, at, members, isForeign] of cases) {
    const zk = {
      getConfig: async () => ({ text }),
      exists: async (path: string) =>
        path === '/' ? { czxid: z(n), ctime: minute(at) } : undefined,
    } as unknown as ZkClient
    const warning = await foreignHistoryWarning(
      zk,
      { ...STATE, origin: { text: '', owner: undefined, members } },
      { path: '/a', full: '/app/a', chroot: '/app' },
    )
    equal(warning !== undefined, isForeign, `${n} ${at}`)
  }
})

test('a moment that is not uploaded yet is awaited only from an archiver that runs', async () => {
  const read = (untilMs: number) => {
    let uploaded = 0
    const history: PastStateSource = {
      read: () => fail(),
      end: async () => ({ zxid: z(++uploaded), untilMs }),
      stateAt: async () => {
        if (uploaded < 2) throw new ArchiveError('target', 'not yet')
        return STATE
      },
    }
    return loadPastState(
      history,
      { kind: 'zxid', zxid: z(2) },
      memoryGuardedScope(),
      3_600_000,
      fail,
    )
  }
  equal(await read(Date.now() - 1000), STATE)
  await rejects(read(0), /not yet/)
})

test('a large past comes in batches, until the container is short of memory', t => {
  const database = new Ledger(Array.from({ length: 250 }, (_, i) => create(`/${i}`))).treeAt(250)
  let freeMib = 300
  t.mock.method(ControlGroup.prototype, 'limits', () => [
    { bytes: 2 ** 34, freeBytes: () => freeMib << 20 },
  ])
  const read = () =>
    [...pastZnodeBatches({ ...STATE, database }, memoryGuardedScope(), '/', '/')].flat()
  equal(read().length, 251)
  freeMib = 200
  throws(read, /do not fit into memory/)
})

test('backups --verify stops before the memory runs out, and calls that no damage', async t => {
  const ledger = new Ledger(
    Array.from({ length: 9 }, (_, i) => create(`/${i}${'n'.repeat(400_000)}`)),
  )
  const { location } = await backUp(new FolderStore(fresh()), ledger)
  let freeMib = 300
  t.mock.method(ControlGroup.prototype, 'limits', () => [
    { bytes: 2 ** 34, freeBytes: () => freeMib << 20 },
  ])
  match(await run(`backups --verify ${location}`), /right digests/)
  freeMib = 200
  await refused(`backups --verify ${location}`, /^(?!.*DAMAGED).*do not fit into memory/s)
})

test('blame reads each audit log, and get and export take each form of a moment', async () => {
  const [empty, audit, file] = [join(root, 'empty'), join(root, 'audit'), join(root, 'export')]
  writeFileSync(empty, '')
  writeFileSync(audit, 'session=0x7\tuser=ada\tip=::1\n')
  const past = commandsAt('zk.invalid:1')
  match(
    await past.run(`blame --from ${archive} --audit ${empty},${audit} /x`),
    /0x7 ada@::1 +create/,
  )
  match(
    await past.run(`get --from ${archive} --before=${hex(z(7))} --json /app`),
    /"numChildren": 2/,
  )
  await past.run(`export --from ${archive} --to ${hex(z(6))} /app ${file}`)
  match(readFileSync(file, 'utf8'), /"\/b"/)
})

test('restore takes a single snapshot, but does not choose between two folders with logs', async () => {
  const { dataDir, snapshot } = await restore(archive)
  ok((await restore(join(dataDir, snapshot))).database.tree.find('/y') >= 0)
  for (const name of ['log.1', 'version-2/log.1']) writeFileSync(join(dataDir, name), '')
  await refused(`restore ${dataDir} ${fresh()}`, /Several folders/)
})

test('backups trusts the time of the upload more than a clock that was ahead', async () => {
  const { location } = await backUp(new FolderStore(fresh()), LEDGER)
  const uploaded = new Date(minute(9) - 9 * 86_400_000)
  for (const file of globSync(`${location}/**`)) utimesSync(file, uploaded, uploaded)
  const days = Math.round((Date.now() - minute(9)) / 86_400_000)
  await refused(`backups ${location} --max-age ${days + 1}d`, /TOO OLD/)
})

test('backups finds damage in an older chain, and --verify also in the second one', async () => {
  const store = await backUp(new FolderStore(fresh()), LEDGER)
  await writeSegment(store, creations('/other'), 7)
  await refused(`backups --verify ${store.location}`, /DAMAGED/)
  await writeSegment(store, LEDGER, 7)
  await store.remove(objectKeyOf(snapshotOfCopy(copyAt(1))))
  await refused(`backups ${store.location}`, /DAMAGED .*The newest state/s)
})
