/**
 * Describes the voters' faults in the terms of Kubernetes. Replicas tend to fail alike, so each
 * cause appears once, with all the pods that it affects.
 */

import { PORTS } from '../../../lib/kubernetes/zk-cluster.ts'
import { EnsembleFacts } from '../../../lib/verdicts/ok-to-stop/facts.ts'
import type { StopReason } from '../../../lib/verdicts/ok-to-stop/reasons.ts'
import type { PeerId } from '../../../lib/wire/ids.ts'
import type { LinkFailure } from '../../../lib/wire/status/failure-kinds.ts'
import type { StartFailure } from '../../../lib/wire/status/self-check-codes.ts'
import type { ObservedState } from '../../ports/observed.ts'
import { joinWithAnd } from '../context.ts'
import { podNameOf, withPodNames } from '../status/pod-names.ts'
import { type FailedLink, failedLinks, involves, suspectVoters } from './connections.ts'
import { stopEvidence } from './evidence.ts'

/** These leave room for the commands within the limit of a condition's message. */
const DETAIL_MAX = 500
const TEXT_MAX = 2000

const TLS_REMEDY =
  "Renew or correct the certificate in the members' TLS Secret, which running members load within two minutes"
const NETWORK_REMEDY = `Check that the NetworkPolicies, any service mesh and the nodes' firewalls allow the ports ${PORTS.quorum} and ${PORTS.election} between the voters`
const LINK_REMEDIES: Readonly<Partial<Record<LinkFailure, string>>> = {
  tls: TLS_REMEDY,
  sasl: "Check the Secret with the members' keytab or passwords, and any KDC",
  unresolved: "Check that the cluster's DNS is running, and that no NetworkPolicy blocks port 53",
}

/** What is said of one voter and of several, from the most serious kind to the least. */
const BRIEFS: readonly (readonly [StopReason['kind'], string, string])[] = [
  ['lastCopy', 'has lost files', 'have lost files'],
  ['disk', 'cannot write to its volume', 'cannot write to their volumes'],
  ['start', 'would not start again', 'would not start again'],
  ['connection', '', ''],
  ['behind', 'is behind the leader', 'are behind the leader'],
  ['down', 'does not serve', 'do not serve'],
]

export function podNamesOf(observed: ObservedState, ids: readonly PeerId[]): string {
  return joinWithAnd([...new Set(ids)].sort((a, b) => a - b).map(id => podNameOf(observed, id)))
}

/** The most serious of the faults, as a short clause. */
export function briefFaultText(observed: ObservedState, reasons: readonly StopReason[]): string {
  const brief = BRIEFS.find(([kind]) => reasons.some(reason => reason.kind === kind))
  if (brief === undefined) return 'a voter has a fault'
  const [kind, one, several] = brief
  if (kind === 'connection') {
    const suspects = suspectVoters(observed).map(({ id }) => id)
    const ends =
      suspects.length === 0 ? 'between the voters' : `with ${podNamesOf(observed, suspects)}`
    return `new connections ${ends} fail${topicSuffix(failedLinks(observed).flatMap(link => (link.isUntested === true ? [] : [link.kind])))}`
  }
  const ids = membersWith(reasons, kind)
  const facts = new EnsembleFacts(stopEvidence(observed))
  const topic = kind === 'start' ? topicSuffix(ids.map(id => facts.check(id)?.startCode)) : ''
  return `${podNamesOf(observed, ids)} ${ids.length === 1 ? one : several}${topic}`
}

const TOPICS: Readonly<Partial<Record<LinkFailure | StartFailure, string>>> = {
  tls: 'TLS',
  tlsClients: 'TLS',
  sasl: 'SASL',
  kerberos: 'Kerberos',
  unresolved: 'DNS',
}

/** Says where to look, if all failures have the same topic. */
function topicSuffix(kinds: readonly (LinkFailure | StartFailure | undefined)[]): string {
  const [topic, ...others] = new Set(kinds.map(kind => kind && TOPICS[kind]))
  return topic === undefined || others.length > 0 ? '' : ` (${topic})`
}

/** Complete sentences, with the repairs. */
export function faultsText(observed: ObservedState, reasons: readonly StopReason[]): string {
  const facts = new EnsembleFacts(stopEvidence(observed))
  const starts = membersWith(reasons, 'start')
  const hasBadKeys = starts.some(id => facts.check(id)?.startCode === 'tls')
  const links =
    membersWith(reasons, 'connection').length === 0
      ? []
      : failedLinks(observed).filter(link => link.isUntested !== true)
  const sentences = [
    ...diskSentences(observed, membersWith(reasons, 'disk')),
    ...startSentences(observed, facts, starts),
    ...linkSentences(
      observed,
      links.filter(({ kind }) => !(hasBadKeys && kind === 'tls')),
    ),
    ...(['lastCopy', 'behind', 'down'] as const).flatMap(kind => {
      const own = reasons.filter(reason => reason.kind === kind)
      return own.length === 0
        ? []
        : [briefFaultText(observed, own), ...(OTHER_REMEDIES[kind] ?? [])]
    }),
  ]
  return shortened(sentences.map(sentence => `${sentence}.`).join(' '), TEXT_MAX)
}

const OTHER_REMEDIES: Readonly<Partial<Record<StopReason['kind'], readonly string[]>>> = {
  behind: ['If that lasts, check the CPU limit, the volume and the network'],
}

function membersWith(reasons: readonly StopReason[], kind: StopReason['kind']): readonly PeerId[] {
  return [...new Set(reasons.filter(reason => reason.kind === kind).map(({ member }) => member))]
}

function shortened(text: string, most: number): string {
  return text.length > most ? `${text.slice(0, most)}…` : text
}

function quoted(observed: ObservedState, text: string): string {
  return shortened(withPodNames(observed, text), DETAIL_MAX).replace(/\.$/, '')
}

/** Says what is wrong with the volumes of these voters, in sentences without full stops. */
export function diskSentences(observed: ObservedState, ids: readonly PeerId[]): readonly string[] {
  const facts = new EnsembleFacts(stopEvidence(observed))
  const problems = ids.map(id => {
    const check = facts.check(id)
    if (check?.lostFiles !== undefined) return { id, code: 'lost', text: 'data files were deleted' }
    if (check?.logProblem !== undefined) return { id, code: check.logCode, text: check.logProblem }
    if (check?.createProblem === undefined)
      return { id, code: 'full', text: 'the disk is nearly full' }
    return { id, code: check.createCode, text: check.createProblem }
  })
  const groups = [...Map.groupBy(problems, ({ code, text }) => code ?? text).values()]
  const sentences = groups.map(group => {
    const who = podNamesOf(
      observed,
      group.map(({ id }) => id),
    )
    return `${who} cannot write: ${quoted(observed, group[0]!.text)}`
  })
  const { ephemeral, log } = observed.cluster.spec.storage
  if (ephemeral || !problems.some(({ code }) => code === 'full')) return sentences
  const fields = `spec.storage.data.size${log === undefined ? '' : ' or spec.storage.log.size'}`
  return [...sentences, `To enlarge the volumes, raise ${fields}`]
}

function startSentences(
  observed: ObservedState,
  facts: EnsembleFacts,
  ids: readonly PeerId[],
): readonly string[] {
  const checks = ids.flatMap(id => facts.check(id) ?? [])
  const groups = Map.groupBy(checks, ({ startCode, startProblem }) =>
    startCode === undefined || startCode === 'other' ? startProblem : startCode,
  )
  return [...groups.values()].flatMap(group => {
    const { startProblem = '', startCode } = group[0]!
    const who = podNamesOf(
      observed,
      group.map(({ id }) => id),
    )
    const isOfSecret = startCode === 'tls' || startCode === 'tlsClients' || startCode === 'kerberos'
    return [
      `${who} would not start again: ${quoted(observed, startProblem)}`,
      `Correct ${isOfSecret ? 'the Secret' : 'this'} while the pods are still running`,
    ]
  })
}

function linkSentences(observed: ObservedState, links: readonly FailedLink[]): readonly string[] {
  const suspects = suspectVoters(observed).map(({ id }) => id)
  const groups = Map.groupBy(links, ({ kind }) => LINK_REMEDIES[kind] ?? NETWORK_REMEDY)
  return [...groups].flatMap(([remedy, group]) => {
    const blamed = suspects.filter(id => group.some(link => involves(link, id)))
    const all = group.flatMap(({ from, to }) => [from, to])
    const others = all.filter(id => !blamed.includes(id))
    const ends =
      blamed.length === 0 || new Set(all).size === 2 || others.length === 0
        ? `between ${podNamesOf(observed, all)}`
        : `between ${podNamesOf(observed, blamed)} and the other voters`
    const verb = group.every(link => link.isAfterRestart) ? 'would fail after a restart' : 'fail'
    return [`New connections ${ends} ${verb}: ${quoted(observed, group[0]!.text)}`, remedy]
  })
}
