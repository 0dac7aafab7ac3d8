/**
 * Helpers for table-driven tests of the planner. Each row changes details of a healthy cluster, in
 * which zk-0 is the leader.
 */

import { parseMembership } from '../../../lib/wire/config-string.ts'
import { isObject } from '../../api/defaults.ts'
import { canonicalJson, type JsonObject } from '../../api/manifest.ts'
import type { ObjectMeta, ZkCluster } from '../../api/objects.ts'
import { annotationOf, numberAt, objectAt } from '../../api/read.ts'
import { formatTime } from '../../api/time.ts'
import type { ZkClusterStatus, ZkObserversStatus } from '../../api/types.ts'
import { type Condition } from '../../api/types.ts'
import { buildDesiredState } from '../../desired/desired.ts'
import { Annotation } from '../../desired/labels.ts'
import type { DesiredInput } from '../../desired/settings.ts'
import { testCluster, testInput, testPool } from '../../desired/testing/input.ts'
import { serverLine } from '../../desired/zoo-cfg.ts'
import type { MemberAnswer, MemberLoad } from '../../ports/ensemble-api.ts'
import type {
  ObservedClaim,
  ObservedObject,
  ObservedPod,
  ObservedState,
  ObservedStatefulSet,
} from '../../ports/observed.ts'
import { type ObservedArchiver } from '../../ports/observed.ts'
import { type PlanRule, voterPods } from '../context.ts'
import { desiredInput } from '../facts.ts'
import { checkChangeGate } from '../gate.ts'
import { allObjects } from '../lifecycle/name-taken.ts'
import { type Plan, planNextStep } from '../plan.ts'
import type { Step } from '../steps.ts'
import { observedWhenSettled } from './observed.ts'

export type Edit = (observed: ObservedState) => ObservedState

const created = await observedWhenSettled()
const answerAs = (role: string) => created.pods.find(each => each.answer?.role === role)!.answer!

export const HEALTHY: ObservedState = {
  ...created,
  pods: created.pods.map((each, i) => ({
    ...each,
    changedMs: created.nowMs - 86_400_000,
    answer: { ...answerAs(i === 0 ? 'leader' : 'follower'), id: each.id },
  })),
}

export const NOTHING = undefined

/**
 * Checks a table of cases. Each row has the expected result, followed by edits that are applied
 * after those in `common`.
 */
export function assertCases(
  judge: (observed: ObservedState) => unknown,
  common: readonly Edit[],
  rows: Readonly<Record<string, readonly [unknown, ...Edit[]]>>,
): void {
  const wrong = Object.entries(rows).flatMap(([name, [result, ...edits]]) => {
    const [expected, actual] = [
      canonicalJson(result),
      canonicalJson(judge(all(...common, ...edits)(HEALTHY))),
    ]
    return actual === expected ? [] : `${name}: expected ${expected}, but got ${actual}`
  })
  if (wrong.length > 0) throw new Error(wrong.join('\n'))
}

export function inputOf(observed: ObservedState): DesiredInput {
  return desiredInput(observed, { ...testInput(observed.cluster).settings, image: 'node:good' })
}

export function planOf(observed: ObservedState): Plan {
  return planNextStep(observed, buildDesiredState(inputOf(observed)), new Set())
}

/**
 * Returns a function that runs one rule of the planner, and describes the resulting step in a few
 * words.
 */
export function stepOf(rule: PlanRule): (observed: ObservedState) => string | undefined {
  return observed => {
    const step = rule({
      observed,
      desired: buildDesiredState(inputOf(observed)),
      gate: checkChangeGate(observed),
    })
    return step && brief(step)
  }
}

export function brief(step: Step): string {
  if (step.step === 'restartPod') return `restart ${step.pod.name}`
  if (step.step === 'passLead')
    return `hand over to ${step.to}${step.thenRestart ? ' and restart' : ''}`
  if (step.step === 'growClaim') return `grow ${step.claim.name} to ${step.size}`
  if (step.step === 'scalePool') return `scale ${step.pool} to ${step.replicas}`
  if (step.step === 'remove') return `remove ${step.object.name}`
  if (step.step === 'reconfig') {
    const roles = step.joining.map(line =>
      line.replace(/server.(\d+)=.*:([a-z]+);.*/, '$1 becomes $2'),
    )
    return [...roles, ...step.leaving.map(id => `${id} leaves`)].join(', ')
  }
  if (step.step === 'apply') {
    const set = step.objects.find(each => each.kind === 'StatefulSet')
    if (set !== undefined) return `run ${numberAt(set, 'spec', 'replicas')} of ${set.metadata.name}`
    return `apply ${step.objects.map(each => each.metadata.name).join(' ')}`
  }
  if ('claim' in step) return `${step.step} ${step.claim.name}`
  if ('claims' in step) return [step.step, ...step.claims.map(each => each.name)].join(' ')
  return 'reason' in step ? `${step.step} ${step.reason}` : step.step
}

export const msAgo = (seconds: number): number => HEALTHY.nowMs - seconds * 1000
export const ago = (seconds: number): string => formatTime(msAgo(seconds))

export function all(...edits: readonly Edit[]): Edit {
  return observed => edits.reduce((result, edit) => edit(result), observed)
}

export function seen(change: Partial<ObservedState>): Edit {
  return observed => ({ ...observed, ...change })
}

function cluster(change: (before: ZkCluster) => Partial<ZkCluster>): Edit {
  return observed => ({
    ...observed,
    cluster: { ...observed.cluster, ...change(observed.cluster) },
  })
}

/** Changes the cluster's spec with a merge patch, in which null removes a field. */
export function spec(patch: JsonObject): Edit {
  return cluster(before => ({ spec: testCluster(merged(objectAt(before.spec), patch)).spec }))
}

function merged(before: JsonObject, patch: JsonObject): JsonObject {
  const entries = Object.entries({ ...before, ...patch }).filter(([, value]) => value !== null)
  return Object.fromEntries(
    entries.map(([key, value]) => [
      key,
      isObject(value) ? merged(objectAt(before, key), value) : value,
    ]),
  )
}

export function status(change: ZkClusterStatus): Edit {
  return cluster(before => ({ status: { ...before.status, ...change } }))
}

export function meta(change: Partial<ObjectMeta>): Edit {
  return cluster(before => ({ meta: { ...before.meta, ...change } }))
}

/** An index into the list of pods or claims. Observers come after the three voters. */
type Which = number | 'all'

export function edited<T>(items: readonly T[], which: Which, change: (item: T) => Partial<T>): T[] {
  return items.map((each, i) =>
    which === 'all' || which === i ? { ...each, ...change(each) } : each,
  )
}

export function pod(which: Which, change: Partial<ObservedPod>): Edit {
  return observed => ({ ...observed, pods: edited(observed.pods, which, () => change) })
}

export function answer(which: Which, change: Partial<MemberAnswer>): Edit {
  return observed => ({
    ...observed,
    pods: edited(observed.pods, which, each => ({ answer: { ...each.answer!, ...change } })),
  })
}

export function load(which: Which, change: Partial<MemberLoad>): Edit {
  const idle = {
    utilizationPercent: 0,
    writePercent: 0,
    readsPerSecond: 0,
    busiestClientPercent: 0,
    ephemeralOwners: 0,
    flushMs: 0,
    treeBytes: 0,
  }
  return answer(which, { load: { ...idle, ...change } })
}

export function down(which: Which, seconds: number = 0): Edit {
  return pod(which, { isReady: false, answer: undefined, changedMs: msAgo(seconds) })
}

export function noPod(place: number): Edit {
  return observed => ({ ...observed, pods: observed.pods.toSpliced(place, 1) })
}

export function claim(which: Which, change: Partial<ObservedClaim>): Edit {
  return observed => ({ ...observed, claims: edited(observed.claims, which, () => change) })
}

export function set(change: Partial<ObservedStatefulSet>, name: string = 'zk'): Edit {
  return observed => {
    const before = observed.sets.get(name) ?? HEALTHY.sets.get('zk')!
    return { ...observed, sets: new Map(observed.sets).set(name, { ...before, name, ...change }) }
  }
}

/**
 * Adds a Kubernetes object to the observed state. `key` is `Kind/name`. The object belongs to this
 * cluster, unless `change` overrides that.
 */
export function object(
  key: string,
  change: Partial<ObservedObject> = {},
  list: 'objects' | 'sameNamed' = 'objects',
): Edit {
  const [kind = '', name = ''] = key.split('/')
  const found = { ...HEALTHY.objects.get('Service/zk')!, kind, name, ...change }
  return observed => ({ ...observed, [list]: new Map(observed[list]).set(key, found) })
}

export function secret(name: string, ...keys: readonly string[]): Edit {
  return observed => ({ ...observed, secrets: new Map(observed.secrets).set(name, new Set(keys)) })
}

/**
 * Replaces all observer pools with a single pool named `p`. `running` is its number of ready
 * observers.
 */
export function pool(
  running: number,
  wanted: JsonObject = {},
  state: ZkObserversStatus = {},
): Edit {
  const { resource } = testPool('p', { replicas: running, ...wanted }, 20)
  const follower = HEALTHY.pods[1]!
  const observers = Array.from({ length: running }, (_, ordinal): ObservedPod => {
    const [name, id] = [`p-observers-${ordinal}`, 20 + ordinal]
    return {
      ...follower,
      name,
      uid: name,
      set: 'p-observers',
      ordinal,
      id,
      isVoter: false,
      answer: { ...follower.answer!, id, role: 'observer', isVoting: false },
    }
  })
  return all(set({ replicas: running, firstId: 20 }, 'p-observers'), observed => ({
    ...observed,
    pools: [{ ...resource, status: state }],
    pods: [...voterPods(observed), ...observers],
  }))
}

/** All members have committed a configuration with these ids. */
export function config(voters: readonly number[], observers: readonly number[] = []): Edit {
  const lines = [...voters, ...observers].map(id => {
    const name = id < 20 ? `zk-${id - 1}` : `p-observers-${id - 20}`
    return serverLine(
      id,
      `${name}.zk-headless.apps.svc.cluster.local`,
      voters.includes(id) ? 'participant' : 'observer',
    )
  })
  const membership = `${lines.join('\n')}\nversion=ff00000001`
  return all(seen({ committed: parseMembership(membership, true) }), answer('all', { membership }))
}

/**
 * Simulates the state after the operator has applied all Kubernetes objects that the preceding
 * edits call for.
 */
export const APPLIED: Edit = observed => {
  const edits = allObjects(observed, buildDesiredState(inputOf(observed))).map(each =>
    object(`${each.kind}/${each.metadata.name}`, {
      applied: annotationOf(each, Annotation.applied),
    }),
  )
  return all(...edits)(observed)
}

/** Simulates a new ZkCluster that finds the PersistentVolumeClaims of an earlier ZkCluster. */
export const NO_MEMBERS: Edit = all(
  seen({
    pods: [],
    sets: new Map(),
    objects: new Map(),
    committed: undefined,
    startList: undefined,
  }),
  cluster(() => ({ status: {} })),
  claim('all', { initialized: 'earlier' }),
)
export const BRAND_NEW: Edit = all(NO_MEMBERS, seen({ claims: [] }))
export const ON_DELETE: Edit = spec({ update: { strategy: 'OnDelete' } })
export const PAUSED: Edit = spec({ paused: true })
export const NO_CPU = 'Unschedulable: 0/3 nodes are available: 3 Insufficient cpu.'

/** Gives the cluster's status a single condition, which last changed `seconds` ago. */
export function since(
  seconds: number,
  type: string,
  value: Condition['status'],
  reason: string = '',
): Edit {
  const time = { lastTransitionTime: ago(seconds), observedGeneration: 1 }
  return status({ conditions: [{ type, status: value, reason, message: '', ...time }] })
}

export function archiverWith(change: Partial<ObservedArchiver>): Edit {
  const running = {
    pods: [{ name: 'archiver', uid: 'a', node: 'n', isTerminating: false }],
    image: 'zk',
    address: 'there',
    answer: undefined,
    problem: undefined,
  }
  return all(
    spec({ backup: { destination: { url: 's3://bucket/zk' } } }),
    seen({ backups: { requests: [], archiver: { ...running, ...change } } }),
  )
}

export const LEADERLESS: Edit = all(
  seen({ committed: undefined }),
  pod('all', { isReady: false }),
  answer('all', { role: 'looking', isServing: false }),
)
export const STOPPED: Edit = all(
  spec({ stopped: true }),
  set({ replicas: 0 }),
  seen({ pods: [], committed: undefined }),
)
