/** `zk du`, `zk doctor` and `zk top` against real members (load.md). */

import assert from 'node:assert/strict'
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import type { SubtreeUsage } from '../../../cli/du.ts'
import { typed } from '../../../cli/io/testing/run.ts'
import { connect, op } from '../../../client/io/index.ts'
import { adler32 } from '../../../lib/base/adler32.ts'
import type { Diagnosis } from '../../../lib/verdicts/findings/finding.ts'
import { sessionId, zxid } from '../../../lib/wire/ids.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { createRecord } from '../../../lib/wire/records/create.ts'
import { OPEN_ACL } from '../../../lib/wire/records/data.ts'
import { writeTxn } from '../../../lib/wire/records/txn.ts'
import type { LoadRanking } from '../../../lib/wire/status/top.ts'
import { Writer } from '../../../lib/wire/writer.ts'
import { LOCALHOST } from '../../../tools/test-helpers/certificates.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { withEnsemble } from '../ensemble/ensemble.ts'
import { http } from '../harness/http.ts'
import { serverKinds, startServer } from '../harness/server.ts'
import { AUTHORITY, pemStores, tlsFile } from '../harness/tls-files.ts'
import { BackgroundWriter, whileWriting } from '../harness/writer.ts'
import { capture } from '../peers/command.ts'

const ROOT = join(import.meta.dirname, '..', '..', '..')
const FOLDER = mkdtempSync(join(tmpdir(), 'zkcluster-load-'))
after(() => rmSync(FOLDER, { recursive: true }))

const ADMIN = { 'admin.enableServer': true, 'admin.serverAddress': '127.0.0.1' }
const DAY_MS = 86_400_000

/**
 * A data directory with a queue that has had two billion items in a hundred days. It comes from an
 * ensemble, whose members a standalone server must not be taken for.
 */
function oldQueue(name: string): string {
  const dir = join(FOLDER, name, 'version-2')
  mkdirSync(dir, { recursive: true })
  const snapshot = 'snapshot.100000023'
  copyFileSync(join(ROOT, 'node', 'storage', 'testdata', 'disk', snapshot), join(dir, snapshot))
  // disk.md: magic, version, database id; then checksum, entry and end mark for each transaction.
  const log = new Writer().int(0x5a4b4c47).int(2).long(0n)
  const creates = [
    ['/queue', -1],
    ['/queue/item', 2e9],
  ] as const
  for (const [i, [path, parentCVersion]] of creates.entries()) {
    const entry = new Writer()
    writeTxn(entry, {
      clientId: sessionId(1n),
      cxid: i,
      zxid: zxid(0x100000024n + BigInt(i)),
      timeMs: Date.now() - 100 * DAY_MS,
      body: createRecord({
        type: OpCode.create,
        path,
        data: null,
        acl: OPEN_ACL,
        ephemeral: false,
        parentCVersion,
        ttlMs: 0,
      }),
      digest: null,
    })
    const bytes = entry.copy()
    log
      .long(BigInt(adler32(1, bytes, 0, bytes.length)))
      .buffer(bytes)
      .byte(0x42)
  }
  writeFileSync(join(dir, 'log.100000024'), log.copy())
  return join(FOLDER, name)
}

for (const kind of serverKinds()) {
  void test(`${kind}: du and doctor`, async t => {
    const [securePort = 0] = await freePorts(1)
    const expiring = AUTHORITY.issue({ name: 'server', ...LOCALHOST, days: 0.2 })
    const server = await startServer(kind, {
      dataDir: oldQueue(kind),
      cfg: {
        ...ADMIN,
        ...pemStores('ssl.', 'expiring', expiring),
        'ssl.clientAuth': 'none',
        secureClientPort: securePort,
        secureClientPortAddress: '127.0.0.1',
        serverCnxnFactory: 'org.apache.zookeeper.server.NettyServerCnxnFactory',
        extendedTypesEnabled: true,
      },
    })
    t.after(() => server.stop())
    const at = server.connectString
    await using zk = await connect(at)
    await zk.create('/app/wide', null, { parents: true })
    for (let i = 0; i < 9; i++) {
      const names = Array.from({ length: 100 }, (_, j) => `${i}-${j}-`.padEnd(996, 'x'))
      await zk.multi(names.map(name => op.create(`/app/wide/${name}`)))
    }
    await zk.create('/app/blob', new Uint8Array(300_000))
    await zk.setQuota('/app', { countHardLimit: 5000 })
    await typed(at, [
      'addauth digest ann:secret',
      'create -p /secret/a',
      'setAcl /secret auth::cdrwa',
    ])

    const live = await typed(at, ['cd /app', 'du --json'])
    const usage = JSON.parse(live.out) as SubtreeUsage
    assert.equal(usage.znodes, 903, live.err)
    assert.deepEqual(usage.values, [{ path: '/app/blob', bytes: 300_000 }])
    assert.deepEqual(usage.childLists[0], { path: '/app/wide', children: 900, bytes: 900_088 })
    assert.equal((await typed(at, ['du /'])).exitCode, 3)
    const headers = { Authorization: 'digest ann:secret' }
    const url = `http://127.0.0.1:${server.adminPort}/commands/snapshot?streaming=false`
    assert.equal((await fetch(url, { headers })).status, 200)
    const stored = await typed('', [`du --json --snapshot ${server.dataDir}/version-2 /app`])
    assert.deepEqual([JSON.parse(stored.out), stored.exitCode], [usage, 0])

    const { out, exitCode } = await typed(at, [`doctor --admin-port ${server.adminPort}`])
    t.diagnostic(out)
    assert.match(out, /^Warning: The 900 children of \/app\/wide make a list of 879 KiB, 85 %/m)
    assert.match(out, /^Warning: The sequence counter of \/queue is at 2,000,000,000 .* 7 days/m)
    assert.match(out, /^Warning: .*\/app ha\w+ hard limits, but quotas are not enforced/m)
    assert.match(out, /^Warning: Every client may change \/:/m)
    assert.match(out, /^Warning: Purging is off on the server /m)
    // Some znodes are protected, so our member shows its settings only after a login.
    assert.match(
      out,
      kind === 'ours'
        ? /^Not checked: the settings, .* need a login/m
        : /^Warning: forceSync is off /m,
    )
    // The order of the children decides which of the two closed znodes is named.
    assert.match(out, /^Not checked: \/(c2|secret) and 1 more, which you may not read/m)
    assert.equal(exitCode, kind === 'ours' ? 1 : 0, 'only our member tells its certificate')

    // Only the client protocol, with TLS. The first handshake of a JVM takes seconds.
    const tls = { ca: AUTHORITY.certificate }
    await (await connect(`127.0.0.1:${securePort}`, { tls })).close()
    const [unused = 0] = await freePorts(1)
    const trust = `zookeeper.ssl.trustStore.location=${tlsFile('ca.pem', AUTHORITY.certificate)}`
    const properties = tlsFile('client.properties', `zookeeper.client.secure=true\n${trust}\n`)
    const secure = await capture(process.execPath, [
      join(ROOT, 'cli', 'io', 'zk.ts'),
      '-client-configuration',
      properties,
      ...`-server 127.0.0.1:${securePort} doctor --quick --json --admin-port ${unused}`.split(' '),
    ])
    const { findings, unchecked } = JSON.parse(secure.stdout) as Diagnosis
    assert.match(findings[0]?.text ?? '', /^The certificate of the server .* expires in 5 hours/)
    assert.ok(findings.some(({ text }) => text.endsWith('quotas are not enforced.')))
    // For our members, the status has the gap. For Apache's, only the doctor needs the AdminServer.
    const gap = kind === 'ours' ? /No AdminServer answered/ : /the AdminServer does not answer/
    assert.match(unchecked.join('\n'), gap)
    assert.match(unchecked.join('\n'), /--admin-port[^]*--quick/)
    assert.equal(secure.code, 1)
  })
}

void test('top ranks the clients and paths of all members', async t => {
  const plans = [{ kind: 'ours' }, { kind: 'ours' }, { kind: 'apache' }] as const
  await withEnsemble(plans, { cfg: ADMIN }, async ({ members }) => {
    const addresses = members.map(({ port }) => `127.0.0.1:${port}`)
    await using reader = await connect(addresses[0]!)
    await using writer = await connect(addresses[1]!)
    await writer.create('/queue')
    await reader.create('/hot')
    const load = async (): Promise<void> => {
      await Promise.all(Array.from({ length: 30 }, () => reader.getData('/hot')))
      await Promise.all(
        Array.from({ length: 10 }, () =>
          writer.create('/queue/item-', new Uint8Array(2000), { sequential: true }),
        ),
      )
    }
    // The first answer of Apache's AdminServer takes seconds.
    await http(members[2]!.ports.admin, '/commands/monitor')
    const command = `top --once --admin-port ${members.map(({ ports }) => ports.admin).join()}`
    const { text, json } = await whileWriting(
      [new BackgroundWriter(load, { pauseMs: 10 })],
      async () => ({
        text: await typed(addresses[0]!, [command]),
        json: await typed(addresses[0]!, [`${command} --by bytes --json`]),
      }),
    )
    t.diagnostic(text.out)
    assert.match(text.out, /CLIENT\n\d+ .* 1 +0x1\w+ +127\.0\.0\.1:\d+\n\d+ .* 2 +0x2\w+ /)
    assert.match(text.out, /PATH\n.* \/hot\n.* \/queue\/item-\n/)
    assert.match(text.out, /^No clients and paths of member 3: it is Apache ZooKeeper/m)
    const { clients, paths } = JSON.parse(json.out) as LoadRanking
    assert.deepEqual([clients[0]?.member, paths[0]?.path], [2, '/queue/item-'])
    const outlook = await http(members[0]!.ports.admin, '/commands/outlook')
    assert.match(outlook.text, /"purging" : false/)
  })
})
