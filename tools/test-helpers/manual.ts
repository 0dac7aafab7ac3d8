/** Reads commands from the manual, so that tests run what a reader would type. */
import { ok } from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'

/** The code blocks of a page in docs/, by the heading above them. */
export function commandsByHeading(
  page: string,
  language: string = 'sh',
): ReadonlyMap<string, readonly string[]> {
  const text = readFileSync(join(import.meta.dirname, '..', '..', 'docs', page), 'utf8')
  const found = new Map<string, readonly string[]>()
  for (const section of text.split(/^#+ /m)) {
    const blocks = [...section.matchAll(/^ *```(\w*)\n(.*?)^ *```$/gms)]
      .filter(([, tag]) => tag === language)
      .map(([, , block = '']) => block)
    if (blocks.length > 0) found.set(section.slice(0, section.indexOf('\n')), blocks)
  }
  return found
}

/** The code blocks between a heading and the next one. */
export function commandBlocks(
  page: string,
  heading: string,
  language: string = 'sh',
): readonly string[] {
  const blocks = commandsByHeading(page, language).get(heading)
  ok(blocks !== undefined, `${page} has no commands under "${heading}"`)
  return blocks
}
