/** The verdict on a day, from several plays on each side. */
import type { ServerKind } from '../harness/server.ts'
import { type Outcome, tableOf, worseThan } from './compare.ts'

/**
 * A failure of zkcluster fails the day at once. Comparisons depend on timing, so the day passes if
 * zkcluster is no worse in the majority of `plays`. Plays that cannot change this are left out.
 */
export async function passes(
  playOn: (kind: ServerKind) => Promise<Outcome>,
  plays: number,
  print: (text: string) => void,
): Promise<boolean> {
  let good = 0
  let bad = 0
  while (good <= plays / 2 && bad < plays / 2) {
    const ours = await playOn('ours')
    const apache = await playOn('apache')
    const worse = worseThan(apache, ours)
    const lines = [
      `play ${good + bad + 1} of ${plays}`,
      ...tableOf(apache, ours),
      ...worse.map(text => `WORSE in ${text}`),
      ...(ours.failure === undefined ? [] : [`zkcluster FAILED in ${ours.failure}`]),
      ...(apache.failure === undefined ? [] : [`Apache failed in ${apache.failure}`]),
    ]
    print(lines.join('\n  '))
    if (ours.failure !== undefined) return false
    // A play in which Apache finished no step has compared nothing.
    if (worse.length === 0 && apache.steps.length > 0) good++
    else bad++
  }
  return good > plays / 2
}
