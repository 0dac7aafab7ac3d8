/**
 * Simulates the Kubernetes objects of Bitnami's Helm chart, which runs the old members in migration
 * tests.
 */
import { KINDS } from '../../api/kinds.ts'
import type { Labels, Manifest } from '../../api/manifest.ts'
import { formatTime } from '../../api/time.ts'
import type { TestWorld } from '../../controller/testing/world.ts'
import type { LiveObject } from '../../ports/kube-api.ts'

/**
 * A value for ZOO_SERVERS that lists both the old and the new members, so that the old members
 * alone aren't a quorum.
 */
const SAFE_SERVERS: string = [1, 2, 3, 11, 12, 13].map(id => `host:2888:3888::${id}`).join(' ')

/**
 * The StatefulSet and pods of the old members. They are kept apart from the model's other objects,
 * because the model's controllers support only one namespace.
 */
export class TestOldWorkload {
  strategy = 'OnDelete'
  variables: Labels = { ZOO_SERVERS: SAFE_SERVERS }
  readonly #pods = new Map<string, Manifest>()
  readonly #world: TestWorld

  constructor(world: TestWorld) {
    this.#world = world
    const { kube } = world
    const [get, list] = [kube.get.bind(kube), kube.list.bind(kube)]
    kube.get = async key =>
      key.namespace === 'old' && key.kind === 'StatefulSet' ? live(this.#set) : await get(key)
    kube.list = async (kind, namespace, selector) =>
      namespace === 'old'
        ? [...this.#pods.values()].map(live)
        : await list(kind, namespace, selector)
    for (const ordinal of [0, 1, 2]) this.restart(`zk-${ordinal}`)
  }

  /** Recreates a pod from the current template. */
  restart(name: string): void {
    const lastTransitionTime = formatTime(this.#world.kube.nowMs)
    const status = { conditions: [{ type: 'Ready', status: 'True', lastTransitionTime }] }
    const metadata = { name, namespace: 'old' }
    this.#pods.set(name, { ...KINDS.pod, metadata, ...this.#template, status })
  }

  get #template(): object {
    const env = Object.entries(this.variables).map(([name, value]) => ({ name, value }))
    const volumeMounts = [{ name: 'data', mountPath: '/bitnami/zookeeper' }]
    return { spec: { containers: [{ name: 'zookeeper', env, volumeMounts }] } }
  }

  get #set(): Manifest {
    const labels = { 'helm.sh/chart': 'zookeeper-13.8.8' }
    const annotations = { 'meta.helm.sh/release-name': "it's" }
    const spec = { updateStrategy: { type: this.strategy }, template: this.#template }
    return {
      ...KINDS.statefulSet,
      metadata: { name: 'zk', namespace: 'old', labels, annotations },
      spec,
    }
  }
}

function live(object: Manifest): LiveObject {
  return { ...object, metadata: { ...object.metadata, uid: 'old', resourceVersion: '1' } }
}
