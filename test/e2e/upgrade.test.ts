/**
 * The upgrade from the previous release, as docs/kubernetes/upgrade.md describes it, under client writes.
 * Add-ons: previous.
 */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { command, IMAGES, kubectl } from './kube.ts'
import { removeEnsemble, replaced, uids, valuesOf } from './members.ts'
import { removeOperator } from './no-operator.ts'
import {
  assertUnnoticed,
  createEnsemble,
  leader,
  NAME,
  OPERATOR_NAMESPACE,
  ready,
  underLoad,
  VOTERS,
} from './scene.ts'

const PREVIOUS_CHART = join(process.env['E2E_STATE'] ?? '', 'previous', 'zk-operator')

async function helm(action: string, chart: string, ...flags: readonly string[]): Promise<void> {
  const where = ['--namespace', OPERATOR_NAMESPACE, '--create-namespace']
  await command('helm', action, 'zk-operator', chart, ...where, '--wait', ...flags)
}

async function imagesOfVoters(): Promise<ReadonlySet<string>> {
  const path = '--output=jsonpath={.items[*].spec.containers[0].image}'
  return new Set((await kubectl('get', 'pods', '-l', VOTERS, path)).split(' '))
}

async function zk(...args: readonly string[]): Promise<string> {
  return kubectl('exec', await leader(), '-c', 'zookeeper', '--', 'node', '/app/bin/zk', ...args)
}

void describe('the previous release', () => {
  before(removeOperator)

  after(async () => {
    await removeEnsemble()
    await removeOperator()
  })

  void test('runs an ensemble', async () => {
    await helm(
      'install',
      PREVIOUS_CHART,
      '--set=image.repository=localhost/zkcluster-operator,image.tag=previous',
      '--set=nodeImage.repository=localhost/zkcluster-node,nodeImage.tag=previous',
    )
    await createEnsemble({ voters: 3 })
    await ready(3)
    assert.deepEqual(await imagesOfVoters(), new Set(['localhost/zkcluster-node:previous']))
    await zk('create', '/before', 'from the previous release')
  })

  void test('is upgraded with helm; clients notice nothing, and the data stays', async () => {
    const old = await uids()
    const report = await underLoad('upgrade', async () => {
      const tags = '--set=image.tag=e2e,nodeImage.tag=e2e'
      await helm('upgrade', 'charts/zk-operator', '--reset-then-reuse-values', tags)
      await replaced(old)
      await ready(3)
    })
    assertUnnoticed(report)
    assert.deepEqual(await imagesOfVoters(), new Set([IMAGES.node]))
    assert.equal((await zk('get', '/before')).trim(), 'from the previous release')
    assert.ok((await valuesOf('upgrade', NAME)) >= report.writes, 'no acknowledged write is lost')
  })
})
