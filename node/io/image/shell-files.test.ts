import { equal, throws } from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { environmentOf, readMemberConfig } from '../process/member-config.ts'

test('a stand-in runs java.env, and stops if bash would skip a part of it', t => {
  const folder = mkdtempSync(join(tmpdir(), 'shell-files-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const limitWith = (text: string, image: string = 'official'): number => {
    writeFileSync(join(folder, 'java.env'), text)
    const env = { ...process.env, ZOO_CONF_DIR: folder, ZK_STANDS_IN_FOR: image }
    return readMemberConfig([], environmentOf(env)).limits.maxBufferBytes
  }
  const line = 'JVMFLAGS="-Xmx4G -Djute.maxbuffer=$((8 << 20))"'
  equal(limitWith(`echo noise\n${line}\r\n`), 8 << 20)
  equal(limitWith(line, ''), 0xfffff)
  throws(() => limitWith(`"\n${line}`), /runs to their end/)
  throws(() => limitWith(`exit 0\n${line}`), /runs to their end/)
  throws(() => limitWith(`\ufeff${line}`), /byte order mark/)
})
