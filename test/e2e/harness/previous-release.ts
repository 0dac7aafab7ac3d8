/** The operator of the previous release (add-on `previous`), and the manual's steps to leave it. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parse } from 'yaml'
import { commandBlocks } from '../../../tools/test-helpers/manual.ts'
import { command } from './kube.ts'
import { NAME, OPERATOR_NAMESPACE } from './scenario-setup.ts'

const CHART = join(process.env['E2E_STATE'] ?? '', 'previous', 'zk-operator')
export const PREVIOUS: string = (
  parse(readFileSync(join(CHART, 'Chart.yaml'), 'utf8')) as { appVersion: string }
).appVersion
export const REPOSITORY = 'localhost/zkcluster-node'

export async function installPreviousOperator(): Promise<void> {
  const where = ['--namespace', OPERATOR_NAMESPACE, '--create-namespace', '--wait']
  const images = `--set=image.repository=localhost/zkcluster-operator,nodeImage.repository=${REPOSITORY}`
  await command('helm', 'install', 'zk-operator', CHART, ...where, images)
}

/** Runs a code block of a section of the upgrade guide, for the ZkCluster `name`. */
export function follow(heading: string, block = 0, name: string = NAME): Promise<string> {
  const text = commandBlocks('kubernetes/upgrade.md', heading)[block]
  assert.ok(text !== undefined, 'the page has the commands')
  const own = text
    .replace('oci://registry.example/team/', '')
    .replace('zk-system', OPERATOR_NAMESPACE)
    .replace(' zk zk ', ` zk ${name} `)
  return command('sh', '-ec', own)
}
