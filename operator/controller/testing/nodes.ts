/**
 * A model of the scheduler, of nodes with limited CPU in zones, and of a ResourceQuota. Among pods
 * of one priority, those that have waited longest are placed first, which is the worst order for a
 * voter that restarts.
 */
import { KINDS } from '../../api/kinds.ts'
import { listAt, numberAt, objectAt, textAt } from '../../api/read.ts'
import { matchesNode, selectorMatches } from '../../api/selectors.ts'
import { ZONE_LABEL } from '../../desired/labels.ts'
import { isNodeClosing, isNodeDown } from '../../observe/closing-nodes.ts'
import { readFootprint } from '../../observe/footprint.ts'
import type { Mutable, TestKube } from './kube.ts'

const HOST_LABEL = 'kubernetes.io/hostname'
const REQUIRED = 'requiredDuringSchedulingIgnoredDuringExecution'

export class TestNodes {
  /** The CPUs that all pods may request together. */
  quota: number = Number.POSITIVE_INFINITY
  /** Where a volume can be mounted: only on its first node, in that node's zone, or anywhere. */
  volumeScope: 'node' | 'zone' | undefined
  /** The values of the PriorityClasses, by name. */
  readonly priorities: Map<string, number> = new Map<string, number>()
  /** The names of the pods that the scheduler has preempted. */
  readonly preempted: string[] = []
  readonly #kube: TestKube
  readonly #cpus = new Map<string, number>()

  constructor(kube: TestKube) {
    this.#kube = kube
    kube.checkQuota = (name, template) => {
      const priority = textAt(template, 'spec', 'priorityClassName')
      if (this.areModelled && priority !== undefined && !this.priorities.has(priority)) {
        return `pods "${name}" is forbidden: no PriorityClass with name ${priority} was found`
      }
      const isLimited = this.quota < Number.POSITIVE_INFINITY
      return isLimited && cpusOf([...kube.all('Pod'), template]) > this.quota
        ? `pods "${name}" is forbidden: exceeded quota: compute, limited: requests.cpu=${this.quota}`
        : undefined
    }
    kube.listQuotas = () => {
      if (this.quota === Number.POSITIVE_INFINITY) return []
      const metadata = { name: 'compute', namespace: '', uid: '', resourceVersion: '' }
      const status = { hard: { cpu: `${this.quota}` }, used: { cpu: `${cpusOf(kube.all('Pod'))}` } }
      return [{ ...KINDS.quota, metadata, status }]
    }
  }

  /** False until a test adds nodes. Until then, pods run without a node. */
  get areModelled(): boolean {
    return this.#cpus.size > 0
  }

  /** Adds one node for each argument, with that many CPUs. The nodes have no zone. */
  add(...sizes: readonly number[]): void {
    this.addInZone(undefined, ...sizes)
  }

  addInZone(zone: string | undefined, ...sizes: readonly number[]): void {
    for (const cpus of sizes) {
      const name = `node-${this.#cpus.size + 1}`
      const labels = { [HOST_LABEL]: name, ...(zone !== undefined && { [ZONE_LABEL]: zone }) }
      this.#cpus.set(name, cpus)
      this.#kube.create({ ...KINDS.node, metadata: { name, namespace: '', labels }, spec: {} })
    }
  }

  drain(node: string): void {
    this.#kube.editSpec(this.#kube.find('Node', node)!, { unschedulable: true })
    for (const pod of this.podsOn(node)) this.#kube.terminate(pod)
  }

  /** Adds a taint that keeps new pods off all nodes, or removes it. */
  taint(isTainted: boolean): void {
    const taints = isTainted ? [{ key: 'reserved', effect: 'NoSchedule' }] : []
    for (const node of this.#kube.all('Node')) this.#kube.editSpec(node, { taints })
  }

  uncordon(): void {
    for (const node of this.#kube.all('Node')) this.#kube.editSpec(node, { unschedulable: false })
  }

  /** Simulates the loss of a zone. Its nodes stop reporting, and Kubernetes evicts their pods. */
  loseZone(zone: string): void {
    for (const node of this.#kube.all('Node')) {
      if (node.metadata.labels?.[ZONE_LABEL] !== zone) continue
      this.#kube.setStatus(node, { conditions: [{ type: 'Ready', status: 'Unknown' }] })
      for (const pod of this.podsOn(node.metadata.name)) this.#kube.terminate(pod)
    }
  }

  /** All lost nodes report again. */
  recover(): void {
    for (const node of this.#kube.all('Node')) this.#kube.setStatus(node, {})
  }

  remove(node: string): void {
    this.#kube.delete(this.#kube.find('Node', node)!)
    for (const pod of this.podsOn(node)) this.#kube.terminate(pod)
  }

  podsOn(node: string | undefined): readonly Mutable[] {
    return this.#kube.all('Pod').filter(pod => textAt(pod, 'spec', 'nodeName') === node)
  }

  schedule(): void {
    const waiting = this.podsOn(undefined).filter(pod => !pod.metadata.deletionTimestamp)
    for (const pod of waiting.toSorted((a, b) => this.#priority(b) - this.#priority(a))) {
      const priority = this.#priority(pod)
      if (priority !== 0 && pod.spec?.['priority'] === undefined) {
        this.#kube.editSpec(pod, { priority })
      }
      this.#place(pod)
    }
    if (this.volumeScope !== undefined) this.#bindVolumes()
  }

  #place(pod: Mutable): void {
    const nodes = this.#kube.all('Node').sort((a, b) => this.#free(b) - this.#free(a))
    const obstacles = nodes.map(node => this.#obstacle(pod, node, this.#claimantsOf(node, pod)))
    const nodeName = nodes[obstacles.indexOf(undefined)]?.metadata.name
    if (nodeName !== undefined) {
      this.#kube.editSpec(pod, { nodeName })
      this.#kube.setStatus(pod, { phase: 'Pending' })
      return
    }
    const nominatedNodeName = this.#preempt(pod, nodes)
    const conditions = [unschedulable(obstacles)]
    this.#kube.setStatus(pod, { phase: 'Pending', conditions, nominatedNodeName })
  }

  /**
   * Returns the pods that run on a node, and the pending pods other than `pod` for which the
   * scheduler is making room on that node.
   */
  #claimantsOf({ metadata: { name } }: Mutable, pod: Mutable): readonly Mutable[] {
    const nominated = this.podsOn(undefined).filter(
      each => each !== pod && textAt(each, 'status', 'nominatedNodeName') === name,
    )
    return [...this.podsOn(name), ...nominated]
  }

  /**
   * Evicts pods of a lower priority if that makes room for `pod`. Returns the node that they ran
   * on.
   */
  #preempt(pod: Mutable, nodes: readonly Mutable[]): string | undefined {
    for (const node of nodes) {
      const all = this.podsOn(node.metadata.name)
      const lower = all.filter(each => this.#priority(each) < this.#priority(pod))
      for (let count = 1; count <= lower.length; count++) {
        const victims = lower.slice(0, count)
        const others = all.filter(each => !victims.includes(each))
        if (this.#obstacle(pod, node, others) !== undefined) continue
        for (const victim of victims.filter(each => !each.metadata.deletionTimestamp)) {
          this.preempted.push(victim.metadata.name)
          this.#kube.terminate(victim)
        }
        return node.metadata.name
      }
    }
    return undefined
  }

  /**
   * Returns why a pod can't run on a node. Like the real scheduler, it checks in this order and
   * reports only the first obstacle.
   */
  #obstacle(pod: Mutable, node: Mutable, others: readonly Mutable[]): string | undefined {
    const { metadata } = node
    if (isNodeClosing(node)) return 'node(s) were unschedulable'
    if (isNodeDown(node)) return 'node(s) had untolerated taint {node.kubernetes.io/unreachable: }'
    if (listAt(node, 'spec', 'taints').length > 0)
      return 'node(s) had untolerated taint {reserved: }'
    const affinity = objectAt(pod, 'spec', 'affinity')
    if (!matchesNode(listAt(affinity, 'nodeAffinity', REQUIRED, 'nodeSelectorTerms'), metadata)) {
      return "node(s) didn't match Pod's node affinity/selector"
    }
    if (cpusOf([pod, ...others]) > this.#cpus.get(metadata.name)!) return 'Insufficient cpu'
    const canMount = this.#kube.claimsOf(pod).every(claim => {
      const volume = this.#kube.find('PersistentVolume', textAt(claim, 'spec', 'volumeName') ?? '')
      const terms = listAt(volume, 'spec', 'nodeAffinity', 'required', 'nodeSelectorTerms')
      return matchesNode(terms, metadata)
    })
    if (!canMount) return "node(s) didn't match PersistentVolume's node affinity"
    if (this.#skews(pod, node)) return "node(s) didn't match pod topology spread constraints"
    const isRepelled = listAt(affinity, 'podAntiAffinity', REQUIRED).some(term =>
      others.some(each => selectorMatches(objectAt(term, 'labelSelector'), each.metadata.labels)),
    )
    return isRepelled ? "node(s) didn't match pod anti-affinity rules" : undefined
  }

  /** Whether the pod would break a constraint with DoNotSchedule. Lost zones count too. */
  #skews(pod: Mutable, node: Mutable): boolean {
    return listAt(pod, 'spec', 'topologySpreadConstraints').some(rule => {
      if (textAt(rule, 'whenUnsatisfiable') !== 'DoNotSchedule') return false
      const nodes = this.#kube.all('Node')
      const domainOf = ({ metadata }: Mutable): string | undefined =>
        metadata.labels?.[textAt(rule, 'topologyKey') ?? '']
      const countBeside = (one: Mutable): number =>
        nodes
          .filter(each => domainOf(each) === domainOf(one))
          .flatMap(each => this.podsOn(each.metadata.name))
          .filter(each => selectorMatches(objectAt(rule, 'labelSelector'), each.metadata.labels))
          .length
      const skew = countBeside(node) + 1 - Math.min(...nodes.map(countBeside))
      return skew > (numberAt(rule, 'maxSkew') ?? 1)
    })
  }

  #bindVolumes(): void {
    const key = this.volumeScope === 'zone' ? ZONE_LABEL : HOST_LABEL
    for (const node of this.#kube.all('Node')) {
      const values = [node.metadata.labels?.[key] ?? '']
      const nodeSelectorTerms = [{ matchExpressions: [{ key, operator: 'In', values }] }]
      const spec = { nodeAffinity: { required: { nodeSelectorTerms } } }
      for (const claim of this.podsOn(node.metadata.name).flatMap(on => this.#kube.claimsOf(on))) {
        if (textAt(claim, 'spec', 'volumeName') !== undefined) continue
        const name = `pv-${claim.metadata.uid}`
        this.#kube.create({ ...KINDS.volume, metadata: { name, namespace: '' }, spec })
        this.#kube.editSpec(claim, { volumeName: name })
      }
    }
  }

  #priority(pod: Mutable): number {
    return this.priorities.get(textAt(pod, 'spec', 'priorityClassName') ?? '') ?? 0
  }

  #free({ metadata: { name } }: Mutable): number {
    return this.#cpus.get(name)! - cpusOf(this.podsOn(name))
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
