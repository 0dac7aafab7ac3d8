import { fourLetter } from '../harness/four-letter.ts'

/** A member that greedy clients keep busy may answer this late. */
export const SLOW_MS = 60_000

/** Values of `mntr`, by their keys without `zk_`. */
export async function figures(port: number): Promise<(key: string) => number> {
  const text = await fourLetter(port, 'mntr', SLOW_MS)
  return key => Number(new RegExp(`^zk_${key}\\t(\\d+)`, 'm').exec(text)?.[1])
}

export async function isTreeFull(port: number): Promise<boolean> {
  const figure = await figures(port)
  return figure('memory_used_bytes') >= figure('memory_refusal_bytes')
}
