/** The lines of ../program.ts, for the programs in Node.js. */
import { createInterface } from 'node:readline'

export type Verbs = Readonly<Record<string, (path: string) => Promise<unknown>>>
type Open = (hosts: string, timeoutMs: number, say: (what: string) => void) => Promise<Verbs>

/** Serves until the input ends. */
export async function serve(open: Open): Promise<never> {
  const sessions = new Map<string, Verbs>()
  for await (const line of createInterface({ input: process.stdin })) {
    const [name = '', verb = '', number = '', text = ''] = line.split(' ')
    const say = (what: string): void => console.log(`${process.hrtime.bigint()} ${name} ${what}`)
    if (verb === 'open') {
      sessions.set(name, await open(text, Number(number), say))
      continue
    }
    sessions.get(name)![verb]!(text).then(
      () => say(`answer ${number} 0`),
      () => say(`answer ${number} -1`),
    )
  }
  process.exit(0)
}
