import { deepEqual, equal, match } from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import type { Timers } from '../../../lib/base/ports.ts'
import { loadMemberConfig } from './member-config.ts'
import { watchSaslUsers } from './sasl-user-file.ts'

function jaas(users: Readonly<Record<string, string>>): string {
  const options = Object.entries(users).map(([name, password]) => `user_${name}="${password}"`)
  const module = 'org.apache.zookeeper.server.auth.DigestLoginModule required'
  return `Server {\n  ${module} ${options.join(' ')};\n};\n`
}

test('users are added to and removed from the JAAS file while the member runs', t => {
  const folder = mkdtempSync(join(tmpdir(), 'sasl-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const [users, cfg] = [join(folder, 'jaas.conf'), join(folder, 'zoo.cfg')]
  writeFileSync(users, jaas({ bob: 'one', eve: 'two' }))
  writeFileSync(cfg, `dataDir=${folder}\nclientPort=2181\nfips-mode=false\n`)
  const flags = `-Djava.security.auth.login.config=${users}`
  const loaded = loadMemberConfig([cfg], new Map([['SERVER_JVMFLAGS', flags]]))
  let problem: Error | undefined
  const readAgain = (): typeof loaded.config => {
    if (problem !== undefined) throw problem
    return loaded.readAgain()
  }
  const settings = { ...loaded, readAgain }

  let tick = (): void => undefined
  const every: Timers['every'] = (_ms, callback) => {
    tick = callback
    return { cancel: () => undefined }
  }
  const told: string[] = []
  const tell = (event: string, facts?: object): void => {
    told.push(`${event} ${JSON.stringify(facts)}`)
  }
  const log = { trace() {}, debug() {}, info: tell, warn: tell, error: tell }
  const { passwordOf } = watchSaslUsers(settings, { every }, log)

  tick()
  equal(told.length, 0)
  writeFileSync(users, jaas({ bob: 'three', ann: 'four' }))
  equal(passwordOf?.('bob'), 'one')
  tick()
  equal(passwordOf?.('bob'), 'three')
  equal(passwordOf?.('ann'), 'four')
  equal(passwordOf?.('eve'), undefined)
  match(told.pop() ?? '', /SASL users changed.*"users":2/)

  for (const broken of ['Server {', 'Client {\n};\n', jaas({})]) {
    writeFileSync(users, broken)
    tick()
    tick()
    equal(passwordOf?.('bob'), 'three', 'an invalid file changes nothing')
    match(told.pop() ?? '', /cannot be used/)
    equal(told.length, 0, 'it is logged once')
  }
  problem = new Error('EACCES: permission denied')
  writeFileSync(users, jaas({ bob: 'five' }))
  tick()
  equal(passwordOf?.('bob'), 'three')
  match(told.pop() ?? '', /cannot be used.*EACCES/)
  tick()
  equal(told.length, 0, 'it is logged once')
  problem = undefined
  tick()
  equal(passwordOf?.('bob'), 'five', 'another file was unreadable for a moment')
  match(told.pop() ?? '', /SASL users changed/)
  rmSync(users)
  tick()
  equal(passwordOf?.('bob'), 'five')
  equal(told.length, 0)
})

test('previous passwords, the revision and the login of members follow the file', t => {
  const folder = mkdtempSync(join(tmpdir(), 'sasl-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const [path, cfg] = [join(folder, 'jaas.conf'), join(folder, 'zoo.cfg')]
  const write = (options: string, word: string): void =>
    writeFileSync(
      path,
      `Server { m required ${options}; }; QuorumServer { m required user_zk="${word}"; };` +
        `QuorumLearner { m required username="zk" password="${word}"; };`,
    )
  write('user_bob="one" revision="1"', 'first')
  writeFileSync(join(folder, 'myid'), '1')
  const ensemble = 'initLimit=5\nsyncLimit=5\nstandaloneEnabled=false\nserver.1=a:2888:3888;2181'
  writeFileSync(cfg, `dataDir=${folder}\n${ensemble}\nfips-mode=false\nquorum.auth.enableSasl=true`)
  const flags = `-Djava.security.auth.login.config=${path}`
  const settings = loadMemberConfig([cfg], new Map([['SERVER_JVMFLAGS', flags]]))
  // While the member starts, so the watch never sees the first content.
  write(
    'user_bob="two" previous_bob="one" previous_eve="x" subtrees_bob="/b" revision="2"',
    'second',
  )
  let tick = (): void => undefined
  const every: Timers['every'] = (_ms, callback) => {
    tick = callback
    return { cancel: () => undefined }
  }
  const log = { trace() {}, debug() {}, info() {}, warn() {}, error() {} }
  const { passwordOf, revision, ofMembers, subtreesOf, onChange } = watchSaslUsers(
    settings,
    { every },
    log,
  )
  const announced: string[] = []
  onChange(all => announced.push(...all.keys()))
  equal(revision(), 1)
  tick()
  deepEqual([revision(), passwordOf?.('bob'), passwordOf?.('eve')], [2, ['two', 'one'], undefined])
  const { login, users } = ofMembers() ?? {}
  deepEqual([login?.password.reveal(), users?.get('zk')?.reveal()], ['second', 'second'])
  deepEqual([subtreesOf('bob'), announced], [['/b'], ['bob']])

  // zoo.cfg is already prepared for a start without SASL between members.
  writeFileSync(cfg, `dataDir=${folder}\n${ensemble}`)
  write('user_bob="two" revision="3"', 'third')
  tick()
  deepEqual([revision(), ofMembers()?.login], [3, login])
})
