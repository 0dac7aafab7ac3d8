/** Every configuration key must have an effect in the code. */
import { deepStrictEqual, ok } from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { test } from 'node:test'

const KEYS = 'node/config/keys/'

/** serverCnxnFactory has only one valid value, so it is checked but not used. */
const ONLY_CHECKED = ['factory']

/** Words in the code of a member outside these folders or files. */
function wordsBesides(...excluded: readonly string[]): ReadonlySet<string> {
  const files = globSync('node/**/*.ts').filter(
    file => !(file.endsWith('.test.ts') || excluded.some(each => file.startsWith(each))),
  )
  const words = new Set(files.flatMap(file => readFileSync(file, 'utf8').match(/\w+/g) ?? []))
  ok(words.size > 1000, 'the check found nothing to check')
  return words
}

function fieldsIn(files: readonly string[], field: RegExp): string[] {
  const source = files.map(file => readFileSync(file, 'utf8')).join('\n')
  return [...source.matchAll(field)].map(match => match[1] ?? '')
}

test('every field of the configuration is used', () => {
  const fields = fieldsIn(['node/config/config.ts'], /readonly (\w+):/g)
  ok(fields.length > 40)
  const words = wordsBesides('node/config/')
  deepStrictEqual(
    [...new Set(fields)].filter(field => !words.has(field)),
    [],
  )
})

test('every key sets a field', () => {
  const fields = fieldsIn(globSync(`${KEYS}*.ts`), /^ {2}(\w+): Key</gm)
  ok(fields.length > 150)
  const words = wordsBesides(KEYS)
  deepStrictEqual(
    [...new Set(fields)].filter(field => !words.has(field)),
    ONLY_CHECKED,
  )
})
