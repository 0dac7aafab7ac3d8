import { deepEqual, throws } from 'node:assert/strict'
import { appendFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { comparePins, nodeFor, nodeVersion, officialChecksums, sha256Of } from './node-runtime.ts'
import { run } from './programs.ts'

function temporaryFolder(t: TestContext) {
  const folder = mkdtempSync(join(tmpdir(), 'node-runtime-'))
  t.after(() => rmSync(folder, { recursive: true }))
  return folder
}

function writeProgram(folder: string, content: string) {
  mkdirSync(join(folder, 'bin'), { recursive: true })
  writeFileSync(join(folder, 'bin', 'node'), content)
  return sha256Of(join(folder, 'bin', 'node'))
}

test('a build refuses a Node.js with another checksum than the pinned one', t => {
  const cache = temporaryFolder(t)
  writeProgram(join(cache, `node-linux-x64-${nodeVersion()}`), 'another program')
  throws(() => nodeFor('x64', cache), /but node-checksums.json has [0-9a-f]{64}/)
})

test('the pins are compared with the programs in archives that match SHASUMS256.txt', t => {
  const site = temporaryFolder(t)
  const release = join(site, 'v1.2.3')
  const sha256: Record<string, string> = {}
  for (const cpu of ['x64', 'arm64']) {
    const name = `node-v1.2.3-linux-${cpu}`
    const archive = join(release, `${name}.tar.gz`)
    sha256[cpu] = writeProgram(join(release, name), cpu)
    run(['tar', '-czf', archive, '-C', release, name])
    appendFileSync(join(release, 'SHASUMS256.txt'), `${sha256Of(archive)}  ${name}.tar.gz\n`)
  }
  const pins = { version: '1.2.3', sha256 }
  const official = officialChecksums('1.2.3', `file://${site}`)
  deepEqual(official, pins)
  comparePins(pins, official)
  const wrong = { ...pins, sha256: { ...sha256, arm64: sha256['x64']! } }
  throws(() => comparePins(wrong, official), /for arm64 is not the official one/)

  appendFileSync(join(release, 'node-v1.2.3-linux-arm64.tar.gz'), 'more')
  throws(() => officialChecksums('1.2.3', `file://${site}`), /but SHASUMS256.txt has/)
})
