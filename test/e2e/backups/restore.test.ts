/**
 * A snapshot of a voter's volume is a backup: a new ensemble can start from it.
 *
 * Add-ons: csi.
 */
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { poll } from '../../interop/harness/wait.ts'
import { awaitSettled, type Cluster, kubectl, read } from '../harness/kube.ts'
import { valuesOf } from '../harness/members.ts'
import {
  assertUnnoticed,
  createEnsemble,
  installOperator,
  READY_MS,
  startLoad,
  stopLoad,
  takeSnapshot,
  underLoad,
} from '../harness/scenario-setup.ts'

const OLD = 'old'
const NEW = 'new'
const LOGGED = 'logged'
const AGAIN = 'again'
const SNAPSHOT = 'nightly'
const CLASS: string = process.env['E2E_EXPANDABLE_CLASS'] ?? 'expandable'
const CHANGE_MS = 240_000
const VOLUME = { size: '1Gi', storageClassName: CLASS }

interface Claim {
  readonly metadata: { readonly uid: string }
  readonly spec: { readonly dataSource?: { readonly name: string } }
}

async function leaderOf(cluster: string): Promise<string> {
  return (await read<{ readonly status: { readonly leader: string } }>('zk', cluster)).status.leader
}

async function epochOf(cluster: string): Promise<bigint> {
  const zxid = await kubectl('get', 'zk', cluster, '-o', 'jsonpath={.status.configVersion}')
  return BigInt(zxid) >> 32n
}

void describe('a snapshot of a volume', () => {
  /** Number of writes that were acknowledged before the snapshot. */
  let acknowledged = 0
  /** Number of writes at the end. */
  let written = 0

  before(async () => {
    await installOperator()
    await createEnsemble({ voters: 3, storage: { data: VOLUME, whenDeleted: 'Delete' } }, OLD)
    await awaitSettled(OLD, 3, READY_MS)
  })

  after(async () => {
    await kubectl('delete', 'zk', '--all', '--timeout=120s')
    await kubectl('delete', 'volumesnapshot', '--all', '--timeout=60s')
  })

  void test('is taken and used as in the example', async () => {
    const example = 'manifests/examples/backup-and-restore.yaml'
    await kubectl('apply', '--dry-run=server', '-f', example)
  })

  void test('is taken while clients write', async () => {
    await startLoad('writers', { cluster: OLD })
    acknowledged = await valuesOf('writers', OLD)
    await takeSnapshot(SNAPSHOT, `data-${await leaderOf(OLD)}`)
    const report = await stopLoad('writers')
    assertUnnoticed(report)
    written = await valuesOf('writers', OLD)
    assert.ok(written > acknowledged)
  })

  void test('is the initial data of a new ensemble', async () => {
    const storage = { data: { ...VOLUME, restoreFrom: SNAPSHOT }, whenDeleted: 'Delete' }
    await createEnsemble({ voters: 3, storage }, NEW)
    await awaitSettled(NEW, 3, CHANGE_MS)
    const restored = await valuesOf('writers', NEW)
    const text = `${restored} writes; ${acknowledged} before the snapshot, ${written} in the end`
    process.stdout.write(`# restored: ${text}\n`)
    assert.ok(restored >= acknowledged && restored <= written, text)
    await awaitSettled(OLD, 3, READY_MS)
    assert.equal(await valuesOf('writers', OLD), written, 'the old ensemble is unchanged')
    // The new ensemble starts at a much higher epoch. So it accepts clients that have seen later
    // transactions of the old one.
    const { status } = await read<{ status: { members: readonly { zxid: string }[] } }>('zk', NEW)
    for (const { zxid } of status.members) assert.ok(BigInt(zxid) >> 32n > 10_000n, zxid)
  })

  void test('gives an ordinary ensemble', async () => {
    const report = await underLoad(
      'life',
      async () => {
        await kubectl('delete', 'pod', await leaderOf(NEW))
        await awaitSettled(NEW, 3, CHANGE_MS)
        const more = JSON.stringify({ spec: { voters: 4, allowEvenVoters: true } })
        await kubectl('patch', 'zk', NEW, '--type=merge', '-p', more)
        await awaitSettled(NEW, 4, CHANGE_MS)
      },
      { cluster: NEW },
    )
    assertUnnoticed(report)
  })

  void test('is used only once: a lost disk is replaced by an empty one', async () => {
    const first = `data-${NEW}-0`
    const old = await read<Claim>('pvc', first)
    assert.equal(old.spec.dataSource?.name, SNAPSHOT)
    await kubectl('delete', 'pvc', first, '--wait=false')
    await kubectl('delete', 'pod', `${NEW}-0`, '--wait=false')
    await poll(
      'the voter has lost its disk',
      async () => {
        const { status } = await read<Cluster>('zk', NEW)
        return status?.voters === 3 ? true : undefined
      },
      CHANGE_MS,
      500,
    )
    await awaitSettled(NEW, 4, CHANGE_MS)
    const claim = await read<Claim>('pvc', first)
    assert.notEqual(claim.metadata.uid, old.metadata.uid)
    assert.equal(claim.spec.dataSource, undefined)
    assert.ok((await valuesOf('life', NEW)) > 0)
  })

  void test('resets an ensemble, which accepts clients that have seen later writes', async () => {
    await startLoad('back', { cluster: OLD })
    await takeSnapshot('earlier', `data-${await leaderOf(OLD)}`)
    await kubectl('delete', 'pod', await leaderOf(OLD))
    await awaitSettled(OLD, 3, CHANGE_MS)
    await kubectl('delete', 'zk', OLD, '--timeout=120s')
    await kubectl('delete', 'pvc', '-l', `zkcluster.dev/cluster=${OLD}`, '--timeout=120s')
    const storage = { data: { ...VOLUME, restoreFrom: 'earlier' }, whenDeleted: 'Delete' }
    await createEnsemble({ voters: 3, storage }, OLD)
    await awaitSettled(OLD, 3, CHANGE_MS)
    const { errors, expiredSessions } = await stopLoad('back')
    assert.ok(expiredSessions >= 4, 'the sessions in the snapshot are closed')
    assert.ok((await epochOf(OLD)) > (await epochOf(NEW)), 'each restore is above the earlier ones')
    assert.equal(errors.length, 4, 'each client notices that its last writes are lost')
    for (const error of errors) assert.match(error, /holds \d+: neither/)
  })

  void test('must include the log volume, if there is one', async () => {
    const storage = (data: object, log: object): object => ({
      data: { ...VOLUME, ...data },
      log: { ...VOLUME, ...log },
      whenDeleted: 'Delete',
    })
    await createEnsemble({ voters: 1, storage: storage({}, {}) }, LOGGED)
    await awaitSettled(LOGGED, 1, READY_MS)
    assertUnnoticed(await underLoad('logged', async () => {}, { cluster: LOGGED }))
    const acknowledged = await valuesOf('logged', LOGGED)
    await takeSnapshot('data-volume', `data-${LOGGED}-0`)
    await takeSnapshot('log-volume', `log-${LOGGED}-0`)
    const snapshots = [{ restoreFrom: 'data-volume' }, { restoreFrom: 'log-volume' }] as const
    await createEnsemble({ voters: 1, storage: storage(...snapshots) }, AGAIN)
    await awaitSettled(AGAIN, 1, READY_MS)
    assert.equal(await valuesOf('logged', AGAIN), acknowledged)
  })
})
