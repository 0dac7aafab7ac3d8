/** The backup that the manual recommends before a Compose file gets a new image. */
import assert from 'node:assert/strict'
import { resolve } from 'node:path'
import { test } from 'node:test'
import { commandBlocks } from '../../tools/test-helpers/manual.ts'
import { OFFICIAL, Project } from './project.ts'

void test('a copy of both volumes restores the last write, also when it is repeated', async t => {
  const [, copy = ''] = commandBlocks('migrate/image.md', '2. Check your setup')
  const project = new Project(t).define({ zoo1: { image: OFFICIAL } })
  await project.up()
  for (const path of ['/first', '/second']) {
    await project.zk('zoo1', `create ${path}`)
    await project.shell(copy)
  }
  await project.down()
  const zk = [process.execPath, resolve('cli/io/zk.ts')]
  await project.shell('"$@" restore backup rehearsal --logs backup-logs', ...zk)
  await project.compose('create')
  await project.compose('cp', 'rehearsal/.', 'zoo1:/data')
  await project.up()
  const children = (await project.zk('zoo1', 'ls /')).match(/\w+/g)
  assert.deepEqual(children, ['first', 'second', 'zookeeper'])
})
