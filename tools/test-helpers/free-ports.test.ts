import { equal } from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { freePorts } from './free-ports.ts'

const MODULE = new URL('./free-ports.ts', import.meta.url).href
const COUNT = 100
/** Prints its ports and keeps them reserved until its standard input ends. */
const OTHER = `
  const { freePorts } = await import(${JSON.stringify(MODULE)})
  process.stdout.write((await freePorts(${COUNT})).join(' '))
  for await (const _ of process.stdin);
`

test('no port is given twice, even to concurrent processes', async () => {
  const others = [1, 2, 3].map(() =>
    promisify(execFile)(process.execPath, ['--input-type=module', '-e', OTHER]),
  )
  const told = others.map(
    ({ child }) =>
      new Promise<string>(resolve => child.stdout?.once('data', text => resolve(String(text)))),
  )
  const mine = [...(await freePorts(COUNT)), ...(await freePorts(COUNT))]
  const theirs = (await Promise.all(told)).flatMap(line => line.split(' ').map(Number))
  for (const { child } of others) child.stdin?.end()
  await Promise.all(others)
  equal(new Set([...mine, ...theirs]).size, 5 * COUNT)
})
