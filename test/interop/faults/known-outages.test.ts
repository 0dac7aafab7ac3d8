/** The outages in the README's table, on Apache and on zkcluster. test/apps has the one of Spark. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import {
  closeSync,
  constants,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  writeFileSync,
  writeSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, test } from 'node:test'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { withEnsemble } from '../ensemble/ensemble.ts'
import { syncWith } from '../ensemble/state.ts'
import { skipBecause } from '../harness/capabilities.ts'
import { Client, ok } from '../harness/client.ts'
import { type ServerKind, serverKinds, startServer } from '../harness/server.ts'
import { until } from '../harness/wait.ts'
import { checkDiskSupport, SmallDisk } from './small-disk.ts'

const STEP_MS = 40_000
const SNAP_COUNT = 100

async function withFolder(work: (folder: string) => Promise<void>): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'zkcluster-outage-'))
  await work(folder).finally(() => rmSync(folder, { recursive: true }))
}

/** The file `currentEpoch` lags behind the data, as after a crash during a synchronisation. */
function outdatedEpoch(kind: ServerKind): Promise<void> {
  return withEnsemble([{ kind }, { kind }], {}, async ensemble => {
    const follower = (await ensemble.inMode('follower'))[0]!
    const client = await follower.connect()
    ok(await client.create('/kept'))
    await client.close()
    await follower.server.kill()
    const file = join(follower.dataDir, 'version-2', 'currentEpoch')
    writeFileSync(file, String(Number(readFileSync(file, 'utf8')) - 1))
    await follower.server.launch()
    if (kind === 'apache') {
      await until('Apache exits', () => !follower.server.isRunning, STEP_MS)
      assert.ok(follower.logged(/The current epoch, \w+, is older than the last zxid/))
      return
    }
    await ensemble.awaitServing(ensemble.members)
    await syncWith(follower)
    const reader = await follower.connect()
    ok(await reader.exists('/kept'))
    await reader.close()
  })
}

/** Writes until a write fails, and returns that write's error code, or undefined without a reply. */
async function writeUntilFailure(client: Client): Promise<number | undefined> {
  for (let i = 0; i < 1000; i++) {
    const sent = client.create(`/filler-${i}`, { data: new Uint8Array(100_000) })
    const answer = await sent.catch(() => undefined)
    if (answer?.err !== 0) return answer?.err
  }
  throw new Error('the disk has not filled up')
}

function fullVolume(kind: ServerKind): Promise<void> {
  return withFolder(async folder => {
    const dataDir = join(folder, 'data')
    mkdirSync(dataDir)
    const disk = await SmallDisk.mount(dataDir)
    const server = await startServer(kind, { dataDir, cfg: { forceSync: 'yes' } })
    try {
      const client = await Client.connect(server.port, { timeOut: STEP_MS })
      ok(await client.create('/kept'))
      disk.fillUpTo(40 << 20)
      const err = await writeUntilFailure(client)
      if (kind === 'apache') {
        await until('Apache exits', () => !server.isRunning, STEP_MS)
        assert.match(server.log, /No space left on device/)
        return
      }
      assert.equal(err, ErrorCode.notReadOnly)
      ok(await client.getData('/kept'))
      disk.freeSpace()
      await until('writes work', async () => (await client.create('/after')).err === 0, STEP_MS)
      await client.close()
      await server.kill()
      await server.start()
      const reader = await Client.connect(server.port)
      for (const path of ['/kept', '/after']) ok(await reader.exists(path))
      await reader.close()
    } finally {
      await server.stop()
      await disk.unmount()
    }
  })
}

function fillPipe(pipe: number): void {
  try {
    for (;;) writeSync(pipe, '\n')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') throw error
  }
}

/** The server writes its log to a pipe whose reader has stalled, as a log driver can. */
function unreadLog(kind: ServerKind): Promise<void> {
  return withFolder(async folder => {
    const path = join(folder, 'pipe')
    execFileSync('mkfifo', [path])
    const pipe = openSync(path, constants.O_RDWR | constants.O_NONBLOCK)
    const prefix = ['sh', '-c', 'exec "$@" > "$0" 2>&1', path]
    const server = await startServer(kind, { prefix, cfg: { snapCount: SNAP_COUNT } })
    const client = await Client.connect(server.port, { timeOut: STEP_MS })
    try {
      fillPipe(pipe)
      // Both servers log each snapshot.
      const write = async (): Promise<void> => {
        for (let i = 0; i < 5 * SNAP_COUNT; i++) {
          ok(await client.setData('/', `${i}`))
        }
      }
      await (kind === 'apache' ? assert.rejects(write(), /reply to \d+: not within/) : write())
      assert.ok(server.isRunning)
    } finally {
      client.destroy()
      await server.stop()
      closeSync(pipe)
    }
  })
}

const reason = checkDiskSupport()

for (const kind of serverKinds()) {
  const says = (apache: string, ours: string): string => (kind === 'apache' ? apache : ours)
  void describe(kind, { concurrency: 3 }, () => {
    void test(`with an outdated epoch file, a server ${says('exits', 'rejoins')}`, () =>
      outdatedEpoch(kind))
    void test(
      `on a full volume, a server ${says('exits', 'serves reads, and recovers')}`,
      reason === undefined ? {} : { skip: skipBecause(reason) },
      () => fullVolume(kind),
    )
    void test(`if its log isn't read, a server ${says('hangs', 'keeps serving')}`, () =>
      unreadLog(kind))
  })
}
