import { deepEqual, equal, notEqual, ok, throws } from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { NEW_ENSEMBLE_LINES } from '../../config/new-ensemble.ts'
import { pathInPackage } from '../package-root.ts'
import { generatePasswords } from './generate-passwords.ts'
import { loadMemberConfig } from './member-config.ts'

function generated(t: TestContext) {
  const root = mkdtempSync(join(tmpdir(), 'passwords-'))
  t.after(() => rmSync(root, { recursive: true }))
  const folder = join(root, 'passwords')
  const said = generatePasswords(folder)
  const read = (name: string): string => readFileSync(join(folder, name), 'utf8')
  return { root, folder, said, read }
}

const digestOf = (password: string): string =>
  `super:${createHash('sha1').update(`super:${password}`).digest('base64')}`

test('the generated files give a member a super user and a password for its peers', t => {
  const { root, folder, said, read } = generated(t)
  writeFileSync(join(root, 'myid'), '1')
  const servers = [1, 2, 3].map(id => `server.${id}=zk${id}:2888:3888;2181\n`).join('')
  const own = `dataDir=${root}\ninitLimit=10\nsyncLimit=5\n${servers}`
  writeFileSync(join(root, 'zoo.cfg'), own + read('new-ensemble.cfg'))
  const flags = `-Djava.security.auth.login.config=${join(folder, 'jaas.conf')}`
  const { config } = loadMemberConfig([join(root, 'zoo.cfg')], new Map([['JVMFLAGS', flags]]))
  const { serverRequired, login, users } = config.quorum!.sasl
  const passwords = [read('super-password').trim(), login!.password.reveal()]
  deepEqual([config.warnings, serverRequired, config.limits.enforceQuota], [[], true, true])
  equal(config.auth.digest.superDigest?.reveal(), digestOf(passwords[0]!))
  equal(users.get(login!.user)?.reveal(), passwords[1])
  notEqual(passwords[0], passwords[1])
  notEqual(generated(t).read('super-password'), read('super-password'))
  for (const password of passwords) ok(password.length >= 32 && !said.includes(password))
  for (const name of ['.', ...readdirSync(folder)]) {
    equal(statSync(join(folder, name)).mode & 0o077, 0, name)
  }
})

test('a second run keeps the passwords, also one that the administrator has chosen', t => {
  const { folder, read } = generated(t)
  const jaas = read('jaas.conf')
  writeFileSync(join(folder, 'super-password'), '\ufeffmine\r\n')
  generatePasswords(folder)
  equal(read('jaas.conf'), jaas)
  ok(read('new-ensemble.cfg').includes(`=${digestOf('mine')}\n`))
  writeFileSync(join(folder, 'super-password'), '\n')
  throws(() => generatePasswords(folder), /super-password: expected one line with a password/)
})

test("the package's sample zoo.cfg has the settings for new ensembles", () => {
  const sample = readFileSync(pathInPackage('tools/release/server/conf/zoo_sample.cfg'), 'utf8')
  for (const line of NEW_ENSEMBLE_LINES) ok(sample.split('\n').includes(line), line)
})
