/** The process of a cloud's emulator. */
import { readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { startLogged } from '../harness/logged-process.ts'
import { until } from '../harness/wait.ts'

export interface Emulator {
  readonly endpoint: string
  /** The variables that lead `zk` to it and nowhere else. */
  readonly env: Readonly<Record<string, string>>
  readonly stop: () => Promise<void>
}

/** Waits until `createBucket` succeeds. The returned function also deletes the folder. */
export async function runEmulator(
  program: string,
  args: readonly string[],
  folder: string,
  createBucket: () => Promise<unknown>,
  env: Emulator['env'] = {},
): Promise<Emulator['stop']> {
  const log = join(folder, 'server.log')
  const { child, exited } = startLogged(program, args, log, {
    cwd: folder,
    env: { ...process.env, ...env },
  })
  const kill = (): void => void child.kill('SIGKILL')
  process.once('exit', kill)
  const hasBucket = () =>
    createBucket().then(
      () => true,
      () => false,
    )
  await until('the emulator has a bucket', hasBucket, 90_000, 250).catch((cause: unknown) => {
    kill()
    throw new Error(readFileSync(log, 'utf8').slice(-3000), { cause })
  })
  return async () => {
    kill()
    await exited
    process.off('exit', kill)
    rmSync(folder, { recursive: true, force: true })
  }
}
