/**
 * `npm run quickstart`: builds the sources and starts an ensemble on Kubernetes
 * (docs/start/quickstart.md).
 */
import { parseArgs } from 'node:util'
import { IMAGE_OPTIONS, IMAGE_USAGE } from '../release/images.ts'
import {
  type Command,
  Failure,
  isInstalled,
  run,
  runMain,
  say,
  shellLine,
} from '../release/programs.ts'
import { choose } from './cluster-choice.ts'
import { clustersOf, kubectlFor, provide, removeOwnClusters } from './clusters.ts'
import { checkOwnership, install, NAMESPACE, remove, writeAndRead, zkIn } from './ensemble.ts'

const USAGE = `npm run quickstart -- [options]: runs the operator and an ensemble on Kubernetes
  --context NAME        a context of kubectl. Without it, a new cluster is created
  --throw-away          the new cluster is the project's own, even if kind is installed.
                        Installs the system packages that it needs without asking
  --remove              removes what the quickstart has created
${IMAGE_USAGE}`

runMain(USAGE, () => {
  const flag = { type: 'boolean', default: false } as const
  const flags = { 'throw-away': flag, remove: flag, help: flag }
  const { values } = parseArgs({
    options: { ...IMAGE_OPTIONS, ...flags, context: { type: 'string' } },
  })
  const { context } = values
  if (values.help) return say(USAGE)
  refuseOptionsOfNpm()
  if (values.remove) return context === undefined ? removeOwnClusters() : removeFrom(context)
  const choice = choose({
    context,
    hasRegistry: values.registry !== undefined,
    wantsThrowAway: values['throw-away'],
    hasKind: isInstalled('kind'),
    clustersOf,
  })
  const { kubectl, provideImages } = provide(choice, values, values['throw-away'])
  checkOwnership(kubectl)
  install(kubectl, provideImages())
  writeAndRead(kubectl)
  sayNextSteps(kubectl, context)
})

/**
 * Fails if npm has consumed our options itself, which it does if the user omits `--`. Without this
 * check, `npm run quickstart --remove` would install instead of remove.
 */
function refuseOptionsOfNpm(): void {
  const kept = ['context', 'remove'].find(name => `npm_config_${name}` in process.env)
  if (kept !== undefined) throw new Failure(`expected -- first: npm run quickstart -- --${kept}`)
}

function removeFrom(context: string): void {
  const kubectl = kubectlFor(context)
  checkOwnership(kubectl)
  remove(kubectl)
}

function sayNextSteps(kubectl: Command, context: string | undefined): void {
  const inNamespace = [...kubectl, '-n', NAMESPACE]
  const endpoint = run([
    ...inNamespace,
    'get',
    'zk',
    'zk',
    '-o',
    'jsonpath={.status.clientEndpoint}',
  ])
  const named = context === undefined ? [] : [`--context=${context}`]
  say(`
${run([...inNamespace, 'get', 'zk'])}
  connect:  ${endpoint} from a pod, or with a shell:
            ${shellLine(zkIn(kubectl, 'zk-0', '-it'))}
  look:     ${shellLine([...inNamespace, 'get', 'zk,pods'])}
  remove:   ${shellLine(['npm', 'run', 'quickstart', '--', '--remove', ...named])}`)
}
