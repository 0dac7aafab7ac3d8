/** The commands of `zk` for subtrees, which rely on details of how servers answer. */
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after } from 'node:test'
import { typed } from '../../../cli/io/testing/run.ts'
import { writeZnodes } from '../../../cli/transfer/transfer.ts'
import { connect } from '../../../client/io/index.ts'
import type { ExportedZnode } from '../../../client/subtree/export-file.ts'
import { readZnodes } from '../../../client/subtree/read.ts'
import { suite } from '../harness/suite.ts'

const FOLDER = mkdtempSync(join(tmpdir(), 'zkcluster-subtrees-'))
after(() => rmSync(FOLDER, { recursive: true }))

const ANN = 'addauth digest ann:secret'

suite('zk with subtrees', { jvm: { 'zookeeper.enforceQuota': 'true' } }, item => {
  item('copies continue sequence counters, and have the quotas', async ({ server }) => {
    const at = server.connectString
    const file = join(FOLDER, `${server.port}.json`)
    const items = Array.from({ length: 10 }, (_, i) => `/q/item-000000000${i}`)
    const made = await typed(at, [
      'create /q',
      ...items.map(() => 'create -s /q/item-'),
      ...[...items.slice(0, 7), items[9]].map(path => `delete ${path}`),
      'setquota -N 50 /q',
      `export /q ${file}`,
    ])
    assert.doesNotMatch(made.err, /Warning/)
    const copies = ['cp /q /q1', `import ${file} /q2`, 'mv /q /q3']
    const next = ['/q1', '/q2', '/q3'].flatMap(top => [`create -s ${top}/n`, `listquota ${top}`])
    const { out, err, exitCode } = await typed(at, [...copies, ...next, 'ls /zookeeper/quota'])
    assert.equal(err.match(/^Created \/q\d\/n0000000010$/gm)?.length, 3, err)
    assert.equal(out.match(/countHardLimit=50\n.*count=4,/g)?.length, 3, out)
    assert.match(out, /\[q1, q2, q3\]/)
    assert.equal(exitCode, 0)
    const nested = await typed(at, ['cp --counters 3 --restart-counters /q1 /q2/in'])
    assert.match(nested.err, /counter of \/q2\/in is left out.*\nThe quota of \/q2\/in is left out/)
  })

  item('rm deletes nothing if a branch is protected', async ({ server }) => {
    const at = server.connectString
    const tree = ['create -p /rm/a/b', 'create -p /rm/z/y', 'create /rm/secret x auth::r']
    await typed(at, [ANN, ...tree, 'setAcl /rm/a auth::cdrwa,world:anyone:r'])
    const { out, err } = await typed(at, ['rm /rm', 'getAllChildrenNumber /rm'])
    assert.match(err, /^Insufficient permission : \/rm\/a\/b; nothing was deleted/)
    assert.equal(out, '5\n')
    const leaf = await typed(at, [ANN, 'rm /rm/a', `connect ${at}`, 'rm /rm'])
    assert.equal(leaf.out, '2 deleted\n4 deleted\n', leaf.err)
  })

  item('every walk skips what it may not read, and exits with 3', async ({ server }) => {
    const at = server.connectString
    await typed(at, [ANN, 'create -p /w/a/b', 'create /w/z x', 'setAcl /w/a auth::cdrwa'])
    const walks = ['tree /w', 'ls -R /w', 'find --data x /w', 'export /w', 'cp /w /w2']
    for (const line of [...walks, 'setAcl -R /w world:anyone:cdrwa']) {
      const { out, err, exitCode } = await typed(at, [line])
      assert.match(err, /^Insufficient permission : \/w\/a is skipped.*\n$/, line)
      assert.match(out, /z|^2 created|^$/)
      assert.equal(exitCode, 3)
    }
    const { err } = await typed(at, ['mv /w /w3', 'stat /w3'])
    assert.match(err, /nothing was moved[^]*Node does not exist: \/w3/)
  })

  item('ACLs are set last, also by the run after an interruption', async ({ server }) => {
    const at = server.connectString
    await typed(at, ['create -p /ro/a/b', 'setAcl -R /ro world:anyone:r'])
    const zk = await connect(at, { auth: [{ scheme: 'digest', auth: ANN.split(' ')[2]! }] })
    const progress = (what: string, done: number): void => {
      if (what === 'writing' && done > 0) throw new Error('interrupted')
    }
    const job = { zk, progress, note: assert.fail, skip: (path: string) => assert.fail(path) }
    const znodes: ExportedZnode[] = []
    for await (const batch of readZnodes(job, '/ro', assert.fail)) znodes.push(...batch)
    const source = () => znodes.map(znode => [{ ...znode, path: `/half${znode.path}` }])
    const writing = writeZnodes({ ...job, checkSize: async () => {} }, source, {
      overwrites: false,
      isDry: false,
      stepsMax: 0,
    })
    await assert.rejects(writing, /3 of 3 znodes are written, up to 2 with a temporary ACL/)
    await zk.close()
    assert.match((await typed(at, ['cp /ro /ro2'])).err, /you aren't logged in/)
    for (const top of ['/ro2', '/half/ro']) {
      const { out, err } = await typed(at, [
        ANN,
        `cp /ro ${top}`,
        `getAcl ${top}`,
        `getAcl ${top}/a`,
      ])
      assert.match(out, /as they are\n('world,'anyone\n: r\n){2}$/, err)
    }
  })

  item('a copy refuses what the user hardly means', async ({ server }) => {
    const at = server.connectString
    await typed(at, ['create -p /app/a 1', 'create /live'])
    const refusals = [
      [`cp /app ${at}`, /children of \/app would be copied into \//],
      ['cp /app /', /children of \/app would be copied into \//],
      ['cp /app backup', /backup is neither a full path nor host:port/],
      ['cp /app backup/app', /neither a full path nor host:port/],
      ['cp --overwrite /app /live', /\/live\/a is there as an ephemeral znode/],
      ['mv /app /app/in', /contains the other/],
      ['mv /app /live', /\/live exists/],
      ['mv /live /dead', /\/live\/a is ephemeral/],
      [`mv /app ${at}/app`, /within one ensemble/],
    ] as const
    const zk = await connect(at)
    await zk.create('/live/a', 'mine', { mode: 'ephemeral' })
    for (const [line, reason] of refusals) {
      const { err, exitCode } = await typed(at, [line])
      assert.match(err, reason)
      assert.equal(exitCode, 1)
    }
    assert.deepEqual(
      [(await zk.getData('/live/a')).text, await zk.exists('/a')],
      ['mine', undefined],
    )
    await zk.close()
  })
})

suite('zk with large znodes', { jvm: { 'jute.maxbuffer': 2_000_000 } }, item => {
  item(
    "a write can use the server's limit to the last byte, without a flag",
    async ({ server }) => {
      const file = join(FOLDER, `${server.port}.bin`)
      const set = async (bytes: number) => {
        writeFileSync(file, Buffer.alloc(bytes))
        return await typed(server.connectString, [`set /large --file ${file}`])
      }
      await typed(server.connectString, ['create /large'])
      const maxBytes = 2_000_000 - 20 - '/large'.length
      assert.deepEqual(await set(maxBytes), { out: '', err: '', exitCode: 0 })
      assert.match(
        (await set(maxBytes + 1)).err,
        /2,000,001 bytes, which is more than jute.maxbuffer/,
      )
    },
  )
})
