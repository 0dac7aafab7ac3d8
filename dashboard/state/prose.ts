/** Finds the commands and session ids in the text of a finding, which is written for terminals. */

export interface ProsePart {
  readonly kind: 'text' | 'code' | 'session'
  readonly text: string
}

/** Backticks inside a word aren't marks, because the word may be the name of a znode. */
const MARKED = /(?<=^|[\s(])`([^`\n]+)`(?=$|[\s.,:;)])|(?<=\b[Ss]ession )(0x[\da-f]+)\b/

export function proseParts(prose: string): readonly ProsePart[] {
  const kinds = ['text', 'code', 'session'] as const
  return prose.split(MARKED).flatMap((text, i) => (text ? { kind: kinds[i % 3]!, text } : []))
}
