/** `zk log` and `zk snapshot` with whole and damaged files of Apache's servers. */

import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { after, test } from 'node:test'
import { Terminal } from '../terminal.ts'
import { type Printed, typed } from '../testing/run.ts'
import { runSnapshotToolkit } from './snapshot-toolkit.ts'
import { runTxnLogToolkit } from './txn-log-toolkit.ts'

const FILES = join(import.meta.dirname, '../../../node/storage/testdata')
const WHOLE = `${FILES}/disk/snapshot.100000023`
const FOLDER = mkdtempSync(join(tmpdir(), 'zkcluster-disk-'))
after(() => rmSync(FOLDER, { recursive: true }))

const zk = async (line: string): Promise<Printed> => await typed('', [line])

void test('log --check reports the readable part, and where the damage is', async () => {
  const check = async (name: string): Promise<readonly [string, number]> => {
    const { out, exitCode } = await zk(`log --check ${FILES}/recovery/${name}`)
    return [out.replaceAll(`${FILES}/recovery/${name}/`, ''), exitCode]
  }
  const whole = 'log.100000001: 35 transactions, 0x100000001 to 0x100000023; readable to byte 3506'
  assert.deepEqual(await check('00-ok'), [`${whole} of 3570\n`, 0])
  const [torn, tornCode] = await check('03-cut-before-EOR')
  assert.match(torn, /34 transactions.* to byte 3445 of 3505; the last record is incomplete/)
  assert.equal(tornCode, 0)
  const [flipped, flippedCode] = await check('11-middle-bitflip')
  assert.match(flipped, /35 transactions.*\n {2}the checksum of 0x10000000b is wrong.*byte 966\n$/)
  assert.equal(flippedCode, 1)
  const [zeros] = await check('12-middle-zeros')
  assert.match(zeros, /10 transactions.*to byte 966 of 3570; what follows is damaged\n/)
  const [gap] = await check('14-two-files-first-torn')
  assert.match(gap, /0x10000000d follows 0x10000000b, so transactions are missing/)
})

void test('du reads a snapshot of Apache, and refuses a file that is none', async () => {
  const { out, exitCode } = await zk(`du --snapshot ${WHOLE}`)
  assert.match(out, /^\/ has \d+ znodes with .*\n\nMEMORY +BYTES +ZNODES +PART +SUBTREE\n/)
  assert.equal(exitCode, 0)
  const folder = mkdtempSync(join(FOLDER, 'one-'))
  writeFileSync(join(folder, 'snapshot.23'), readFileSync(WHOLE))
  assert.match((await zk(`du --snapshot ${folder}`)).err, /snapshot\.23\n.*transaction logs/)
  const wrong = await zk(`du --snapshot ${FILES}/disk/log.100000001`)
  assert.deepEqual([wrong.out, wrong.exitCode], ['', 1])
  assert.match(wrong.err, /DAMAGED/)
})

void test('log --path prints the changes of a path, also as lines of JSON', async () => {
  const { out } = await zk(`log --path /c2 ${FILES}/disk/log.100000001`)
  assert.match(
    out,
    /^2026-11-22T11:56:47\.698Z {2}0x100000006 {2}0x1000010238a0000 {2}create2 \/c2 /,
  )
  assert.equal(out.trim().split('\n').length, 3)
  const json = await zk(`log --json --path /c2 ${FILES}/disk/log.100000001`)
  const lines = json.out.trim().split('\n')
  const [create, acl, report] = lines.map(line => JSON.parse(line) as Record<string, unknown>)
  assert.deepEqual([create?.['data'], acl?.['type']], ['c2data', 'setACL'])
  assert.deepEqual([report?.['transactions'], report?.['problems']], [35, []])
})

void test('log compares the logs of two members', async () => {
  const [cut, more] = ['after-TRUNC-to-100000023', 'before-TRUNC']
  const files = [cut, more].map(name => `${FILES}/disk/log.100000001.${name}`)
  const { out, exitCode } = await zk(`log --compare ${files.join(' ')}`)
  assert.match(out, /: 35 the same in both\n.*: 4 only in .*before-TRUNC\nOne history/)
  assert.equal(exitCode, 0)
  // What is damaged in one of them is not simply missing there.
  const [zeros, whole] = ['12-middle-zeros', '00-ok'].map(name => `${FILES}/recovery/${name}`)
  const damaged = await zk(`log --compare ${zeros} ${whole}`)
  assert.match(damaged.out, /: 10 the same in both\n[^]*more data follows: .*12-middle-zeros/)
  assert.equal(damaged.exitCode, 1)
})

void test('snapshot reads all compression methods, and truncated files', async () => {
  const all = await zk(`snapshot --check ${WHOLE} ${WHOLE}.gz ${WHOLE}.snappy`)
  assert.equal(all.out.match(/: whole; 23 znodes .* up to 0x100000023$/gm)?.length, 3, all.out)
  for (const [suffix, bytes] of [
    ['', 1500],
    ['.gz', 400],
  ] as const) {
    const file = join(FOLDER, `cut${suffix}`)
    writeFileSync(file, readFileSync(WHOLE + suffix).subarray(0, bytes))
    const { out, exitCode } = await zk(`snapshot --check ${file}`)
    assert.match(out, /: DAMAGED \(.*\); readable to byte 1\d\d\d, unpacked: 1\d znodes /)
    assert.equal(exitCode, 1)
  }
})

void test('snapshot --path shows which files contain a znode', async () => {
  const older = `${FILES}/disk/snapshot.0`
  const { out, err, exitCode } = await zk(`snapshot --path /c2 ${older} ${WHOLE}`)
  assert.match(out, /^.*snapshot\.0: whole.*\n\/c2 {2}"c2data" .*\n.*: whole.*\n$/)
  assert.deepEqual([err, exitCode], [`${older} has no /c2\n`, 1])
})

void test('snapshot compares two files, and exports in the format of import', async () => {
  const older = `${FILES}/disk/snapshot.100000016.received-by-SNAP-sync`
  const { out, exitCode } = await zk(`snapshot --compare --path /a ${older} ${WHOLE}`)
  assert.match(out, /^\+ \/a\/w-0000000007$/m)
  assert.match(out, /\n5 znodes differ\n$/)
  assert.equal(exitCode, 1)
  const isNew = await zk(`snapshot --compare --path /w-0000000007 ${older} ${WHOLE}`)
  assert.match(isNew.out, /^\+ \/w-0000000007\n/)
  const none = await zk(`snapshot --compare --path /none ${older} ${WHOLE}`)
  assert.deepEqual([none.err, none.exitCode], ['Neither snapshot has /none\n', 1])
  const exported = await zk(`snapshot --export --path /cont ${WHOLE}`)
  const { znodes } = JSON.parse(exported.out) as { znodes: { path: string; mode?: string }[] }
  assert.deepEqual(
    znodes.map(({ path, mode }) => [path, mode]),
    [
      ['/', 'container'],
      ['/kid', undefined],
    ],
  )
})

void test('a missing or invalid file causes an error of one line', async () => {
  const missing = await zk(`log ${FOLDER}/none`)
  assert.deepEqual([missing.err, missing.exitCode], [`${FOLDER}/none: no such file or folder\n`, 1])
  const other = await zk(`log ${import.meta.filename}`)
  assert.match(other.out, /0 transactions; readable to byte 0 .*\n {2}log has magic number/)
  assert.match((await zk(`snapshot ${import.meta.filename}`)).out, /DAMAGED \(snapshot has magic/)
})

void test('the toolkit asks before it corrects a checksum', async () => {
  const file = join(FOLDER, 'log.100000001')
  writeFileSync(file, readFileSync(`${FILES}/recovery/11-middle-bitflip/log.100000001`))
  const recover = async (answers: string): Promise<string> => {
    let out = ''
    const stream = { write: (text: string) => (out += text) }
    const input = Readable.from([answers])
    await runTxnLogToolkit(['-r', file], new Terminal(stream, stream), input).catch(
      (error: unknown) => (out += (error as Error).message),
    )
    rmSync(`${file}.fixed`)
    return out
  }
  assert.match(await recover('x\nno\n'), /(Would you like to fix it .*\? ){2}EOF.*\n.* 0 fixed/)
  assert.match(await recover('Yes\n'), /\? EOF reached after 35 txns\.\n.* with 1 fixed CRC/)
  assert.match(await recover(''), /\? Recovery aborted\.$/)
})

/** The output of a toolkit, followed by its exit code. */
async function toolkit(run: typeof runTxnLogToolkit, line: string, answers = ''): Promise<string> {
  let out = ''
  const stream = { write: (text: string) => (out += text) }
  const exitCode = await run(
    line.split(' '),
    new Terminal(stream, stream),
    Readable.from([answers]),
  )
  return `${out}${exitCode}`
}

void test('a copy of a log is private, replaces no file, and hides damage only on request', async () => {
  const file = join(FOLDER, 'flipped')
  writeFileSync(file, readFileSync(`${FILES}/recovery/11-middle-bitflip/log.100000001`))
  for (const [options, suffix, count, code] of [
    ['-r -y', 'fixed', 35, 0],
    ['-r', 'fixed', 35, 1],
    ['-c -z 0x10000000c', 'chopped4294967308', 12, 1],
  ] as const) {
    const copy = `${file}.${suffix}`
    await toolkit(runTxnLogToolkit, `${options} ${file}`, 'no\n')
    await assert.rejects(toolkit(runTxnLogToolkit, `${options} ${file}`), /already exists/)
    const { out, exitCode } = await zk(`log ${copy}`)
    assert.ok(out.includes(`: ${count} transactions`), out)
    assert.deepEqual(
      [exitCode, out.includes('DAMAGED'), statSync(copy).mode & 0o077],
      [code, code === 1, 0],
    )
    rmSync(copy)
  }
  assert.match(
    await toolkit(runTxnLogToolkit, `${FILES}/recovery/12-middle-zeros/log.100000001`),
    /format version 2\n.*more data follows.*\n1$/s,
  )
  await assert.rejects(toolkit(runTxnLogToolkit, WHOLE), { exitCode: 2 })
})

void test('a folder stands for its newest snapshot, and damage fails each command', async () => {
  const folder = mkdtempSync(join(FOLDER, 'two-'))
  const cut = join(folder, 'snapshot.10')
  writeFileSync(join(folder, 'snapshot.f'), readFileSync(WHOLE))
  writeFileSync(cut, readFileSync(WHOLE).subarray(0, 1500))
  for (const line of [
    `snapshot --export ${folder}`,
    `du --snapshot ${folder}`,
    `snapshot --compare ${cut} ${cut}`,
    `snapshot --check ${folder}`,
  ])
    assert.equal((await zk(line)).exitCode, 1, line)
  assert.equal((await zk(`snapshot --compare ${WHOLE} ${WHOLE}.gz`)).exitCode, 0)
  assert.match(await toolkit(runSnapshotToolkit, cut), /dataLength = .*is damaged.*\n1$/s)
  assert.match(await toolkit(runSnapshotToolkit, `-d ${WHOLE}`), / data = .*\n0$/s)
  assert.match(await toolkit(runSnapshotToolkit, `-json ${WHOLE}`), /^\[1,0,.*\]0$/)
  await assert.rejects(toolkit(runSnapshotToolkit, `-d -json ${WHOLE}`), { exitCode: 2 })
})
