import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseMembership } from '../../../lib/wire/config-string.ts'
import { makeZxid, zxid } from '../../../lib/wire/ids.ts'
import { utf8Bytes } from '../../../lib/wire/utf8.ts'
import { planPodStart } from '../../config/pod.ts'
import { parseZooCfg } from '../../config/zoo-cfg.ts'
import type { MemoryDisk } from '../../storage/memory-disk.ts'
import { DiskRecords } from '../../storage/metadata/disk-records.ts'
import { writeFirstSnapshot } from '../../storage/recovery/recovery.ts'
import { frozenClock, newDatabase, recoveryOptions } from '../../storage/testing/fixtures.ts'
import { at, DIR, member } from '../../storage/testing/members.ts'
import { writeConfigZnode } from '../consensus/config-in-force.ts'
import { votersCheck } from './lost-voters.ts'
import { openMemberDisk } from './member-disk.ts'
import { openStandaloneDisk } from './standalone-branch.ts'

const line = (id: number, role = 'participant') => `server.${id}=h${id}:2888:3888:${role}\n`
const ALONE = `standaloneEnabled=false\n${line(1)}`

const DYNAMIC = '/data/conf/zoo.cfg.dynamic.100000009'
const readFile = (path: string) => (path === DYNAMIC ? line(1) : '1')

async function start(disk: MemoryDisk, lines = '') {
  const text = `dataDir=/data\nclientPort=2181\ninitLimit=5\nsyncLimit=2\n${lines}`
  const input = { text, path: undefined, systemProperties: new Map(), readFile }
  const [config, options] = [parseZooCfg(input), recoveryOptions(disk)]
  const check = votersCheck(config, options)
  if (config.quorum === undefined) await openStandaloneDisk(options, () => 7n, check)
  else await openMemberDisk(options, { count: 10, bytes: 1000 }, check)
}

/** The disk of member 1, which has served with these voters. Release 0.8.0 didn't record them. */
async function served(voters: number[] | undefined, committed = at(9), from?: MemoryDisk) {
  const disk = from ?? (await member(9, [], [0]))
  disk.poke('/data/myid', utf8Bytes('1'))
  const records = await DiskRecords.load(disk, DIR, recoveryOptions(disk).log)
  if (voters !== undefined) records.serveWith(voters)
  records.remember(committed)
  await records.sync()
  return disk
}

for (const [name, lines] of [
  ['without server lines', ''],
  ['with only its own line', line(1)],
  ['as the only voter', ALONE],
  ['beside observers', `${ALONE}${line(2, 'observer')}`],
] as const) {
  test(`a voter of three does not start ${name}, until that is confirmed`, async () => {
    const disk = await served([1, 2, 3])
    for (const time of ['first', 'second']) {
      await assert.rejects(start(disk, lines), { kind: 'lostVoters', message: /1, 2, 3/ }, time)
    }
    await start(disk, `${line(1)}${line(2)}${line(3)}`)
    await start(disk, `${lines}allowSingleServer=true`)
  })

  test(`the only voter starts ${name}`, async () => {
    await start(await served([1]), lines)
  })
}

test('the observer of a single voter does not start standalone', async () => {
  await assert.rejects(start(await served([2])), { kind: 'lostVoters' })
})

test('the confirmation is needed once, and again after the server was in an ensemble', async () => {
  const disk = await served([1, 2, 3])
  await start(disk, 'allowSingleServer=true')
  await start(disk)
  await start(disk, ALONE)
  await assert.rejects(start(await served([1, 2, 3], at(9), disk)), { kind: 'lostVoters' })
})

test('a reconfig or a recovery to one voter needs no confirmation', async () => {
  // The member may have stopped before it recorded the new voters, or may have run 0.8.0.
  await start(await served([1, 2, 3]), `${ALONE}reconfigEnabled=true\nversion=100000009`)
})

test('a pod starts after the operator has scaled down to it', async () => {
  // Every release of the operator scales with reconfigs, and lists the members without a version.
  const pod = planPodStart(
    {
      podName: 'zk-0',
      firstId: 1,
      isVoter: true,
      isPinned: false,
      isEphemeral: false,
      domain: 'd',
      zooCfg: 'standaloneEnabled=false\nreconfigEnabled=true\n',
      members: line(1),
      firstStartUntil: undefined,
      firstStartOf: undefined,
      wipe: '',
      restored: '',
      inherited: '',
      createdAt: undefined,
      nowSeconds: 1000,
    },
    {
      myid: '1',
      zooCfg: `dynamicConfigFile=${DYNAMIC}\n`,
      dynamicCfg: line(1),
      hasData: true,
      isLogLost: false,
      wipedAt: undefined,
      restored: undefined,
      firstStartOf: undefined,
    },
  )
  assert.ok(pod.do === 'start')
  for (const voters of [undefined, [1, 2], [1]]) await start(await served(voters), pod.zooCfg)
})

test('a copy without myid can be inspected', async () => {
  const disk = await served([1, 2, 3])
  await disk.remove('/data/myid')
  await start(disk)
})

test('data of 0.8.0 is judged by its last commit and the configuration in its tree', async () => {
  await assert.rejects(start(await served(undefined)), { kind: 'lostVoters' })
  // Another server has continued it in a later epoch, and may have been standalone.
  await start(await served(undefined, makeZxid(0, 5)))
  const disk = await served(undefined)
  const database = newDatabase()
  writeConfigZnode(database, parseMembership(line(1), false), frozenClock)
  database.lastZxid = zxid(0n)
  await writeFirstSnapshot(recoveryOptions(disk), database)
  await start(disk)
})

test("Apache's data starts as before", async () => {
  const disk = await member(9, [], [0])
  disk.poke('/data/myid', utf8Bytes('1'))
  for (const name of ['acceptedEpoch', 'currentEpoch']) disk.poke(`${DIR}/${name}`, utf8Bytes('1'))
  await start(disk, ALONE)
  await start(disk)
})
