import { deepEqual, equal, match, throws } from 'node:assert/strict'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import {
  environmentAsMap,
  loadMemberConfig,
  readMemberConfig,
  writeImageFiles,
} from '../process/member-config.ts'

test('a stand-in runs java.env, and stops if bash would skip a part of it', t => {
  const folder = mkdtempSync(join(tmpdir(), 'shell-files-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const limitWith = (text: string, image: string = 'official'): number => {
    writeFileSync(join(folder, 'java.env'), text)
    const env = { ...process.env, ZOO_CONF_DIR: folder, ZK_STANDS_IN_FOR: image }
    return readMemberConfig([], environmentAsMap(env)).limits.maxBufferBytes
  }
  const line = 'JVMFLAGS="-Xmx4G -Djute.maxbuffer=$((8 << 20))"'
  equal(limitWith(`echo noise\n${line}\r\n`), 8 << 20)
  equal(limitWith(line, ''), 0xfffff)
  throws(() => limitWith(`"\n${line}`), /runs to their end/)
  throws(() => limitWith(`exit 0\n${line}`), /runs to their end/)
  throws(() => limitWith(`\ufeff${line}`), /byte order mark/)
})

test('both files beside a given zoo.cfg run in order, and other images warn about them', t => {
  const folder = mkdtempSync(join(tmpdir(), 'shell-files-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const path = join(folder, 'zoo.cfg')
  writeFileSync(path, `dataDir=${folder}\nclientPort=1`)
  writeFileSync(join(folder, 'zookeeper-env.sh'), 'NAME=$ZOOCFGDIR/audit')
  writeFileSync(join(folder, 'java.env'), 'SERVER_JVMFLAGS=-Dzookeeper.audit.file=$NAME')
  const { audit, client } = readMemberConfig(
    [path],
    environmentAsMap({ ...process.env, ZK_STANDS_IN_FOR: 'official' }),
  )
  deepEqual([audit.path, client.failsRuokInConflict], [join(folder, 'audit'), true])
  match(
    loadMemberConfig([path], new Map()).config.warnings.join(),
    /env.sh is not run.*java.env is not run/,
  )
  const { config } = loadMemberConfig([path], new Map([['ZK_SHELL_FILES_RUN', '1']]))
  deepEqual(config.warnings, [])
  throws(() => readMemberConfig([folder], new Map()), /is a directory/)
  throws(() => readMemberConfig([`${path}.gone`], new Map()), /no such file/)
  throws(() => readMemberConfig([path], new Map([['JVMFLAGS', '"']])), /not closed/)
})

test("Bitnami's stand-in checks its variables first, hides passwords and always logs warnings", t => {
  const folder = mkdtempSync(join(tmpdir(), 'shell-files-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const home = join(folder, 'zookeeper')
  // With a log of its own, the member does not look for data elsewhere on this machine.
  mkdirSync(join(home, 'data/version-2'), { recursive: true })
  writeFileSync(join(home, 'data/version-2/log.1'), '')
  const variables = {
    ZK_STANDS_IN_FOR: 'bitnami',
    BITNAMI_ROOT_DIR: folder,
    BITNAMI_VOLUME_DIR: folder,
    ZOO_LOG_LEVEL: 'ERROR',
  }
  throws(
    () => writeImageFiles(environmentAsMap({ ...variables, ZOO_TLS_CLIENT_ENABLE: 'yes' })),
    /no effect/,
  )
  equal(
    loadMemberConfig([], environmentAsMap({ ...variables, ZOO_SERVER_ID: '4' })).logLevel,
    'warn',
  )
  equal(statSync(join(home, 'conf/zoo.cfg')).mode & 0o777, 0o600)
  equal(readFileSync(join(home, 'data/myid'), 'utf8'), '4\n')
  equal(
    loadMemberConfig([], environmentAsMap({ ...variables, ZK_LOG_LEVEL: 'debug' })).logLevel,
    undefined,
  )
})
