import { equal, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { listAt, textAt } from '../../../operator/api/read.ts'
import { readEnvironment } from '../../../operator/io/environment.ts'
import { only, render } from './render.ts'

/** The limit that the operator reads from the chart's variables. */
async function limitWith(...settings: readonly string[]): Promise<number> {
  const deployment = only(await render('zk-operator', 'zk-operator', settings), 'Deployment')
  const [container] = listAt(deployment, 'spec', 'template', 'spec', 'containers')
  const variables = listAt(container, 'env').map(
    each => [textAt(each, 'name') ?? '', textAt(each, 'value')] as const,
  )
  return readEnvironment(Object.fromEntries(variables)).upgradesMax
}

test('maxConcurrentUpgrades reaches the operator, and is 1 unless it is set', async () => {
  equal(await limitWith('maxConcurrentUpgrades=2'), 2)
  equal(await limitWith(), 1)
  equal(await limitWith('maxConcurrentUpgrades=0'), 0)
})

test('Helm refuses a limit that is not a number of ensembles', async () => {
  for (const value of ['-1', '10%']) {
    await rejects(limitWith(`maxConcurrentUpgrades=${value}`), /maxConcurrentUpgrades/)
  }
})

test('a value that an installed release may still have is accepted', async () => {
  equal(await limitWith('looksPerSecond=10', 'maxConcurrentUpgrades=2'), 2)
})
