/** `zk status` and `zk doctor` with a simulated member, of whose two ports only one answers. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer as createHttp } from 'node:http'
import { type AddressInfo, createServer } from 'node:net'
import { test } from 'node:test'
import { typed } from '../testing/run.ts'

async function printed(
  command: string,
  words: Readonly<Record<string, string>>,
  state?: object,
  disk?: object,
): Promise<string> {
  await using client = createServer(socket =>
    socket.once('data', word => socket.end(words[String(word)] ?? '')),
  )
  await using admin = createHttp(({ url }, response) =>
    response.end(JSON.stringify(url === '/commands/disk' ? disk : state)),
  )
  const [port, adminPort] = await Promise.all(
    [client, admin].map(async server => {
      await once(server.listen(0, '127.0.0.1'), 'listening')
      return (server.address() as AddressInfo).port
    }),
  )
  return (await typed(`127.0.0.1:${port}`, [`${command} --admin-port ${adminPort}`])).out
}

void test('a member that refuses the connection is shown with its lack of memory', async () => {
  for (const command of ['status', 'doctor']) {
    const out = await printed(command, {}, { memory_trouble: 'too many connections' })
    assert.match(out, /is short of memory: too many connections/)
  }
})

void test('without an AdminServer, status asks mntr and says what it has not checked', async () => {
  const srvr = 'Zookeeper version: 3.9.6-zkcluster-1\nMode: standalone\n'
  const mntr = `${'zk_other\t0\n'.repeat(20_000)}zk_memory_used_bytes\t9\nzk_memory_refusal_bytes\t9\n`
  assert.match(await printed('status', { srvr, mntr }), /is short of memory: the tree needs 9 B/)
  assert.match(
    await printed('status', { srvr }),
    /^Not checked: disk, memory and refused clients\. /m,
  )
  const out = 'This ZooKeeper instance is not currently serving requests\n'
  const admp = 'Admin port: 1\n'
  assert.match(await printed('status', { srvr: out, admp }), /^Not checked: disk, memory and/m)
  const ofObservers = /^Not checked: observers without a server line/m
  assert.doesNotMatch(await printed('status', { srvr }), ofObservers)
  const leader = srvr.replace(/Mode: \w+/, 'Mode: leader')
  assert.match(await printed('status', { srvr: leader }), ofObservers)
  const apache = await printed('status', { srvr: srvr.replace('zkcluster', 'abc') })
  assert.match(apache, /standalone.*\n\nQuorum/)
})

void test('a problem is shown with the id that the AdminServer states', async () => {
  const full = { myid: 2, disk_trouble: 'it is full' }
  assert.match(
    await printed('status', { srvr: 'Mode: follower\n' }, full),
    /^Problem: Member 2 has a disk problem/m,
  )
  const srvr = 'This ZooKeeper instance is not currently serving requests\n'
  const refused = (disk?: object) => printed('status', { srvr }, { refusal: 'foreign' }, disk)
  assert.match(
    await refused({ server_id: 3, membership: 'server.3=a:1:2' }),
    /^Problem: Member 3 stays out/m,
  )
  assert.match(await refused(), /^Problem: The server \S+ stays out/m)
})
