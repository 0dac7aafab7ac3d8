/** Each flag of `zk undo` permits one kind of change, and no other. */
import { deepEqual, doesNotMatch, equal, match } from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { test } from 'node:test'
import { Stage } from '../../../archive/io/testing/archiver-setup.ts'
import { digestAcl, OPEN } from '../../../client/io/index.ts'
import { hex } from '../../../lib/wire/ids.ts'
import { commandsAt, DECLINES, meanwhile, typed } from '../testing/run.ts'

const CASES: readonly [flags: string, data: string, children: readonly string[]][] = [
  ['', 'new', ['deleted', 'newer']],
  ['--yes', 'new', ['deleted', 'newer']],
  ['--overwrite --yes', 'old', ['deleted', 'newer']],
  ['--prune --yes', 'new', ['deleted']],
  ['--overwrite --prune --yes', 'old', ['deleted']],
  ['--overwrite --prune --yes --dry-run', 'new', ['newer']],
]

test('undo changes only what its flags permit, and only in its subtree', async () => {
  await using stage = new Stage()
  const served = await stage.serve()
  const { client, ensemble } = served
  const running = stage.archive(served, { intervalMs: 200, checkMs: 60_000 })
  await running.reaches(0n)
  // Each path is a prefix of the next one.
  const tops = CASES.map((_, i) => `/a${'a'.repeat(i)}`)
  for (const top of tops) {
    await client.create(top, 'old')
    await client.create(`${top}/deleted`, '')
  }
  const { mzxid } = await client.setData('/', '')
  for (const top of tops) {
    await client.setData(top, 'new')
    await client.delete(`${top}/deleted`)
    await client.create(`${top}/newer`, '')
  }
  await running.reaches(mzxid)
  await running.stop()

  const source = `--to ${hex(mzxid)} --from ${stage.folder}`
  const lines = CASES.map(([flags], i) => `undo ${tops[i]} ${source} ${flags}`)
  const { exitCode, err } = await typed(ensemble.connectString, lines)
  equal(exitCode, 0, err)
  for (const [i, [flags, data, children]] of CASES.entries()) {
    equal((await client.getData(tops[i]!)).text, data, flags)
    deepEqual((await client.getChildren(tops[i]!)).children.toSorted(), children, flags)
  }
})

test('undo keeps what other clients own or have written, and asks when in doubt', async t => {
  await using stage = new Stage()
  const served = await stage.serve()
  const { client: zk, ensemble } = served
  const running = stage.archive(served, { intervalMs: 200, checkMs: 60_000 })
  await running.reaches(0n)
  const { run, refused } = commandsAt(ensemble.connectString)
  const create = (path: string, data = 'old') => zk.create(path, data, { parents: true })
  const offer = async (queue: string, data = 'old') =>
    (await zk.create(`${queue}/`, data, { sequential: true, parents: true })).path
  const textOf = async (path: string) => (await zk.getData(path)).text
  for (const path of ['/gone/a/b', '/prune', '/race/a', '/again/a', '/root/a/b']) await create(path)
  for (const name of ['data', 'acl', 'both']) await create(`/changed/${name}`)
  await zk.create('/gone/live', '', { mode: 'ephemeral' })
  for (const queue of ['/q1', '/q2']) {
    for (let taken = 0; taken < 2; taken++) await zk.delete(await offer(queue))
    await offer(queue)
  }
  const entry = await offer('/reused')
  const { stat } = await create(`${entry}/child`)
  for (const path of ['/gone', '/race/a', '/q1', '/q2', '/reused', '/again', '/root/a'])
    await zk.delete(path, { recursive: true })
  await zk.delete((await create('/again/a')).path)
  await running.reaches(zk.lastZxid)
  const undo = `undo --from ${stage.folder}`
  const back = `${undo} --at ${hex(stat.czxid)}`

  await t.test('without a moment, it goes back to before the first delete', async () => {
    await refused(`${undo} /gone`, /Nothing was changed/, DECLINES)
    equal(await zk.exists('/gone'), undefined)
    doesNotMatch(await run(`${undo} --yes /gone`, DECLINES), /ANOTHER/)
    deepEqual([await textOf('/gone/a/b'), await zk.exists('/gone/live')], ['old', undefined])
    await refused(`${back} /gone/live`, /was an ephemeral/)
    await refused(`${undo} /prune`, /shows no deletion/)
    await refused(`${undo} /again`, /again since then/)
  })
  await running.stop()
  await t.test('a history that is behind may lack the last deletion', async () => {
    await zk.delete('/gone', { recursive: true })
    await refused(`${undo} --wait 0s /gone`, /may lack the last deletion/)
  })
  await t.test('a suggested command has the same source, and ephemerals are named', async () => {
    const [timeline] = readdirSync(`${stage.folder}/timelines`)
    const source = `--logs 'a b' --timeline ${timeline}`
    const plan = await run(`${back} ${source} --dry-run /gone/a/b`)
    equal(/For all of them: (.*)/.exec(plan)?.[1], `${undo} ${source} /gone`)
    deepEqual(
      (JSON.parse(await run(`${back} --json --dry-run /gone`)) as { ephemerals: string[] })
        .ephemerals,
      ['/gone/live'],
    )
  })
  await t.test('a chroot applies to the past too, and missing parents return', async () => {
    await commandsAt(`${ensemble.connectString}/root`).run(`${back} /a/b`)
    equal(await textOf('/root/a/b'), 'old')
  })
  await t.test('the plan includes changes of data, of the ACL, and of both', async () => {
    const acl = [...OPEN, digestAcl('ada', 'secret')]
    for (const name of ['data', 'both']) await zk.setData(`/changed/${name}`, 'new')
    for (const name of ['acl', 'both']) await zk.setAcl(`/changed/${name}`, acl)
    match(await run(`${back} /changed`), /3 later changes kept/)
    await refused(`${back} --overwrite /changed/acl`, /Nothing was changed/, DECLINES)
    await refused(`${back} --overwrite /changed`, /no terminal.*--yes/s)
    match(await run(`${back} --overwrite --yes /changed`), /3 changed/)
    deepEqual((await zk.getAcl('/changed/acl')).acl, OPEN)
  })
  await t.test('--prune spares live sessions, and writes after the plan', async () => {
    await create('/prune/new')
    await zk.create('/prune/used/live', '', { mode: 'ephemeral', parents: true })
    await refused(`${back} --prune /prune`, /Nothing was changed/, DECLINES)
    await refused(
      `${back} --prune /prune`,
      /Another client/,
      meanwhile(() => zk.setData('/prune/new', '')),
    )
    await refused(`${back} --prune /prune`, /no terminal.*--yes/s)
    await run(`${back} --prune --yes /prune`)
    deepEqual((await zk.getChildren('/prune')).children, ['used'])
  })
  await t.test('a new znode with an old name gets neither the data nor the children', async () => {
    match(
      await run(
        `${back} /race`,
        meanwhile(() => create('/race/a', 'new')),
      ),
      /0 created.*1 left out/,
    )
    await offer('/reused', 'new')
    await run(`${back} /reused`)
    deepEqual(
      [await textOf('/race/a'), await textOf(entry), await zk.exists(`${entry}/child`)],
      ['new', 'new', undefined],
    )
  })
  await t.test('a queue keeps its order, unless the user gives that up', async () => {
    await refused(`${back} --yes --counters 1 /q1`, /Nothing was changed.*break the order/)
    await run(`${back} --counters 2 /q1`)
    await run(`${back} --counters 1 --restart-counters /q2`)
    deepEqual([await offer('/q1'), await offer('/q2')], ['/q1/0000000003', '/q2/0000000001'])
  })
  await t.test('the history of another ensemble causes a warning, and stops a script', async () => {
    const other = commandsAt((await stage.serve()).ensemble.connectString)
    match(await other.run(`${back} --dry-run /gone`), /ANOTHER ensemble/)
    await other.refused(`${back} /gone`, /ANOTHER ensemble.*no terminal/s)
    match(await other.run(`${back} --yes /gone`), /[1-9] created/)
  })
})
