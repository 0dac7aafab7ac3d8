import { deepEqual, equal } from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { COMMAND_NAMES } from '../../cli/io/command-catalog.ts'
import { COMMANDS_PATH, renderCommands } from './gen-commands.ts'

test('docs/reference/commands.md matches the help; npm run generate rewrites it', () => {
  equal(readFileSync(COMMANDS_PATH, 'utf8'), renderCommands())
})

test('every command has a section', () => {
  const sections = renderCommands().match(/(?<=^### ).*/gm) ?? []
  deepEqual(sections.toSorted(), COMMAND_NAMES)
})
