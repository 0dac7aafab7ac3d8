import { deepEqual, equal, match } from 'node:assert/strict'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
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
  const { config } = loadMemberConfig([cfg], new Map([['SERVER_JVMFLAGS', flags]]))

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
  const { passwordOf } = watchSaslUsers(config, { every }, log)

  tick()
  equal(told.length, 0)
  writeFileSync(users, jaas({ bob: 'three', ann: 'four' }))
  equal(passwordOf?.('bob'), 'one')
  tick()
  equal(passwordOf?.('bob'), 'three')
  equal(passwordOf?.('ann'), 'four')
  equal(passwordOf?.('eve'), undefined)
  match(told.pop() ?? '', /SASL users changed.*"users":2/)

  for (const broken of ['Server {', 'Client {\n};\n']) {
    writeFileSync(users, broken)
    tick()
    tick()
    equal(passwordOf?.('bob'), 'three', 'an invalid file changes nothing')
    match(told.pop() ?? '', /cannot be used/)
    equal(told.length, 0, 'it is logged once')
  }
  writeFileSync(cfg, 'clientPort=none\n')
  writeFileSync(users, jaas({ bob: 'five' }))
  tick()
  equal(passwordOf?.('ann'), undefined, 'a problem in zoo.cfg delays no revocation')
  match(told.pop() ?? '', /SASL users changed/)
  rmSync(users)
  tick()
  equal(passwordOf?.('bob'), 'five')
  equal(told.length, 0)
  mkdirSync(users)
  tick()
  tick()
  match(told.pop() ?? '', /cannot be used.*is a directory/)
  equal(told.length, 0, 'an unreadable file is logged once')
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
  const { config } = loadMemberConfig([cfg], new Map([['SERVER_JVMFLAGS', flags]]))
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
    config,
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

  // A reconfig has removed this member from the server lines.
  writeFileSync(cfg, readFileSync(cfg, 'utf8').replace('server.1', 'server.2'))
  write('user_bob="two" revision="3"', 'third')
  tick()
  deepEqual([revision(), ofMembers()?.login?.password.reveal()], [3, 'third'])

  writeFileSync(path, 'Server { m required user_ann="a" revision="4"; };')
  tick()
  equal(passwordOf?.('bob'), undefined, 'clients do not depend on the sections for members')
  equal(ofMembers()?.login?.password.reveal(), 'third')
  write('revision="5"', 'fourth')
  tick()
  deepEqual([revision(), ofMembers()?.login?.password.reveal()], [4, 'fourth'])
})

test('only a complete file removes a user, and it does so even if it has a mistake', t => {
  const folder = mkdtempSync(join(tmpdir(), 'sasl-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const [path, cfg] = [join(folder, 'jaas.conf'), join(folder, 'zoo.cfg')]
  const whole = `Client { m required; };\n${jaas({ bob: 'one', eve: 'two' })}`.trimEnd()
  writeFileSync(path, whole)
  writeFileSync(cfg, `dataDir=${folder}\nclientPort=2181\n`)
  const flags = `-Djava.security.auth.login.config=${path}`
  const { config } = loadMemberConfig([cfg], new Map([['SERVER_JVMFLAGS', flags]]))
  let tick = (): void => undefined
  const every: Timers['every'] = (_ms, callback) => {
    tick = callback
    return { cancel: () => undefined }
  }
  const log = { trace() {}, debug() {}, info() {}, warn() {}, error() {} }
  const { passwordOf, onChange } = watchSaslUsers(config, { every }, log)
  let connected = ['bob', 'eve']
  onChange(users => (connected = connected.filter(name => users.has(name))))
  const connectedWith = (text: string): readonly string[] => {
    writeFileSync(path, text)
    tick()
    return connected
  }
  for (let length = 0; length <= whole.length; length++) {
    deepEqual(connectedWith(whole.slice(0, length)), ['bob', 'eve'], `${length} characters`)
  }
  deepEqual(connectedWith('Server { Krb5LoginModule required; };'), ['bob', 'eve'])
  deepEqual(connectedWith('Server { m required user_bob="new" subtrees_eve="/e"; };'), ['bob'])
  deepEqual([passwordOf?.('bob'), passwordOf?.('eve')], ['one', undefined])
  deepEqual(connectedWith(jaas({})), [])
})
