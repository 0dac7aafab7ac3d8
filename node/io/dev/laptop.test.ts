/** `npm start` as the README shows it. */
import { doesNotMatch, equal, match, notEqual } from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, dirname, join } from 'node:path'
import { createInterface } from 'node:readline'
import { after, type TestContext, test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { Client, ok } from '../../../test/interop/harness/client.ts'

const REPOSITORY = join(import.meta.dirname, '..', '..', '..')
const START = /"start": "(.*)"/.exec(readFileSync(join(REPOSITORY, 'package.json'), 'utf8'))?.[1]

const MAIN = join(REPOSITORY, 'node', 'main.ts')
/** Each test loads the sources in at least four processes, while other tests need the cores too. */
const timeout = 300_000

const dataDirs = mkdtempSync(join(tmpdir(), 'zkcluster-laptop-'))
after(() => rmSync(dataDirs, { recursive: true, force: true }))

const newDataDir = (): string => mkdtempSync(join(dataDirs, 'data-'))
const optionsFor = (dataDir: string): string[] => ['--observers', '0', '--data', dataDir]

/** Starts a process group that ends with the test, even if only the members are left of it. */
function launch(t: TestContext, program: string, args: readonly string[]): ChildProcess {
  const child = spawn(program, args, {
    cwd: REPOSITORY,
    env: { ...process.env, PATH: `${dirname(process.execPath)}${delimiter}${process.env['PATH']}` },
    detached: true,
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  t.after(async () => {
    signalAll(child, 'SIGKILL')
    await endOfAll(child)
  })
  return child
}

function launchLaptop(t: TestContext, dataDir: string): ChildProcess {
  return launch(t, process.execPath, [MAIN, '--laptop', ...optionsFor(dataDir)])
}

async function endOfAll(child: ChildProcess): Promise<void> {
  while (signalAll(child, 0)) await setTimeout(10)
}

/**
 * Sends a signal to the whole process group, as a terminal does, so to the members too. Returns
 * false if no process of the group is left.
 */
function signalAll({ pid }: ChildProcess, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(-pid!, signal)
  } catch {
    return false
  }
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

test('a killed leader is restarted, with all data', { timeout }, async t => {
  const dataDir = newDataDir()
  const started = launch(t, 'sh', ['-c', `${START} "$@"`, 'sh', ...optionsFor(dataDir)])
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

test('when `npm start` ends, its members end, too', { timeout }, async t => {
  // Without `--ignore-scripts`, npm would build the dashboard while other tests write to dist/.
  const started = launch(t, 'npm', ['start', '--ignore-scripts', '--', ...optionsFor(newDataDir())])
  await linesOf(started)(line => line.includes(' leads '))
  // npm passes the signal on to a shell.
  started.kill('SIGTERM')
  await endOfAll(started)
})

for (const [state, text] of [
  ['serve', ' leads '],
  ['are still loading', 'are starting'],
] as const) {
  test(`members that ${state} end when their parent is killed`, { timeout }, async t => {
    const started = launchLaptop(t, newDataDir())
    await linesOf(started)(line => line.includes(text))
    started.kill('SIGKILL')
    await endOfAll(started)
  })
}

test('a disk without space for the logs does not end the ensemble', {
  skip: process.platform !== 'linux',
  timeout,
}, async t => {
  const dataDir = newDataDir()
  mkdirSync(join(dataDir, 'member-1'))
  symlinkSync('/dev/full', join(dataDir, 'member-1', 'member.log'))
  const started = launchLaptop(t, dataDir)
  const ended = once(started, 'exit')
  await linesOf(started)(line => line.includes(' leads '))
  signalAll(started, 'SIGINT')
  equal((await ended)[0], 0)
})

test('an ensemble keeps its ports while its members are not listening', { timeout }, async t => {
  const addresses: string[] = []
  for (const dataDir of [newDataDir(), newDataDir()]) {
    const started = launchLaptop(t, dataDir)
    await linesOf(started)(line => line.includes('are starting'))
    // The members are still loading, and stay that way.
    signalAll(started, 'SIGSTOP')
    const folder = join(dataDir, 'member-1')
    const files = readdirSync(folder).filter(file => file.startsWith('zoo.cfg'))
    const settings = files.map(file => readFileSync(join(folder, file), 'utf8')).join('\n')
    addresses.push(/^server\.1=.*/m.exec(settings)![0])
  }
  notEqual(addresses[0], addresses[1])
})
