/**
 * A model of the scheduler, of nodes with limited CPU and of a ResourceQuota. Pods that have waited
 * longest are placed first, which is the worst order for a voter that restarts.
 */
import { KINDS } from '../../api/kinds.ts'
import { listAt, objectAt, textAt } from '../../api/read.ts'
import { Label } from '../../desired/labels.ts'
import { isClosing } from '../../observe/closing.ts'
import { readFootprint } from '../../observe/footprint.ts'
import type { Mutable, TestKube } from './kube.ts'

export class TestNodes {
  /** The CPUs that all pods may request together. */
  quota: number = Number.POSITIVE_INFINITY
  /** Whether a voter can only return to its first node, as with local volumes. */
  hasLocalVolumes: boolean = false
  readonly #kube: TestKube
  readonly #cpus = new Map<string, number>()
  readonly #homes = new Map<string, string>()

  constructor(kube: TestKube) {
    this.#kube = kube
    kube.checkQuota = (name, template) =>
      this.quota < Number.POSITIVE_INFINITY && cpusOf([...kube.all('Pod'), template]) > this.quota
        ? `pods "${name}" is forbidden: exceeded quota: compute, limited: requests.cpu=${this.quota}`
        : undefined
    kube.listQuotas = () => {
      if (this.quota === Number.POSITIVE_INFINITY) return []
      const metadata = { name: 'compute', namespace: '', uid: '', resourceVersion: '' }
      const status = { hard: { cpu: `${this.quota}` }, used: { cpu: `${cpusOf(kube.all('Pod'))}` } }
      return [{ ...KINDS.quota, metadata, status }]
    }
  }

  /** Until a test adds nodes, pods run without one. */
  get areModelled(): boolean {
    return this.#cpus.size > 0
  }

  /** Adds one node for each number of CPUs. */
  add(...sizes: readonly number[]): void {
    for (const cpus of sizes) {
      const name = `node-${this.#cpus.size + 1}`
      this.#cpus.set(name, cpus)
      this.#kube.create({ ...KINDS.node, metadata: { name, namespace: '' }, spec: {} })
    }
  }

  drain(node: string): void {
    this.#kube.editSpec(this.#kube.find('Node', node)!, { unschedulable: true })
    for (const pod of this.#podsOn(node)) this.#kube.terminate(pod)
  }

  uncordon(): void {
    for (const node of this.#kube.all('Node')) this.#kube.editSpec(node, { unschedulable: false })
  }

  schedule(): void {
    for (const pod of this.#podsOn(undefined)) {
      if (pod.metadata.deletionTimestamp !== undefined) continue
      const nodes = [...this.#cpus.keys()].sort((a, b) => this.#free(b) - this.#free(a))
      const obstacles = nodes.map(node => this.#obstacle(pod, node))
      const nodeName = nodes[obstacles.indexOf(undefined)]
      if (nodeName === undefined) {
        this.#kube.setStatus(pod, { phase: 'Pending', conditions: [unschedulable(obstacles)] })
        continue
      }
      this.#kube.editSpec(pod, { nodeName })
      this.#kube.setStatus(pod, { phase: 'Pending' })
      if (this.#kube.claimsOf(pod).length > 0) this.#homes.set(pod.metadata.name, nodeName)
    }
  }

  /** The real scheduler checks in this order too, and reports only the first obstacle. */
  #obstacle(pod: Mutable, node: string): string | undefined {
    if (isClosing(this.#kube.find('Node', node))) return 'node(s) were unschedulable'
    const others = this.#podsOn(node)
    if (cpusOf([pod, ...others]) > this.#cpus.get(node)!) return 'Insufficient cpu'
    if (this.hasLocalVolumes && (this.#homes.get(pod.metadata.name) ?? node) !== node) {
      return "node(s) didn't match PersistentVolume's node affinity"
    }
    const rules = objectAt(pod, 'spec', 'affinity', 'podAntiAffinity')
    const isExclusive = listAt(rules, 'requiredDuringSchedulingIgnoredDuringExecution').length > 0
    const role = pod.metadata.labels?.[Label.role]
    return isExclusive && others.some(each => each.metadata.labels?.[Label.role] === role)
      ? "node(s) didn't match pod anti-affinity rules"
      : undefined
  }

  #free(node: string): number {
    return this.#cpus.get(node)! - cpusOf(this.#podsOn(node))
  }

  #podsOn(node: string | undefined): readonly Mutable[] {
    return this.#kube.all('Pod').filter(pod => textAt(pod, 'spec', 'nodeName') === node)
  }
}

function unschedulable(obstacles: readonly (string | undefined)[]): object {
  const counts = [...new Set(obstacles)].map(
    text => `${obstacles.filter(each => each === text).length} ${text}`,
  )
  const message = `0/${obstacles.length} nodes are available: ${counts.sort().join(', ')}.`
  return { type: 'PodScheduled', status: 'False', reason: 'Unschedulable', message }
}

function cpusOf(pods: readonly unknown[]): number {
  const requests = pods.map(pod => readFootprint(pod).amounts.get('requests.cpu') ?? 0)
  return requests.reduce((sum, cpus) => sum + Math.round(cpus * 1000), 0) / 1000
}
