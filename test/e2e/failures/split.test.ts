/**
 * A voter is recovered alone, and the two others return without reaching it. The status must name
 * both leaders, and its command must end the split.
 *
 * Add-ons: netpol.
 */
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { until } from '../../interop/harness/wait.ts'
import { apply, awaitSettled, kubectl, whileCordoned } from '../harness/kube.ts'
import { assertCured, awaitCondition, decideFor, removeEnsemble, zkIn } from '../harness/members.ts'
import {
  createEnsemble,
  installOperator,
  NAME,
  READY_MS,
  ready,
} from '../harness/scenario-setup.ts'

const ALONE = `${NAME}-0`
const OTHERS = [`${NAME}-1`, `${NAME}-2`] as const

/** These pods reach only each other and DNS. */
function confine(name: string, values: readonly string[]): Promise<void> {
  const key = 'statefulset.kubernetes.io/pod-name'
  const podSelector = { matchExpressions: [{ key, operator: 'In', values }] }
  const egress = [{ to: [{ podSelector }] }, { ports: [{ port: 53, protocol: 'UDP' }] }]
  return apply({
    apiVersion: 'networking.k8s.io/v1',
    kind: 'NetworkPolicy',
    metadata: { name, namespace: 'default' },
    spec: { podSelector, policyTypes: ['Egress'], egress },
  })
}

function mend(): Promise<string> {
  return kubectl('delete', 'networkpolicy', 'alone', 'others', '--ignore-not-found')
}

/** Leaves two leaders, each with an acknowledged write that the other lacks. */
async function split(): Promise<void> {
  await mend()
  await removeEnsemble()
  await createEnsemble({ voters: 3 })
  await awaitSettled(NAME, 3, READY_MS)
  await zkIn('default', ALONE, 'create', '/common', 'x')
  await whileCordoned(async () => {
    await kubectl('delete', 'pod', ...OTHERS, '--now')
    await confine('alone', [ALONE])
    await confine('others', OTHERS)
    await awaitCondition('QuorumAvailable', 'False', /demo-0 looking.*1 does not.*2 does not/)
    await decideFor(ALONE)
    await awaitCondition('QuorumAvailable', 'True', /demo-0 leads/)
  })
  const both = /demo-0 leads voters 1; demo-\d leads voters 1,2,3.*data of demo-1 \(serves/
  assert.equal((await awaitCondition('Degraded', 'True', both)).reason, 'TwoEnsembles')
  for (const pod of [ALONE, OTHERS[0]]) await zkIn('default', pod, 'create', `/of-${pod}`, 'x')
}

/** Whether the members become one ensemble without another decision. */
function becomesWhole(): Promise<boolean> {
  return awaitSettled(NAME, 3, READY_MS).then(
    () => true,
    () => false,
  )
}

/** All members serve the write of `chosen`, and the other side has set its data aside. */
async function assertKept(chosen: string): Promise<void> {
  await ready(3)
  await assertCured()
  for (const pod of [ALONE, ...OTHERS]) {
    const roots = await zkIn('default', pod, 'ls', '/')
    assert.deepEqual(roots.match(/of-demo-\d/g), [`of-${chosen}`])
  }
  const other = chosen === ALONE ? OTHERS[0] : ALONE
  await awaitCondition('DataSetAside', 'True', new RegExp(`${other} keeps data`))
}

void describe('two leaders after a recovery', () => {
  before(() => installOperator())
  after(async () => {
    await mend()
    await removeEnsemble()
  })

  for (const chosen of [ALONE, OTHERS[0]]) {
    void test(`they are reported, and a decision for ${chosen} keeps its data`, async () => {
      await split()
      await mend()
      // A decision covers only the writes of which the chosen member has heard.
      for (const pod of [ALONE, ...OTHERS]) {
        const hasHeard = async (): Promise<boolean> =>
          (await kubectl('logs', pod)).includes('"two ensembles"')
        await until(`${pod} hears the other side`, hasHeard, READY_MS, 1000)
      }
      await decideFor(chosen)
      await assertKept(chosen)
    })

    void test(`an early decision for ${chosen} may need repeating, and drops no write unnoticed`, async () => {
      await split()
      await mend()
      await decideFor(chosen)
      if (!(await becomesWhole())) {
        const { message } = await awaitCondition('Degraded', 'True', /to keep the data of/)
        process.stdout.write(`# the status asks again: ${message}\n`)
        await decideFor(chosen)
      }
      await assertKept(chosen)
    })
  }
})
