/** `npm start` as the README shows it. */
import { doesNotMatch, equal, match, notEqual } from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, dirname, join } from 'node:path'
import { createInterface } from 'node:readline'
import { after, test } from 'node:test'
import { Client, ok } from '../../../test/interop/harness/client.ts'

const REPOSITORY = join(import.meta.dirname, '..', '..', '..')
const START = /"start": "(.*)"/.exec(readFileSync(join(REPOSITORY, 'package.json'), 'utf8'))?.[1]

const dataDir = mkdtempSync(join(tmpdir(), 'zkcluster-laptop-'))
let started: ChildProcess | undefined
after(() => {
  // A failed test must not leave processes behind.
  if (started?.exitCode === null) signalAll(started, 'SIGKILL')
  rmSync(dataDir, { recursive: true, force: true })
})

/** A terminal sends signals to the whole process group, so to the members too. */
function signalAll({ pid }: ChildProcess, signal: NodeJS.Signals): void {
  if (pid !== undefined) process.kill(-pid, signal)
}

/** `2 leads (pid 16914)` of each member, by id. */
function membersIn(line: string): ReadonlyMap<number, { state: string; pid: number }> {
  const found = line.matchAll(/(\d+) (\w+) \(pid (\d+)\)/g)
  return new Map(
    [...found].map(([, id, state = '', pid]) => [Number(id), { state, pid: Number(pid) }]),
  )
}

/** Waits for a matching line of output after the previous one. */
function linesOf({ stdout }: ChildProcess): (is: (line: string) => boolean) => Promise<string> {
  const lines = createInterface({ input: stdout! })[Symbol.asyncIterator]()
  const seen: string[] = []
  return async isIt => {
    for (;;) {
      const { value, done } = await lines.next()
      if (done === true) throw new Error(`it ended after\n${seen.join('\n')}`)
      seen.push(value)
      if (isIt(value)) return value
    }
  }
}

test('a killed leader is restarted, with all data', {
  timeout: 90_000,
}, async () => {
  started = spawn(`${START} --observers 0 --data '${dataDir}'`, {
    cwd: REPOSITORY,
    shell: true,
    env: { ...process.env, PATH: `${dirname(process.execPath)}${delimiter}${process.env['PATH']}` },
    detached: true,
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  const ended = once(started, 'exit')
  const lineWith = linesOf(started)
  const allServe = async (): Promise<ReturnType<typeof membersIn>> => {
    const isWhole = (line: string): boolean => {
      const states = [...membersIn(line).values()].map(({ state }) => state)
      return states.sort().join(' ') === 'follows follows leads'
    }
    return membersIn(await lineWith(isWhole))
  }

  const before = await allServe()
  const connect = await lineWith(line => line.includes('connect:'))
  const ports = [...connect.matchAll(/127\.0\.0\.1:(\d+)/g)].map(([, port]) => Number(port))
  equal(ports.length, 3)
  const [id, leader] = [...before].find(([, { state }]) => state === 'leads')!
  const log = readFileSync(join(dataDir, 'member-1', 'member.log'), 'utf8').split('\n')
  const early = log.filter(line => line.includes('"serving"') && !line.includes('"role"'))
  equal(early.length, 0, 'a member reports that it serves once it does')
  const writer = await Client.connect(ports[id - 1]!)
  ok(await writer.create('/greeting', { data: 'hello' }))
  await writer.close()

  const [slowId, slow] = [...before].find(([, { state }]) => state === 'follows')!
  process.kill(slow.pid, 'SIGSTOP')
  const late = await lineWith(line => line.includes('(pid ') && !line.includes(`${slowId} follows`))
  process.kill(slow.pid, 'SIGCONT')
  match(late, new RegExp(`${slowId} does not answer`))
  await allServe()

  process.kill(leader.pid, 'SIGKILL')
  match(await lineWith(line => line.includes('SIGKILL')), new RegExp(`member ${id} ended`))
  notEqual((await allServe()).get(id)?.pid, leader.pid)
  const reader = await Client.connect(ports[id - 1]!)
  equal(Buffer.from(ok(await reader.getData('/greeting')).data ?? []).toString(), 'hello')
  await reader.close()

  for (const { pid } of before.values()) if (pid !== leader.pid) process.kill(pid, 'SIGQUIT')
  signalAll(started, 'SIGINT')
  equal((await ended)[0], 0)
  for (const member of [1, 2, 3]) {
    const end = readFileSync(join(dataDir, `member-${member}`, 'member.log'), 'utf8')
    match(end, /"stopped"/)
    equal(
      end.includes('"alive"'),
      member !== id,
      'a member survives SIGQUIT, which prints threads in Java',
    )
    doesNotMatch(
      end,
      /no other voter has taken the leadership over/,
      'no member waits for others that stop too',
    )
  }
})

test('when `npm start` ends, its members end, too', { timeout: 60_000 }, async () => {
  const main = join(REPOSITORY, 'node', 'main.ts')
  const options = ['--observers', '0', '--data', dataDir]
  const ways: readonly (readonly [NodeJS.Signals, string, readonly string[]])[] = [
    ['SIGKILL', process.execPath, [main, '--laptop', ...options]],
    // npm passes the signal on to a shell.
    ['SIGTERM', 'npm', ['start', '--', ...options]],
  ]
  for (const [signal, program, args] of ways) {
    const stdio = ['ignore', 'pipe', 'inherit'] as const
    started = spawn(program, args, { cwd: REPOSITORY, detached: true, stdio: [...stdio] })
    const members = membersIn(await linesOf(started)(line => line.includes(' leads ')))
    started.kill(signal)
    for (const { pid } of members.values()) {
      while (isRunning(pid)) await new Promise(resolve => setTimeout(resolve, 10))
    }
  }
  started = undefined
})

test('a disk without space for the logs does not end the ensemble', {
  skip: process.platform !== 'linux',
  timeout: 60_000,
}, async t => {
  const folder = mkdtempSync(join(tmpdir(), 'zkcluster-laptop-'))
  t.after(() => rmSync(folder, { recursive: true, force: true }))
  mkdirSync(join(folder, 'member-1'))
  symlinkSync('/dev/full', join(folder, 'member-1', 'member.log'))
  const main = join(REPOSITORY, 'node', 'main.ts')
  const args = [main, '--laptop', '--observers', '0', '--data', folder]
  started = spawn(process.execPath, args, { detached: true, stdio: ['ignore', 'pipe', 'ignore'] })
  const ended = once(started, 'exit')
  await linesOf(started)(line =>
    [...membersIn(line).values()].some(({ state }) => state === 'leads'),
  )
  signalAll(started, 'SIGINT')
  equal((await ended)[0], 0)
})

test('an ensemble keeps its ports while its members are not listening', {
  timeout: 60_000,
}, async t => {
  const main = join(REPOSITORY, 'node', 'main.ts')
  const addresses: string[] = []
  for (const name of ['first', 'second']) {
    const args = [main, '--laptop', '--observers', '0', '--data', join(dataDir, name)]
    const child = spawn(process.execPath, args, { detached: true })
    const ended = once(child, 'exit')
    t.after(async () => {
      signalAll(child, 'SIGKILL')
      await ended
    })
    await linesOf(child)(line => line.includes('are starting'))
    // The members are still loading, and stay that way.
    signalAll(child, 'SIGSTOP')
    const folder = join(dataDir, name, 'member-1')
    const files = readdirSync(folder).filter(file => file.startsWith('zoo.cfg'))
    const settings = files.map(file => readFileSync(join(folder, file), 'utf8')).join('\n')
    addresses.push(/^server\.1=.*/m.exec(settings)![0])
  }
  notEqual(addresses[0], addresses[1])
})

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0)
  } catch {
    return false
  }
}
