import { deepEqual, equal, match, rejects } from 'node:assert/strict'
import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import type { Log } from '../../../lib/base/ports.ts'
import { parseMembership, printMembership } from '../../../lib/wire/config-string.ts'
import type { Config } from '../../config/config.ts'
import { parseZooCfg } from '../../config/zoo-cfg.ts'
import { DynamicConfigFiles, openConfigFiles } from '../../member/consensus/config-files.ts'
import { configDisk } from './config-disk.ts'

const SILENT: Log = { trace() {}, debug() {}, info() {}, warn() {}, error() {} }

test('a reconfig keeps the permissions of zoo.cfg, which may contain passwords', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'config-files-'))
  const path = join(folder, 'zoo.cfg')
  const server = 'server.1=a:2888:3888:participant;2181'
  const text =
    `dataDir=${folder}\nstandaloneEnabled=false\ninitLimit=5\nsyncLimit=2\n${server}\n` +
    'ssl.keyStore.password=secret\n'
  writeFileSync(path, text)
  chmodSync(path, 0o600)
  try {
    const readFile = (): string => '1'
    const { quorum } = parseZooCfg({ text, path: undefined, systemProperties: new Map(), readFile })
    const files = new DynamicConfigFiles(configDisk, path, quorum!, undefined, SILENT)
    await files.activate(parseMembership(`${server}\nversion=100000001`, false))
    match(readFileSync(path, 'utf8'), /^ssl.keyStore.password=secret\ndynamicConfigFile=.*1$/m)
    for (const each of [path, `${path}.bak`]) equal(statSync(each).mode & 0o777, 0o600, each)
  } finally {
    rmSync(folder, { recursive: true })
  }
})

const SERVER = 'server.1=a:2888:3888:participant;2181'

/** `conf` and `data` in a separate folder, and a member that starts with them. */
async function withMember(
  work: (paths: { conf: string; data: string }, start: (more?: string) => Config) => Promise<void>,
): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'config-files-'))
  const [conf, data] = [join(folder, 'conf'), join(folder, 'data')]
  for (const path of [conf, data]) mkdirSync(path)
  const cfg = join(conf, 'zoo.cfg')
  const settings = `dataDir=${data}\nstandaloneEnabled=false\ninitLimit=5\nsyncLimit=2\n`
  writeFileSync(cfg, `${settings}reconfigEnabled=true\n${SERVER}\n`)
  const start = (more: string = ''): Config =>
    parseZooCfg({
      text: `${readFileSync(cfg, 'utf8')}${more}`,
      path: cfg,
      systemProperties: new Map(),
      readFile: path => (path.endsWith('/myid') ? '1' : undefined),
    })
  try {
    await work({ conf, data }, start)
  } finally {
    rmSync(folder, { recursive: true })
  }
}

const RECONFIGURED = parseMembership(`${SERVER}\nversion=100000005`, false)

test('a reconfig is stored beside the data if that is impossible beside zoo.cfg', async () => {
  await withMember(async ({ conf, data }, start) => {
    // Permissions do not stop root, but a folder in place of the file does.
    for (const name of ['next', '100000005']) mkdirSync(join(conf, `zoo.cfg.dynamic.${name}.tmp`))
    const files = await openConfigFiles(start(), configDisk, SILENT)
    await files.writeNext(RECONFIGURED)
    equal(readFileSync(join(data, 'membership.next'), 'utf8'), printMembership(RECONFIGURED))
    await files.activate(RECONFIGURED)
    equal(readFileSync(join(data, 'membership'), 'utf8'), printMembership(RECONFIGURED))
    deepEqual(readdirSync(data), ['membership'])
    await openConfigFiles(start('reconfigEnabled=false'), configDisk, SILENT)
    deepEqual(readdirSync(data), [], 'the server lines of zoo.cfg count from then on')
  })
})

test('a reconfig that cannot be stored is refused', async () => {
  await withMember(async ({ data }, start) => {
    mkdirSync(join(data, 'membership.next.tmp'))
    await rejects(
      (await openConfigFiles(start(), configDisk, SILENT)).writeNext(RECONFIGURED),
      /EISDIR/,
    )
  })
})

test('the first configuration follows zoo.cfg, which may change while the member is down', async () => {
  await withMember(async ({ conf, data }, start) => {
    const files = await openConfigFiles(start(), configDisk, SILENT)
    const first = { ...RECONFIGURED, version: 0x1_0000_0000n }
    const cfg = join(conf, 'zoo.cfg')
    writeFileSync(cfg, Buffer.from(`\ufeff${readFileSync(cfg, 'utf8')}`, 'utf16le'))
    await files.writeNext(first)
    await files.activate(first)
    deepEqual(readdirSync(data), [])
    match(readFileSync(cfg, 'utf8'), /^dataDir=.*\n.*\ninitLimit=5\n/, 'in any encoding')
  })
})

test('a commit keeps a newer proposal, and removes an older one', async () => {
  for (const step of [1n, -1n]) {
    await withMember(async ({ conf, data }, start) => {
      const files = await openConfigFiles(start(), configDisk, SILENT)
      await files.writeNext({ ...RECONFIGURED, version: RECONFIGURED.version + step })
      await files.activate(RECONFIGURED)
      equal(readFileSync(join(data, 'membership'), 'utf8'), printMembership(RECONFIGURED))
      equal(readdirSync(data).includes('membership.next'), step > 0n)
      equal(readdirSync(conf).includes('zoo.cfg.dynamic.next'), step > 0n)
    })
  }
})

test('the voters of each recovery are kept, and the backup stays the original zoo.cfg', async () => {
  await withMember(async ({ conf, data }, start) => {
    const original = readFileSync(join(conf, 'zoo.cfg'), 'utf8')
    const files = await openConfigFiles(start(), configDisk, SILENT)
    for (const rest of ['server.2=b:1:2;3\nversion=200000000', 'version=300000000']) {
      const recovered = parseMembership(`${SERVER}\n${rest}`, false)
      await files.activate(recovered)
      equal(readFileSync(join(data, 'membership'), 'utf8'), printMembership(recovered))
    }
    equal(readFileSync(join(conf, 'zoo.cfg.bak'), 'utf8'), original)
  })
})

test('without reconfigEnabled, no file is written', async () => {
  await withMember(async ({ conf, data }, start) => {
    const files = await openConfigFiles(start('reconfigEnabled=false'), configDisk, SILENT)
    await files.writeNext(RECONFIGURED)
    await files.activate(RECONFIGURED)
    deepEqual([readdirSync(conf), readdirSync(data)], [['zoo.cfg'], []])
  })
})

test("a client port stays in zoo.cfg unless the member's own line has it", async () => {
  await withMember(async ({ conf }, start) => {
    const cfg = join(conf, 'zoo.cfg')
    const files = await openConfigFiles(start(), configDisk, SILENT)
    for (const [ports, kept] of [
      [';3', 'secureClientPort=4'],
      [';;4', 'clientPort=3'],
    ]) {
      writeFileSync(cfg, 'clientPort=3\nsecureClientPort=4\n')
      await files.activate(parseMembership(`server.0=b:1:2;3;4\nserver.1=a:1:2${ports}`, false))
      match(readFileSync(cfg, 'utf8'), new RegExp(`^${kept}\ndynamicConfigFile=`))
    }
  })
})

test('a reconfig is refused if its only copy fails, and the next one is tried again', async () => {
  await withMember(async ({ conf }, start) => {
    const files = new DynamicConfigFiles(
      configDisk,
      join(conf, 'zoo.cfg'),
      start().quorum!,
      undefined,
      SILENT,
    )
    mkdirSync(join(conf, 'zoo.cfg.dynamic.next.tmp'))
    await rejects(files.writeNext(RECONFIGURED), /EISDIR/)
    await files.activate(RECONFIGURED)
  })
})

test('a pinned observer keeps its own line, so that it can start again', async () => {
  await withMember(async ({ conf }, start) => {
    const cfg = join(conf, 'zoo.cfg')
    const voter = 'server.2=b:2888:3888:participant;2181'
    const settings = readFileSync(cfg, 'utf8').replace('participant', 'observer')
    writeFileSync(cfg, `${settings}${voter}\npeerType=observer\nobserver.pinned=true\n`)
    const files = await openConfigFiles(start(), configDisk, SILENT)
    const voters = parseMembership(`${voter}\nversion=100000005`, false)
    await files.writeNext(voters)
    await files.activate(voters)
    deepEqual(readdirSync(conf), ['zoo.cfg'])
    equal(start().quorum?.role, 'observer')
  })
})

test('a file that cannot be looked up is an error, and only a missing one is absent', async () => {
  await withMember(async ({ conf }, start) => {
    const next = join(conf, 'zoo.cfg.dynamic.next')
    equal(await configDisk.readText(next), undefined)
    const files = await openConfigFiles(start(), configDisk, SILENT)
    // Permissions do not stop root, but a link to itself does.
    symlinkSync(next, next)
    await rejects(files.writeNext(RECONFIGURED), /ELOOP/)
  })
})
