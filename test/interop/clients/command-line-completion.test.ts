/** The scripts of `zk completion`, with the Tab key in interactive shells. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { typed } from '../../../cli/io/testing/run.ts'
import { until } from '../harness/wait.ts'
import { needProgram } from '../peers/command.ts'

/** What the user types before Tab, and what the shell adds. */
const CASES = [
  ['deletea', 'll'],
  ['-ser', 'ver'],
  ['-server a:1,b:2 --json doc', 'tor'],
  ['-server a:1 rm /a --dr', 'y-run'],
  ['du --by z', 'nodes'],
  ['get --bef', 'ore'],
  ['reconfig -mem', 'bers'],
  ['help hand', '-over'],
  ['import sav', 'ed.json'],
  ['-client-configuration sav', 'ed.json'],
] as const

const COMPINIT = 'autoload compinit; compinit -u -D'

for (const [shell, flags, setup] of [
  ['bash', '--norc', 'eval "$(cat _zk)"'],
  ['zsh', '-f', `${COMPINIT}; eval "$(cat _zk)"`],
  ['zsh', '-f', `fpath+=($PWD); ${COMPINIT}`],
] as const) {
  test(`${shell} completes commands, options, choices and files after ${setup}`, async t => {
    await needProgram(shell, [shell])
    const cwd = await mkdtemp(join(tmpdir(), 'zk-completion-'))
    await writeFile(join(cwd, '_zk'), (await typed('', [`completion ${shell}`])).out)
    await writeFile(join(cwd, 'saved.json'), '')
    const env = { ...process.env, TERM: 'vt100', HISTFILE: '' }
    // `script` gives the shell a terminal.
    const child = spawn('script', ['-qc', `${shell} ${flags} -i`, '/dev/null'], { cwd, env })
    t.after(async () => {
      child.kill('SIGKILL')
      await rm(cwd, { recursive: true })
    })
    let screen = ''
    child.stdout.on('data', (chunk: Buffer) => (screen += chunk.toString()))
    const enter = async (line: string): Promise<string | undefined> => {
      screen = ''
      child.stdin.write(`${line}\n`)
      const printed = (): string | undefined => /words=([^$]*);/.exec(screen)?.[1]
      await until(`the shell has run ${line}`, () => printed() !== undefined)
      return printed()
    }
    await enter(`${setup}; w=words; zk() { echo "$w=$*;"; }; zk`)
    for (const [start, rest] of CASES) assert.equal(await enter(`zk ${start}\t`), start + rest)
  })
}
