/** Quotas. */
import assert from 'node:assert/strict'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { type Client, fails, ok, op } from '../harness/client.ts'
import { fourLetter } from '../harness/four-letter.ts'
import { suite } from '../harness/suite.ts'

suite('enforced quotas', { cfg: { enforceQuota: true } }, item => {
  item('189: countHardLimit includes the node itself', async ({ connect, root }) => {
    const client = await connect()
    ok(await client.create(root))
    await setQuota(client, root, hard(-1, 3))
    ok(await client.create(`${root}/a`))
    ok(await client.create(`${root}/b`))
    fails(await client.create(`${root}/c`), ErrorCode.quotaExceeded)
    fails(await client.ask('create2', { path: `${root}/a/c` }), ErrorCode.quotaExceeded)
    ok(await client.setData(root, 'large enough'))
    ok(await client.delete(`${root}/a`))
    ok(await client.create(`${root}/c`))
  })

  item('190: byteHardLimit', async ({ connect, root }) => {
    const client = await connect()
    ok(await client.create(root))
    await setQuota(client, root, hard(10, -1))
    ok(await client.create(`${root}/a`, { data: '12345' }))
    ok(await client.setData(`${root}/a`, '1234567890'))
    fails(await client.setData(`${root}/a`, '12345678901'), ErrorCode.quotaExceeded)
    fails(await client.create(`${root}/b`, { data: '1' }), ErrorCode.quotaExceeded)
    ok(await client.create(`${root}/b`))
    ok(await client.setData(`${root}/a`, '123'))
    ok(await client.setData(`${root}/b`, '1234567'))
  })

  item('191: soft limits never cause a refusal', async ({ connect, root }) => {
    const client = await connect()
    ok(await client.create(root))
    await setQuota(client, root, 'count=1,bytes=1')
    ok(await client.create(`${root}/a`, { data: '12345' }))
    ok(await client.setData(`${root}/a`, '1234567890'))
  })

  item('194: only the nearest quota applies', async ({ connect, root }) => {
    const client = await connect()
    for (const path of [root, `${root}/in`]) ok(await client.create(path))
    await setQuota(client, root, hard(-1, 3))
    await setQuota(client, `${root}/in`, hard(-1, 10))
    for (let i = 0; i < 5; i++) ok(await client.create(`${root}/in/${i}`))
    assert.equal(await stats(client, `${root}/in`), 'count=6,bytes=0')
    assert.equal(await stats(client, root), 'count=2,bytes=0')
  })

  item('113: a multi can exceed a hard limit only in Apache', async ({ connect, root, kind }) => {
    const client = await connect()
    ok(await client.create(root))
    await setQuota(client, root, hard(-1, 2))
    ok(await client.multi(['a', 'b', 'c'].map(name => op.create(`${root}/${name}`))))
    assert.equal(await stats(client, root), `count=${kind === 'apache' ? 4 : 1},bytes=0`)
  })

  item('195: limits and usage are stored as text', async ({ connect, root }) => {
    const client = await connect()
    ok(await client.create(root, { data: '12345' }))
    ok(await client.create(`${root}/a`, { data: '678' }))
    await setQuota(client, root, 'count=-1,bytes=-1=;byteHardLimit=10;countHardLimit=3')
    assert.equal(await stats(client, root), 'count=2,bytes=8')
    fails(await client.setData(root, '12345678'), ErrorCode.quotaExceeded)
    ok(await client.create(`${root}/b`))
    fails(await client.create(`${root}/c`), ErrorCode.quotaExceeded)
  })

  item('193: zookeeper_stats follows the tree, without events', async ({ connect, root }) => {
    const client = await connect()
    ok(await client.create(root))
    await setQuota(client, root, 'count=100,bytes=1000')
    const before = ok(await client.exists(`/zookeeper/quota${root}/zookeeper_stats`, true))
    ok(await client.create(`${root}/a`, { data: '12345' }))
    assert.equal(await stats(client, root), 'count=2,bytes=5')
    ok(await client.setData(`${root}/a`, '1'))
    assert.equal(await stats(client, root), 'count=2,bytes=1')
    ok(await client.delete(`${root}/a`))
    assert.equal(await stats(client, root), 'count=1,bytes=0')
    const after = ok(await client.exists(`/zookeeper/quota${root}/zookeeper_stats`))
    assert.equal(after.version, 0)
    assert.equal(after.mzxid, before.mzxid)
    assert.deepEqual(await client.eventTexts(), [])
  })
})

suite('quotas without enforcement', {}, item => {
  item('192: hard limits never cause a refusal', async ({ connect, root }) => {
    const client = await connect()
    ok(await client.create(root))
    await setQuota(client, root, hard(1, 1))
    ok(await client.create(`${root}/a`, { data: '12345' }))
    assert.equal(await stats(client, root), 'count=2,bytes=5')
  })
})

suite('the text of quotas', {}, item => {
  item('malformed text is refused in every kind of write', async ({ connect }) => {
    const client = await connect()
    await setQuota(client, '/old', 'count=1')
    ok(await client.create('/zookeeper/quota/new'))
    const valid = ['', ',;', 'count=+1;', 'count==1', 'count=1=x', 'other=-9223372036854775808']
    const malformed = [null, 'x', 'count=', '=1', ',count=1', 'count= 1', 'count=1e3', 'count=1\n']
    for (const data of [...valid, ...malformed, 'count=9223372036854775808']) {
      const err = data !== null && valid.includes(data) ? ErrorCode.ok : ErrorCode.badArguments
      for (const leaf of ['zookeeper_limits', 'zookeeper_stats']) {
        const [old, fresh] = [`/zookeeper/quota/old/${leaf}`, `/zookeeper/quota/new/${leaf}`]
        const [part] = ok(await client.multi([op.setData(old, data)]))
        const errors = [
          part !== undefined && 'err' in part ? part.err : ErrorCode.ok,
          (await client.setData(old, data)).err,
          (await client.create(fresh, { data })).err,
        ]
        assert.deepEqual(errors, [err, err, err], `${leaf}: ${JSON.stringify(data)}`)
        await client.delete(fresh)
      }
    }
  })

  item('the root has no quota, and other names take any text', async ({ connect }) => {
    const client = await connect()
    const atRoot = await client.create('/zookeeper/quota/zookeeper_limits', { data: 'count=1' })
    fails(atRoot, ErrorCode.badArguments)
    ok(await client.create('/zookeeper/quota/notes', { data: 'x' }))
    ok(await client.create('/zookeeper_limits', { data: 'x' }))
  })
})

suite('quotas in metrics', {}, item => {
  item('mntr sums up the quotas of each top-level znode', async ({ connect, server }) => {
    const client = await connect()
    for (const path of ['/team', '/team/a', '/team/b']) ok(await client.create(path))
    await setQuota(client, '/team/a', hard(70, 50))
    await setQuota(client, '/team/b', 'count=100,bytes=1000')
    const lines = (await fourLetter(server.port, 'mntr')).split('\n')
    assert.deepEqual(lines.filter(line => line.startsWith('zk_team_quota')).toSorted(), [
      'zk_team_quota_bytes_limit_per_namespace\t1070',
      'zk_team_quota_bytes_usage_per_namespace\t0',
      'zk_team_quota_count_limit_per_namespace\t150',
      'zk_team_quota_count_usage_per_namespace\t2',
    ])
  })
})

function hard(bytes: number, count: number): string {
  return `count=-1,bytes=-1=;byteHardLimit=${bytes};countHardLimit=${count}`
}

/** Sets a quota as the command line does: first the parent znodes one by one, then both leaves. */
async function setQuota(client: Client, path: string, limits: string): Promise<void> {
  let folder = '/zookeeper/quota'
  for (const name of path.slice(1).split('/')) {
    folder += `/${name}`
    const created = await client.create(folder)
    assert.ok(created.err === 0 || created.err === ErrorCode.nodeExists)
  }
  ok(await client.create(`${folder}/zookeeper_limits`, { data: limits }))
  ok(await client.create(`${folder}/zookeeper_stats`, { data: limits }))
}

async function stats(client: Client, path: string): Promise<string> {
  const { data } = ok(await client.getData(`/zookeeper/quota${path}/zookeeper_stats`))
  return Buffer.from(data ?? []).toString()
}
