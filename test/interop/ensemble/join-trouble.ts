/** What `zk health` says about a member that can't join its ensemble. */
import { zk } from '../backups/commands.ts'
import { until } from '../harness/wait.ts'
import type { Member } from './ensemble.ts'

/** A member names its problem only after five seconds, because most are over by then. */
export async function awaitJoinTrouble({ port }: Member, reason: RegExp): Promise<void> {
  let said = ''
  const isNamed = async (): Promise<boolean> => {
    const { stdout, stderr } = await zk({}, '-server', `127.0.0.1:${port}`, 'health')
    said = stdout + stderr
    return reason.test(said)
  }
  await until(`zk health says ${reason}`, isNamed, 60_000, 1000).catch((error: unknown) => {
    throw new Error(`${String(error)}\n${said}`)
  })
}
