/** For scenarios that begin with a cluster without the operator. */
import { command, kubectl } from './kube.ts'
import { OPERATOR_NAMESPACE } from './scenario-setup.ts'

/** Removes the operator of the other scenarios, with its definitions. */
export async function removeOperator(): Promise<void> {
  const where = ['--namespace', OPERATOR_NAMESPACE]
  await command('helm', 'uninstall', 'zk-operator', ...where, '--ignore-not-found', '--wait')
  const definitions = ['zkclusters', 'zkobservers', 'zkbackups', 'zkusers', 'zknodes'].map(
    each => `${each}.zkcluster.dev`,
  )
  await kubectl('delete', 'crd', ...definitions, '--ignore-not-found', '--timeout=60s')
}
