/**
 * The storage driver refuses to grow a volume: in the storage itself, or on the node.
 *
 * Add-ons: csi, nodes.
 */
import assert from 'node:assert/strict'
import { rm, writeFile } from 'node:fs/promises'
import { after, before, describe, test } from 'node:test'
import { awaitSettled, read } from '../harness/kube.ts'
import { awaitCondition, removeEnsemble, replaced, uidOf } from '../harness/members.ts'
import {
  createEnsemble,
  installOperator,
  NAME,
  patch,
  READY_MS,
} from '../harness/scenario-setup.ts'

const CLASS: string = process.env['E2E_EXPANDABLE_CLASS'] ?? 'expandable'
const VOTER = `${NAME}-0`
/** Kubelets pause for up to two minutes between two attempts. */
const RETRY_MS = 300_000
/** Errors of a node's driver, as gRPC and as Kubernetes write them. */
const CODES = [
  ['INTERNAL', 'Internal'],
  ['OUT_OF_RANGE', 'OutOfRange'],
  ['NOT_FOUND', 'NotFound'],
] as const

/** The file in which test/e2e/cluster/csi-loop.go finds the errors that a test requests. */
async function orderFile(): Promise<string> {
  const claim = await read<{ readonly spec: { readonly volumeName: string } }>(
    'pvc',
    `data-${VOTER}`,
  )
  return `${process.env['E2E_STATE']}/csi/${claim.spec.volumeName}.refuses`
}

async function resize(size: string): Promise<void> {
  await patch({ storage: { data: { size } } })
}

void describe('refused growth', () => {
  before(async () => {
    await installOperator()
    const data = { size: '1Gi', storageClassName: CLASS }
    await createEnsemble({ voters: 1, storage: { data, whenDeleted: 'Delete' } })
    await awaitSettled(NAME, 1, READY_MS)
  })

  after(removeEnsemble)

  void test('a volume that cannot grow delays nothing else, and its size can be reverted', async () => {
    const order = await orderFile()
    await writeFile(order, 'ControllerExpandVolume OUT_OF_RANGE')
    await resize('2Gi')
    await awaitCondition('Degraded', 'True', /does not grow to 2Gi: .*code = OutOfRange/)
    const uid = await uidOf(VOTER)
    await patch({ config: { snapCount: '5000' } })
    await replaced(new Set([uid]))
    await awaitCondition('ConfigurationApplied', 'True', /./)
    await resize('1Gi')
    await awaitSettled(NAME, 1, READY_MS)
    await rm(order)
  })

  // Kubernetes marks the second and the third as infeasible, but goes on trying.
  for (const [i, [word, code]] of CODES.entries()) {
    void test(`a voter whose grown volume cannot be mounted is not restarted: ${code}`, async () => {
      const order = await orderFile()
      await writeFile(order, `NodeExpandVolume ${word}`)
      const size = `${i + 2}Gi`
      await resize(size)
      const reason = `does not grow to ${size}: .*code = ${code}.*no new pod can mount it`
      await awaitCondition('Degraded', 'True', new RegExp(reason))
      const uid = await uidOf(VOTER)
      await patch({ config: { snapCount: `${i + 6}000` } })
      const refusal = new RegExp(`could not start again: .*code = ${code}`)
      await awaitCondition('Degraded', 'True', refusal)
      assert.equal(await uidOf(VOTER), uid)
      await rm(order)
      await replaced(new Set([uid]), RETRY_MS)
      await awaitSettled(NAME, 1, RETRY_MS)
    })
  }
})
