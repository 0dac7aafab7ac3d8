/** Collects the report of a ZkCluster through the Kubernetes API. */
import { API_GROUP } from '../../../lib/kubernetes/zk-cluster.ts'
import type { Diagnosis } from '../../../lib/verdicts/findings/finding.ts'
import { type AdminAnswer, asText } from '../../../lib/wire/status/admin-answers.ts'
import type { MemberReport } from '../../../lib/wire/status/member-report.ts'
import { shownValue } from '../../../node/config/shown-settings.ts'
import {
  THREAD_RESUMED_EVENT,
  THREAD_SPINNING_EVENT,
  THREAD_STUCK_EVENT,
} from '../../../node/io/watchdog/protocol.ts'
import { checkMembers, type ExaminedMember } from '../../doctor/members.ts'
import type { ReportSubject } from '../../report/evidence.ts'
import { redactObject } from '../../report/redact.ts'
import { formatStackFrames, logEntry } from '../../report/summary.ts'
import {
  asEnsembleStatus,
  clusterOverview,
  conditionFindings,
  formatClusterStatus,
  isMeantToServe,
} from '../../status/cluster-status.ts'
import type { EnsembleStatus } from '../../status/status.ts'
import type { ZkClusterClient } from '../members/cluster.ts'
import type { EvidenceCollector } from './evidence-collector.ts'
import { collectMember } from './member-files.ts'
import { fileName } from './server-report.ts'

const OPERATOR_PODS = 'pods?labelSelector=app.kubernetes.io%2Fname%3Dzkcluster-operator'
/** The namespace of the operator in `install.yaml`. */
const OPERATOR_NAMESPACE = 'zk-system'
const LOG_LINES = 2000
const EVENTS_MAX = 5
const RECENT_MS: number = 15 * 60_000

interface Container {
  readonly name: string
  readonly restartCount?: number
  readonly state?: { readonly waiting?: AdminAnswer; readonly running?: AdminAnswer }
  readonly lastState?: { readonly terminated?: AdminAnswer }
}

interface Pod {
  readonly metadata: {
    readonly name: string
    readonly namespace: string
    readonly labels?: Readonly<Record<string, string>>
    readonly deletionTimestamp?: string
  }
  readonly spec: { readonly nodeName?: string; readonly containers: readonly AdminAnswer[] }
  readonly status?: {
    readonly phase?: string
    readonly conditions?: readonly AdminAnswer[]
    readonly containerStatuses?: readonly Container[]
    readonly initContainerStatuses?: readonly Container[]
  }
}

export async function collectCluster(
  collection: EvidenceCollector,
  cluster: ZkClusterClient,
): Promise<void> {
  const { name, namespace } = cluster
  const object = await cluster.object()
  collection.addJson('kubernetes/zkcluster.json', redactObject(object, shownValue))
  const list = <T>(path: string): Promise<readonly T[]> => cluster.list<T>(namespace, path)
  const labelled = `labelSelector=${encodeURIComponent(`${API_GROUP}/cluster=${name}`)}`
  const members = object.status?.members ?? []
  const subjects = new Map<string, ReportSubject>()
  const subjectOf = (pod: string): ReportSubject => {
    if (!subjects.has(pod)) subjects.set(pod, collection.subject(pod, `members/${fileName(pod)}`))
    return subjects.get(pod)!
  }
  const diagnostics = new Map<string, AdminAnswer | undefined>()
  const asked = new Map<string, Promise<void>>()
  const askOnce = (pod: string): Promise<void> => {
    const work = async (): Promise<void> => {
      const ask = (command: string): Promise<AdminAnswer> => cluster.command(pod, command)
      diagnostics.set(pod, await collectMember(collection, subjectOf(pod), ask))
    }
    if (!asked.has(pod))
      asked.set(pod, collection.step(`${pod}'s state, settings and metrics`, work))
    return asked.get(pod)!
  }
  await Promise.all([
    collection.step('The status and the findings of zk doctor', async () => {
      const answers = new Map<string, MemberReport>()
      const [status] = await Promise.all([
        cluster.status(answers),
        ...members.map(({ pod }) => askOnce(pod)),
      ])
      const ensemble = asEnsembleStatus(status)
      if (isMeantToServe(status)) collection.status = ensemble
      collection.overview = clusterOverview(status, [])
      collection.addText('status.txt', formatClusterStatus(status))
      const { causes, others } = conditionFindings(status, collection.diagnosis.findings)
      collection.causes.push(...causes)
      collection.checks.unshift(
        { findings: others, unchecked: [] },
        examineCluster(ensemble, answers, diagnostics),
      )
    }),
    collection.step('The pods and their logs', async () => {
      // Don't rely on the ZkCluster's status, which is outdated if the operator is down.
      const pods = await list<Pod>(`pods?${labelled}`)
      collection.addJson('kubernetes/pods.json', pods.map(podFields))
      await Promise.all(
        pods.flatMap(pod => {
          const { name: podName, labels } = pod.metadata
          const isMember = labels?.[`${API_GROUP}/backup-of`] === undefined
          const logs = collectPod(
            collection,
            cluster,
            subjectOf(podName),
            pod,
            members.map(each => each.pod),
          )
          return isMember && pod.status?.phase === 'Running' ? [logs, askOnce(podName)] : [logs]
        }),
      )
    }),
    collection.step('The volume claims', async () => {
      const claims = await list(`persistentvolumeclaims?${labelled}`)
      collection.addJson('kubernetes/claims.json', redactObject(claims, shownValue))
    }),
    collection.step('The events', async () => addEvents(collection, name, await list('events'))),
    collection.step("The operator's log", () => collectOperator(collection, cluster)),
  ])
}

/** Leaves out the pod's variables and commands, which can hold secrets. */
function podFields({ metadata, spec, status }: Pod): object {
  const { name, labels, deletionTimestamp } = metadata
  const containers = spec.containers.map(({ name, image, resources }) => {
    return { name, image, resources }
  })
  return { name, labels, deletionTimestamp, node: spec.nodeName, containers, status }
}

async function collectPod(
  collection: EvidenceCollector,
  cluster: ZkClusterClient,
  subject: ReportSubject,
  { metadata: { name, namespace }, spec, status = {} }: Pod,
  members: readonly string[] = [],
): Promise<void> {
  const { conditions = [], containerStatuses = [], initContainerStatuses = [] } = status
  const isMember = members.includes(name)
  // A member's pod says why the member doesn't answer. Other pods have findings of their own.
  const explain = (text: string): void => {
    if (isMember) collection.explanations.set(name, text)
    else collection.addFinding({ level: 'problem', check: 'kubernetes', text, remedy: '' })
  }
  const unscheduled = conditions.find(
    each => each['type'] === 'PodScheduled' && each['status'] === 'False',
  )
  if (unscheduled !== undefined) {
    explain(`${name} cannot be scheduled: ${asText(unscheduled['message'])}`)
  }
  for (const container of [...initContainerStatuses, ...containerStatuses]) {
    const [isFailing, text] = containerText(container) ?? []
    const said = `The container ${container.name} of ${name} ${text}`
    if (isFailing === true) explain(said)
    else if (text !== undefined) collection.history.push(said)
  }
  // Take only the log of our own container. A sidecar's log may hold secrets.
  const own = asText(spec.containers[0]?.['name']) ?? ''
  const hasRestarted = containerStatuses.some(each => each.name === own && each.restartCount !== 0)
  const read = (file: string, query: string): Promise<void> =>
    collection.step(`${name}'s ${file}`, async () => {
      const path = `pods/${name}/log?container=${own}&tailLines=${LOG_LINES}${query}`
      const text = await cluster.text(namespace, path)
      collection.addLog(subject, file, text)
      const last = text.split('\n').map(logEntry).findLast(isAboutProgress)
      if (query !== '' || last === undefined || last['event'] === THREAD_RESUMED_EVENT) return
      const what = `${String(last['activity'])}${formatStackFrames(last['stack'])}`
      explain(`${name} is stuck since ${String(last['ts'])}. It is ${what}.`)
    })
  if (spec.nodeName === undefined) return
  await Promise.all([
    read('output.log', ''),
    hasRestarted && read('previous.log', '&previous=true'),
  ])
}

function isAboutProgress(entry: AdminAnswer | undefined): boolean {
  return [THREAD_STUCK_EVENT, THREAD_SPINNING_EVENT, THREAD_RESUMED_EVENT].includes(
    String(entry?.['event']),
  )
}

/** Describes a container that has had trouble, and says whether that keeps it from running. */
function containerText({
  state,
  lastState,
  restartCount,
}: Container): readonly [isFailing: boolean, text: string] | undefined {
  const { reason, exitCode, finishedAt } = lastState?.terminated ?? {}
  const waitsFor = asText(state?.waiting?.['reason'])
  const isRecent = Date.now() - Date.parse(String(finishedAt)) < RECENT_MS
  const ending = `has restarted ${restartCount} times. It last ended at ${String(finishedAt)} with ${String(reason)}, exit code ${String(exitCode)}.`
  if (isRecent) return [state?.running === undefined, ending]
  if (waitsFor === undefined) return undefined
  return [true, `is waiting (${waitsFor}). ${asText(state?.waiting?.['message']) ?? ''}`.trimEnd()]
}

function addEvents(
  collection: EvidenceCollector,
  cluster: string,
  all: readonly AdminAnswer[],
): void {
  const events = all
    .map(event => {
      const { kind, name } = Object(event['involvedObject']) as AdminAnswer
      const { type, reason, message, count, lastTimestamp, eventTime } = event
      const time = asText(lastTimestamp) ?? asText(eventTime) ?? ''
      return { time, type, reason, kind, name: String(name), count, message }
    })
    // The names of pods begin with the cluster's name, and the names of claims contain it.
    .filter(({ name }) => `-${name}-`.includes(`-${cluster}-`))
    .sort((a, b) => a.time.localeCompare(b.time))
  collection.addJson('kubernetes/events.json', events)
  const warnings = events.filter(
    ({ type, time }) => type === 'Warning' && Date.now() - Date.parse(time) < RECENT_MS,
  )
  for (const { name, reason, message, time } of warnings.slice(-EVENTS_MAX)) {
    collection.history.push(`Event for ${name} at ${time} (${String(reason)}): ${String(message)}`)
  }
}

async function collectOperator(
  collection: EvidenceCollector,
  cluster: ZkClusterClient,
): Promise<void> {
  // Many accounts may list pods only in some namespaces.
  const pods = await cluster.list<Pod>(undefined, OPERATOR_PODS).catch(async (error: unknown) => {
    const spaces = [...new Set([cluster.namespace, OPERATOR_NAMESPACE])]
    const lists = spaces.map(each => cluster.list<Pod>(each, OPERATOR_PODS).catch(() => []))
    const found = (await Promise.all(lists)).flat()
    if (found.length === 0) throw error
    return found
  })
  if (pods.length === 0) {
    const text = "No pod of the operator was found, so the ZkCluster's status may be outdated."
    collection.addFinding({ level: 'problem', check: 'kubernetes', text, remedy: '' })
  }
  collection.addJson('operator/pods.json', pods.map(podFields))
  await Promise.all(
    pods.map(async pod => {
      const { name } = pod.metadata
      const subject = collection.subject(`The operator ${name}`, `operator/${fileName(name)}`)
      await collectPod(collection, cluster, subject, pod)
      for (const line of subject.logLines) {
        if (isAboutOtherCluster(logEntry(line) ?? {}, cluster)) subject.logLines.delete(line)
      }
    }),
  )
}

function isAboutOtherCluster(entry: AdminAnswer, { name, namespace }: ZkClusterClient): boolean {
  return (entry['cluster'] ?? name) !== name || (entry['namespace'] ?? namespace) !== namespace
}

/** Runs the checks of `zk doctor` that need no session. */
function examineCluster(
  { members }: EnsembleStatus,
  answers: ReadonlyMap<string, MemberReport>,
  diagnostics: ReadonlyMap<string, AdminAnswer | undefined>,
): Diagnosis {
  const examined = members.flatMap((status): ExaminedMember[] => {
    const { server: admin } = status
    const monitor = answers.get(admin)?.metrics
    const outlook = diagnostics.get(admin)?.['outlook'] as AdminAnswer | undefined
    const isPurging = outlook && outlook['purging'] === true
    const unknown = { properties: undefined, certificate: undefined }
    return monitor === undefined ? [] : [{ status, admin, monitor, outlook, isPurging, ...unknown }]
  })
  const { findings, unchecked } = checkMembers(examined, Date.now())
  return { findings, unchecked: [...unchecked, 'znodes, because --cluster opens no session.'] }
}
