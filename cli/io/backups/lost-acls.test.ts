/** A snapshot that lacks ACLs is restored without its log, and then used, copied and repaired. */
import { deepEqual, doesNotMatch, equal, match } from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { globSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { Stage } from '../../../archive/io/testing/archiver-setup.ts'
import { snapshotBytes } from '../../../archive/snapshot-bytes.ts'
import { ErrorCode } from '../../../lib/wire/errors.ts'
import { OpCode } from '../../../lib/wire/opcodes.ts'
import { Reader } from '../../../lib/wire/reader.ts'
import { requestOf } from '../../../lib/wire/records/operations.ts'
import { readTxn } from '../../../lib/wire/records/txn.ts'
import { TestMember } from '../../../node/pipeline/testing/member.ts'
import { readSnapshot } from '../disk/snapshot-command.ts'
import { typed } from '../testing/run.ts'

const NAMED = /2 znodes \(\/app\/big\/ann, \/app\/big\/bob\)/
const ANN = '/app/big/ann'
const BOB = '/app/big/bob'
const offline = (line: string) => typed('127.0.0.1:1', [line])

/** Two znodes get ACLs of their own after the first chunk of the snapshot has been written. */
function fuzzySnapshot(stage: Stage) {
  const member = new TestMember()
  const client = member.connect()
  client.create('/app')
  client.create('/app/big', new Uint8Array(300_000))
  for (const path of [ANN, BOB]) client.create(path)
  member.settle()
  const before = member.log.entries.length
  const bytes = snapshotBytes(member.database)
  const head = [bytes.next().value, bytes.next().value]
  for (const path of [ANN, BOB]) {
    const acl = [{ perms: 31, scheme: 'digest', id: `${path}:hash` }]
    client.ask(OpCode.setAcl, requestOf('setAcl', { path, acl, version: -1 }).write)
  }
  member.settle()
  const file = join(stage.folder, 'fuzzy')
  writeFileSync(file, Buffer.concat([...head, ...bytes]))
  const log = member.log.entries.slice(before).map(entry => readTxn(new Reader(entry.bytes)))
  return { file, log }
}

test('znodes without an ACL are restored only on request, and only the super user has access', async () => {
  await using stage = new Stage()
  const { file } = fuzzySnapshot(stage)
  const refused = await offline(`restore ${file} ${stage.folder}/data`)
  match(refused.err, /lacks the ACL of .*--accept-damage/)
  deepEqual([refused.exitCode, globSync(`${stage.folder}/data`)], [1, []])
  const restored = await offline(`restore --accept-damage ${file} ${stage.folder}/data`)
  const [snapshot = ''] = globSync(`${stage.folder}/data/version-2/snapshot.*`)
  const member = new TestMember({ database: (await readSnapshot(snapshot)).database })
  const [anonymous, root] = [member.connect(), member.connect()]
  root.connection.addId({ scheme: 'super', id: '' })
  for (const client of [anonymous, root]) {
    client.read(OpCode.getData, ANN)
    client.setData(BOB, null)
  }
  member.settle()
  const { noAuth, ok } = ErrorCode
  const errors = [...anonymous.replies, ...root.replies].map(({ err }) => err)
  deepEqual(errors, [noAuth, noAuth, ok, ok])
  const checked = await offline(`snapshot --check ${file}`)
  for (const text of [restored.err, checked.out]) {
    match(text, NAMED)
    match(text, /zk setAcl/)
  }
})

test('with the log, the ACLs return and nothing is reported', async () => {
  await using stage = new Stage()
  const { file, log } = fuzzySnapshot(stage)
  const { database } = await readSnapshot(file)
  for (const txn of log) database.apply(txn)
  equal(database.tree.acl(database.tree.find(ANN))[0]?.id.id, `${ANN}:hash`)
  writeFileSync(file, Buffer.concat([...snapshotBytes(database)]))
  doesNotMatch((await offline(`snapshot --check ${file}`)).out, /ACL/)
  equal((await offline(`restore ${file} ${stage.folder}/data`)).err, '')
})

test('a lost ACL survives an export, an import, a backup and an undo, until it is set', {
  tags: ['slow'],
}, async () => {
  await using stage = new Stage()
  await using files = new Stage()
  const exported = await offline(`snapshot --export --path /app ${fuzzySnapshot(files).file}`)
  writeFileSync(`${files.folder}/export`, exported.out)
  const hash = createHash('sha1').update('super:secret').digest('base64')
  const served = await stage.serve({ 'DigestAuthenticationProvider.superDigest': `super:${hash}` })
  const archiver = stage.archive(served)
  await archiver.reaches(0n)
  const anonymous = (...lines: string[]) => typed(served.ensemble.connectString, lines)
  const root = (...lines: string[]) => anonymous('addauth digest super:secret', ...lines)

  match((await anonymous(`import ${files.folder}/export`)).err, NAMED)
  match((await anonymous(`get ${ANN}`)).err, /Insufficient permission/)
  equal((await root('deleteall /app')).exitCode, 0)
  await archiver.reaches((await served.client.setData('/', '')).mzxid)
  match((await root(`undo /app --from ${stage.folder}`)).err, NAMED)
  match((await anonymous(`get ${ANN}`)).err, /Insufficient permission/)
  equal((await root('find / --lost-acl')).out, `${ANN}\n${BOB}\n`)
  equal((await root(`setAcl ${ANN} world:anyone:r`, 'find / --lost-acl')).out, `${BOB}\n`)
  equal((await anonymous(`get ${ANN}`)).exitCode, 0)
})
