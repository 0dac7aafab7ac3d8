/** Measures one run of a program. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import type { Scene } from './scene.ts'

export interface Sample {
  /** User and system time of all threads. */
  readonly cpuMs: number
  readonly wallMs: number
  readonly peakMib?: number
  readonly roundTrips?: number
  /** What the program has printed as errors, if it has failed. */
  readonly failure?: string
}

/** How a case is run. */
export interface Setup {
  /** The folder with the programs of the measured build. */
  readonly programs: string
  /** Whether to use the scene's links, which are slow and count round trips. */
  readonly isFar: boolean
  /** The words that start a program under a memory limit, if there is one. */
  readonly prefix: readonly string[]
}

export interface Case {
  readonly name: string
  /**
   * What a case depends on, which decides how often it runs: on every tree, on the wide tree in
   * both sizes, or only once.
   */
  readonly varies: 'tree' | 'size' | 'never'
  /** Whether its requests go over the links if they are asked to. */
  readonly usesLink: boolean
  readonly run: (scene: Scene, setup: Setup) => Promise<Sample>
  readonly peer?:
    | { readonly name: string; readonly run: (scene: Scene) => Promise<Sample> }
    | undefined
}

interface Program {
  readonly input?: string | undefined
  /** The exit codes of a run that has done its work. Default: only 0. */
  readonly exitCodes?: readonly number[] | undefined
}

/** Runs a program in the scene's folder under GNU time. Its output is read and dropped. */
export async function measure(
  { folder }: Scene,
  words: readonly string[],
  { input = '', exitCodes = [0] }: Program = {},
): Promise<Sample> {
  const report = join(folder, 'time.txt')
  const beganMs = performance.now()
  // The variables of `zk` could name other servers or credentials.
  const env = Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !name.startsWith('ZK_')),
  )
  const child = spawn('time', ['-f', '%U %S %M', '-o', report, ...words], { cwd: folder, env })
  child.stdin.on('error', () => {}).end(input)
  child.stdout.resume()
  const [errors, [code]] = await Promise.all([text(child.stderr), once(child, 'close')])
  const wallMs = performance.now() - beganMs
  const figures = readFileSync(report, 'utf8').trim().split('\n').at(-1)!.split(' ').map(Number)
  const [user = 0, system = 0, peakKib = 0] = figures
  const sample = { cpuMs: 1000 * (user + system), wallMs, peakMib: peakKib / 1024 }
  if (exitCodes.includes(code as number)) return sample
  return { ...sample, failure: `exit code ${code}: ${errors.slice(-500)}` }
}
