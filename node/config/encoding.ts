import { hasReplacementCharacter } from '../../lib/wire/utf8.ts'

export const EXPECTED_ENCODING = 'UTF-8, or UTF-16 with a byte order mark'

/**
 * Whether a value from a text file had bytes of another encoding. Guessing that encoding could
 * silently give a different password.
 */
export function isMisencoded(value: string): boolean {
  return hasReplacementCharacter(value) || value.includes('\0')
}

/** Names the first misencoded line of a file that holds only a value, such as a password. */
export function encodingProblem(text: string): string | undefined {
  const index = text.split('\n').findIndex(isMisencoded)
  return index < 0 ? undefined : `line ${index + 1}: expected ${EXPECTED_ENCODING}`
}
