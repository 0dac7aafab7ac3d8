import { deepEqual, match, ok, throws } from 'node:assert/strict'
import { mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import type { Config } from '../../config/config.ts'
import { readMemberConfig } from '../process/member-config.ts'

/** The encodings in which editors save text. */
const FORMS: Readonly<Record<string, (text: string) => Uint8Array>> = {
  'UTF-8': text => Buffer.from(text),
  'UTF-8 with a mark': text => Buffer.from(`\ufeff${text}`),
  'UTF-16 of Windows': text => Buffer.from(`\ufeff${text}`, 'utf16le'),
  'UTF-16, the other way round': text => Buffer.from(`\ufeff${text}`, 'utf16le').swap16(),
  CRLF: text => Buffer.from(text.replaceAll('\n', '\r\n')),
}

const JAAS = `Server {
  org.apache.zookeeper.server.auth.DigestLoginModule required
  user_jörg="größer";
};
`

function folderOf(t: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), 'text-file-'))
  t.after(() => rmSync(folder, { recursive: true }))
  return folder
}

test('zoo.cfg, the dynamic file, myid and JAAS are read in all common encodings', t => {
  const folder = folderOf(t)
  const cfg = join(folder, 'zoo.cfg')
  const dynamic = `${cfg}.dynamic.100000003`
  const start = (save: (text: string) => Uint8Array): Config => {
    const settings = ['initLimit=5', 'syncLimit=2', 'fips-mode=false', 'ssl.keyStore.password=grün']
    const texts: Readonly<Record<string, string>> = {
      [cfg]: [`dataDir=${folder}`, ...settings, `dynamicConfigFile=${dynamic}`, ''].join('\n'),
      [dynamic]: [1, 2, 3].map(id => `server.${id}=zoo${id}:2888:3888;2181\n`).join(''),
      [join(folder, 'myid')]: '2\n',
      [join(folder, 'jaas')]: JAAS,
    }
    for (const [path, text] of Object.entries(texts)) writeFileSync(path, save(text))
    const flags = `-Djava.security.auth.login.config=${join(folder, 'jaas')}`
    return readMemberConfig([cfg], new Map([['SERVER_JVMFLAGS', flags]]))
  }
  for (const [form, save] of Object.entries(FORMS)) {
    const { quorum, auth, warnings } = start(save)
    deepEqual([quorum?.serverId, quorum?.membership.members.length], [2, 3], form)
    deepEqual(
      [...auth.sasl.users!].map(([user, password]) => [user, password.reveal()]),
      [['jörg', 'größer']],
    )
    deepEqual(warnings, [], form)
  }
  const withComment = (text: string) => {
    if (text === '2\n') return Buffer.from(text)
    const comment = text === JAAS ? '/* Jörg */' : '# Jörg\n'
    return Buffer.concat([Buffer.from(comment, 'latin1'), Buffer.from(text)])
  }
  const { auth, warnings } = start(withComment)
  deepEqual([auth.sasl.users?.get('jörg')?.reveal(), warnings], ['größer', []])
  throws(() => start(text => Buffer.from(text, 'latin1')), /zoo\.cfg: line 5: expected UTF-8/)
  const inLatin = (text: string) => Buffer.from(text, text === JAAS ? 'latin1' : 'utf8')
  throws(() => start(inLatin), /jaas.* line 3: expected UTF-8/)
  throws(() => start(text => Buffer.from(text, 'utf16le')), /UTF-16 with a byte order mark/)
})

test('a file that is too large is refused before it is read', t => {
  const path = join(folderOf(t), 'zoo.cfg')
  writeFileSync(path, '')
  truncateSync(path, 2 ** 40)
  throws(() => readMemberConfig([path], new Map()), /has 1099511627776 bytes; expected at most/)
})

test('a large file of unknown keys is refused quickly, without showing their values', t => {
  const folder = folderOf(t)
  const path = join(folder, 'zoo.cfg')
  const own = Array.from({ length: 10_000 }, (_, i) => `my.own.setting.of.the.team.${i}=hush${i}`)
  writeFileSync(path, [`dataDir=${folder}`, 'clientPort=2181', ...own, 'clientprot=1'].join('\n'))
  const before = process.cpuUsage()
  const { warnings, configText, properties } = readMemberConfig([path], new Map())
  const { user } = process.cpuUsage(before)
  ok(user < 3_000_000, `${user} µs of CPU time, where it was 18 s`)
  match(warnings.at(-1)!, /^\d+ more keys in zoo.cfg have no effect$/)
  ok(warnings.length < 110)
  ok(!configText.includes('hush9999') && ![...properties.values()].includes('hush9999'))
})
