import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { test } from 'node:test'
import { spelledOptions } from '../help.ts'
import { COMMAND_FORMS, COMMAND_GROUPS, COMMAND_NAMES, PROGRAM_USAGE } from './command-catalog.ts'
import { typed } from './testing/run.ts'

test('help describes one command, without a connection', async () => {
  for (const line of ['help cp', 'cp --help', 'cp -h', 'cp /a --help']) {
    const { out, exitCode } = await typed('', [line])
    assert.match(
      out,
      /^\tcp \[--dry-run\] .*\n\t\tcopies a subtree.*\n\n\t--dry-run +lists what/,
      line,
    )
    assert.equal(exitCode, 0)
  }
  const unknown = await typed('', ['help fly'])
  assert.match(unknown.err, /^Command not found: fly\n/)
})

test('help explains every option of a usage line', () => {
  for (const form of [PROGRAM_USAGE, ...COMMAND_FORMS]) {
    const options = spelledOptions([form])
    for (const word of form.usage.split(/[\s[\]|]/).filter(each => /^--?\w/.test(each))) {
      assert.ok(options.get(word)?.does, `${form.name} ${word}`)
    }
  }
})

test('a wrong option gets a message with the usage of its command', async () => {
  for (const [line, message] of [
    ['rm -rf /a', /^rm has no option -r\n {2}rm \[--dry-run\].*\n {2}`rm --help` explains/],
    ['rm --force=1 /a', /^rm has no option --force\n/],
    ['ls --constructor /', /^ls has no option --constructor\n/],
    ['set /a -h', /^set has no option -h\n/],
    ['set /a -5', /begins with a dash after --\n$/],
    ['rm --dry-run=no /a', /^--dry-run takes no value\n/],
    ['tree --depth', /^--depth needs a value: levels\n/],
  ] as const) {
    const { err, exitCode } = await typed('', [line])
    assert.match(err, message)
    assert.equal(exitCode, 1)
  }
})

test('bash completes commands, their options, and the values of those', async () => {
  const cases = {
    'zk -server a:1 listq': 'listquota',
    'zk -r rm /a --dr': '--dry-run',
    'zk du --by z': 'znodes',
    'zk -ser': '-server',
  }
  const calls = Object.keys(cases).map(
    line => `COMP_LINE='${line}' COMP_POINT=${line.length} _zk; echo $COMPREPLY\n`,
  )
  const input = (await typed('', ['completion bash'])).out + calls.join('')
  assert.deepEqual(
    execFileSync('bash', ['--norc'], { input, encoding: 'utf8' }).trim().split('\n'),
    Object.values(cases),
  )
})

test('each argument that is called a path may be relative', () => {
  for (const {
    name,
    usage,
    pathAt,
  } of COMMAND_FORMS as readonly ((typeof COMMAND_FORMS)[number] & {
    pathAt?: number
  })[]) {
    if (['cd', 'reconfig', 'log', 'snapshot', 'archive'].includes(name) || !usage.includes('path'))
      continue
    assert.equal(pathAt, name === 'import' ? 1 : 0, name)
  }
})

test('help lists every command in one group', () => {
  assert.deepEqual(Object.values(COMMAND_GROUPS).flat().sort(), COMMAND_NAMES)
})
