/**
 * Splits a line like zkCli.sh: into words separated by blanks, or enclosed in single or double
 * quotes.
 */

const WORD = /\s*([^"'\s]\S*|"[^"]*"|'[^']*')\s*/g

export function splitIntoWords(line: string): readonly string[] {
  return [...line.matchAll(WORD)].map(([, word = '']) => word.replace(/^(["'])(.*)\1$/s, '$2'))
}
