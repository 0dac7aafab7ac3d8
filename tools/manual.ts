/** Reads commands from the manual, so that tests run what a reader would type. */
import { ok } from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'

/** The blocks of shell commands between a heading of a page in docs/ and the next heading. */
export function commandBlocks(page: string, heading: string): readonly string[] {
  const text = readFileSync(join(import.meta.dirname, '..', 'docs', page), 'utf8')
  const section = text.split(/^#+ /m).find(each => each.startsWith(`${heading}\n`)) ?? ''
  const blocks = [...section.matchAll(/^```sh\n(.*?)^```$/gms)].map(([, block = '']) => block)
  ok(blocks.length > 0, `${page} has no commands under "${heading}"`)
  return blocks
}
