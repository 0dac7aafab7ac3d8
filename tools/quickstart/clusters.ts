/** Provides a cluster whose nodes can get the two images, and removes clusters that it created. */
import { existsSync, mkdirSync, realpathSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { type ImageOptions, Images, TARGETS, type Target } from '../release/images.ts'
import {
  type Command,
  Failure,
  isInstalled,
  ROOT,
  run,
  runShown,
  say,
} from '../release/programs.ts'
import { sourceDigest } from '../source-digest.ts'
import { type Choice, type LocalTool, loadCommand } from './cluster-choice.ts'
import { askToInstall } from './consent.ts'

export interface Cluster {
  /** kubectl with the options that select this cluster. */
  readonly kubectl: Command
  /** Builds the images and brings them to the nodes. Returns their names. */
  readonly provideImages: () => (target: Target) => string
}

/**
 * The folder for the quickstart's state, relative to the repository. It is not in build/, which
 * users delete.
 */
const STATE = '.e2e/quickstart'
const KIND_NAME = 'zkcluster-quickstart'
/**
 * A separate kubeconfig for the kind cluster, so that the user's current context stays as it is.
 */
const KIND_CONFIG = `${STATE}/kind.kubeconfig`
const THROW_AWAY = `${STATE}/throw-away`
const SCRIPTS = 'test/e2e/cluster'
const IN_THROW_AWAY: Command = ['env', `E2E_STATE=${THROW_AWAY}`]

const exists = (path: string): boolean => existsSync(join(ROOT, path))

export function clustersOf(tool: LocalTool): readonly string[] {
  if (!isInstalled(tool)) return []
  if (tool === 'kind') return run(['kind', 'get', 'clusters']).split('\n')
  if (tool === 'k3d') {
    const clusters = JSON.parse(run(['k3d', 'cluster', 'list', '-o', 'json'])) as { name: string }[]
    return clusters.map(({ name }) => name)
  }
  const profiles = run(['minikube', 'profile', 'list', '--light', '-o', 'json'])
  return (JSON.parse(profiles) as { valid?: { Name: string }[] }).valid?.map(p => p.Name) ?? []
}

export function kubectlFor(context: string): Command {
  // Refuse an empty name, which kubectl would treat as its current context.
  if (context === '') throw new Failure('--context is empty; expected the name of a context')
  if (!isInstalled('kubectl')) throw new Failure('the quickstart needs kubectl on the PATH')
  return ['kubectl', `--context=${context}`]
}

export function provide(choice: Choice, options: ImageOptions, mayInstall: boolean): Cluster {
  mkdirSync(join(ROOT, STATE), { recursive: true })
  if (choice.way === 'throw-away') return throwAway(mayInstall)
  // The tag depends on the sources, so that running the quickstart again after a change upgrades
  // the pods. No release has such a tag.
  const images = new Images(options, `quickstart-${sourceDigest().slice(0, 12)}`)
  if (choice.way !== 'new-kind') {
    const kubectl = kubectlFor(choice.context)
    const load = choice.way === 'registry' ? undefined : loader(choice.way, choice.name)
    return { kubectl, provideImages: () => deliver(images, kubectl, load) }
  }
  const kubectl = [...kubectlFor(`kind-${KIND_NAME}`), `--kubeconfig=${KIND_CONFIG}`]
  if (!exists(KIND_CONFIG) || !clustersOf('kind').includes(KIND_NAME)) {
    say(`Creating the kind cluster ${KIND_NAME}`)
    runShown(['kind', 'create', 'cluster', '--name', KIND_NAME, '--kubeconfig', KIND_CONFIG])
  }
  return { kubectl, provideImages: () => deliver(images, kubectl, loader('kind', KIND_NAME)) }
}

type Load = (archive: string) => void

function loader(tool: LocalTool, name: string): Load {
  return archive => void run(loadCommand(tool, name, archive))
}

/**
 * Builds the images and makes them available to the nodes. Without `load`, the images go to the
 * registry.
 */
function deliver(images: Images, kubectl: Command, load?: Load): (target: Target) => string {
  const path = '--output=jsonpath={.items[*].status.nodeInfo.architecture}'
  const arches = [...new Set(run([...kubectl, 'get', 'nodes', path]).match(/\w+/g))]
  if (arches.length === 0) throw new Failure('the cluster has no nodes')
  say('Building the JavaScript')
  run(['npm', 'run', 'build'])
  run(['npm', 'run', 'stage:images'])
  const archive = join(ROOT, STATE, 'image.tar')
  for (const target of TARGETS) {
    if (load === undefined) {
      images.build(target, arches)
      images.push(target, arches)
      continue
    }
    images.build(target, arches, () => images.save(target, archive))
    load(archive)
    rmSync(archive)
  }
  return target => images.nameOf(target)
}

function throwAway(mayInstall: boolean): Cluster {
  if (!exists(`${THROW_AWAY}/cp.pid`)) {
    const obstacle = run([`${SCRIPTS}/obstacle.sh`]).trim()
    if (obstacle !== '') {
      throw new Failure(
        'The quickstart needs a Kubernetes. Install kind, or name a cluster: npm run quickstart ' +
          `-- --context NAME\nThis machine cannot run the throw-away cluster: ${obstacle}.`,
      )
    }
    if (!mayInstall) askToInstall()
    say('Starting a throw-away Kubernetes in namespaces of this machine. The first time, this')
    say(
      'installs packages with apt-get. Without micromamba it also compiles Kubernetes for ten minutes.',
    )
    const name = process.env['E2E_NAME'] ?? `zkq${process.pid}`
    runShown([...IN_THROW_AWAY, `E2E_NAME=${name}`, 'E2E_NODES=1', 'test/e2e/run.sh', '--up'])
  }
  return {
    kubectl: [...IN_THROW_AWAY, `${SCRIPTS}/cluster-exec.sh`, 'kubectl'],
    // Nothing needs to be built, because the throw-away cluster was started with these images.
    provideImages: () => target => `localhost/zkcluster-${target}:e2e`,
  }
}

export function removeOwnClusters(): void {
  const hasKind = exists(KIND_CONFIG)
  const hasThrowAway = exists(`${THROW_AWAY}/settings`)
  if (hasKind) {
    runShown(['kind', 'delete', 'cluster', '--name', KIND_NAME, '--kubeconfig', KIND_CONFIG])
  }
  if (hasThrowAway) runShown([...IN_THROW_AWAY, `${SCRIPTS}/cluster-down.sh`])
  if (!hasKind && !hasThrowAway) {
    say('The quickstart has no cluster of its own. For one that you named, add --context NAME.')
  }
  if (exists(THROW_AWAY)) unmountBelow(join(ROOT, THROW_AWAY))
  rmSync(join(ROOT, STATE), { recursive: true, force: true })
}

/** Unmounts everything below `folder`, because buildah leaves its store mounted. */
function unmountBelow(folder: string): void {
  const { filesystems } = JSON.parse(run(['findmnt', '--json', '--list', '--output=TARGET'])) as {
    readonly filesystems: readonly { readonly target: string }[]
  }
  const below = filesystems.filter(({ target }) => target.startsWith(`${realpathSync(folder)}/`))
  for (const { target } of below.toReversed()) run(['umount', target])
}
