/** The compose.yaml of the repository, unchanged. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { eventually, Project } from './project.ts'

void test('compose.yaml gives three members that keep their data, with a dashboard', async t => {
  const project = new Project(t, { name: 'zkcluster-test', file: 'compose.yaml' })
  await project.up()
  await project.zk('zoo1', 'create /greeting hello')
  assert.deepEqual(
    (await project.zk('zoo1', 'status')).match(/(?<=^\d.*)\b(leader|follower)\b/gm)?.sort(),
    ['follower', 'follower', 'leader'],
  )
  assert.match(await project.exec('zoo1', 'cat', '/conf/zoo.cfg'), /^autopurge.purgeInterval=1$/m)
  await project.down()
  await project.up()
  assert.equal(await project.zk('zoo3', 'get /greeting'), 'hello')

  const links = new Set<string>()
  const live = new WebSocket('ws://localhost:8081/live')
  live.addEventListener('message', ({ data }) => {
    for (const link of String(data).match(/(?<="admin":")[^"]+/g) ?? []) links.add(link)
  })
  await eventually('the dashboard links to every member', async () => links.size >= 3)
  live.close()
  assert.deepEqual(
    [...links].sort(),
    [1, 2, 3].map(id => `http://localhost:808${id}`),
  )
  for (const link of links) {
    const page = await fetch(`${link}/dashboard/`)
    assert.match(await page.text(), /<script/)
    // The page moves to another member when its own goes down, which the policy must allow.
    assert.match(page.headers.get('content-security-policy') ?? '', /localhost/)
  }
})
