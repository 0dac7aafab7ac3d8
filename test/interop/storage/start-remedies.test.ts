/** A standalone server refuses to start, and an administrator does what its log advises. */
import assert from 'node:assert/strict'
import { mkdirSync, readFileSync, renameSync, truncateSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { test } from 'node:test'
import type { Server } from '../harness/server.ts'
import { until } from '../harness/wait.ts'
import { files } from './disk.ts'
import { Acknowledged, withServer } from './remedies.ts'

async function adviceOfFailedStart(server: Server): Promise<string> {
  await server.launch()
  await until('the start fails', () => !server.isRunning, 30_000)
  const line = server.log.split('\n').findLast(each => each.includes('cannot be loaded'))
  return (JSON.parse(line ?? '{}') as { advice?: string }).advice ?? server.logTail(3)
}

function moveTo(folder: string, paths: readonly string[]): void {
  mkdirSync(folder, { recursive: true })
  for (const path of paths) renameSync(path, join(folder, basename(path)))
}

void test('a damaged log is truncated, which loses only the writes from the damage on', async () => {
  await withServer({}, async server => {
    const written = new Acknowledged()
    for (let i = 0; i < 3; i++) await written.write(server)
    await server.terminate()
    const path = (await files(server.dataDir, 'log')).at(-1)!
    const log = readFileSync(path)
    log[log.indexOf(`value of ${written.paths.splice(1)[0]}`)]! ^= 1
    writeFileSync(path, log)
    const advice = await adviceOfFailedStart(server)
    const [, size, file] = /truncate -s (\d+) (\S+)$/.exec(advice) ?? assert.fail(advice)
    truncateSync(file!, Number(size))
    assert.match(await adviceOfFailedStart(server), /create an empty file named recover/)
    writeFileSync(join(server.dataDir, 'recover'), '')
    await server.start()
    await written.assertCured(server)
  })
})

for (const remedy of [
  'put the missing log files back',
  'moving this log and all later ones away',
]) {
  void test(`a gap in the log is cured by the advice "${remedy}"`, async () => {
    await withServer({ jvm: { 'zookeeper.txnLogSizeLimitInKb': 1 } }, async server => {
      const written = new Acknowledged()
      while ((await files(server.dataDir, 'log')).length < 3) await written.write(server)
      await server.terminate()
      const [first = '', second = '', ...later] = await files(server.dataDir, 'log')
      const away = join(server.folder, 'away')
      moveTo(away, [second])
      assert.ok((await adviceOfFailedStart(server)).includes(remedy))
      if (remedy.startsWith('put')) renameSync(join(away, basename(second)), second)
      else {
        moveTo(away, later)
        writeFileSync(join(server.dataDir, 'recover'), '')
        const kept = readFileSync(first)
        written.paths.splice(written.paths.findIndex(path => !kept.includes(`value of ${path};`)))
      }
      await server.start()
      await written.assertCured(server)
    })
  })
}
