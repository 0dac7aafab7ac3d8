/**
 * Unmodified Curator and kazoo, with a session on every member. In each round a session takes
 * a lock, wins an election, registers itself and sees that in its cache. A program prints
 * `HOST round` or `HOST error TEXT`, and ends with its input.
 */
import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { until } from '../harness/wait.ts'
import { javaProgram } from '../peers/compiled.ts'
import { curatorClassPath } from '../peers/curator.ts'
import { kazooPython } from '../peers/kazoo.ts'

const JAVA_FLAGS = ['-Xmx128m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1']
const ROUND_MS = 90_000

export class Bystanders {
  readonly #programs: ChildProcess[] = []
  readonly #rounds = new Map<string, number>()
  readonly #errors: string[] = []

  async start(hosts: readonly string[]): Promise<void> {
    const source = join(import.meta.dirname, 'CuratorBystander.java')
    const classPath = await javaProgram(source, await curatorClassPath())
    this.#run('Curator', 'java', [...JAVA_FLAGS, '-cp', classPath, 'CuratorBystander'], hosts)
    const script = join(import.meta.dirname, 'kazoo_bystander.py')
    this.#run('kazoo', await kazooPython(), ['-B', script], hosts)
    await this.awaitRounds(1)
  }

  /** Fails if any of them has ever seen an error or lost its connection. */
  async awaitRounds(count: number): Promise<void> {
    const before = [...this.#rounds]
    const isDone = (): boolean =>
      this.#errors.length > 0 ||
      before.every(([name, rounds]) => this.#rounds.get(name)! >= rounds + count)
    await until('every bystander completes its rounds', isDone, ROUND_MS)
    assert.deepEqual(this.#errors, [])
  }

  stop(): void {
    for (const program of this.#programs) program.kill('SIGKILL')
  }

  #run(library: string, command: string, args: readonly string[], hosts: readonly string[]): void {
    const program = spawn(command, [...args, ...hosts], { stdio: ['pipe', 'pipe', 'ignore'] })
    this.#programs.push(program)
    for (const host of hosts) this.#rounds.set(`${library} ${host}`, 0)
    createInterface({ input: program.stdout }).on('line', line => {
      const [host, event] = line.split(' ')
      const name = `${library} ${host}`
      if (event === 'round') this.#rounds.set(name, this.#rounds.get(name)! + 1)
      if (event === 'error') this.#errors.push(`${library} ${line}`)
    })
  }
}
