/** The findings about single members, from the most basic cause to the least. */
import { formatCount } from '../../base/amounts.ts'
import type { MemoryShortage } from '../../wire/status/failure-kinds.ts'
import { isOutByAddress } from './addresses.ts'
import { type CheckName, capitalize, type Finding, inLines, joinNames } from './finding.ts'
import { refusalOfTool, remedyForTool } from './refusals.ts'
import type { EnsembleSigns, MemberSigns } from './signs.ts'

/** A disk counts as slow if its writes to the transaction log usually take longer than this. */
export const SLOW_FLUSH_MS = 100

export const TREE_REMEDY =
  'Give the members more memory, or delete znodes that you are sure their application no longer needs. `zk du` shows the largest subtrees, and `zk top` the clients that write.'
export const WATCHES_REMEDY =
  'Find the client of that session in the Sessions view of the dashboard, or with the AdminServer command /commands/connections. If it leaks watches, restart it. If it needs that many, as a large Pinot controller can, make sure that the members have enough memory.'

const SHORTAGE_REMEDIES: readonly (readonly [MemoryShortage, string])[] = [
  ['tree', TREE_REMEDY],
  ['watches', WATCHES_REMEDY],
  ['crowd', 'Check the clients at that address.'],
]

interface Rule {
  readonly check: CheckName
  /** What is said about one member, and about several. */
  readonly says: readonly [string, string]
  /** The details for a member, which may be empty, or undefined if the rule doesn't apply to it. */
  readonly detail: (member: MemberSigns, ensemble: EnsembleSigns) => string | undefined
  readonly remedy: string | ((members: readonly MemberSigns[], ensemble: EnsembleSigns) => string)
  /** True if the cause is unknown, so that the member's own words are the best lead. */
  readonly quotesLog?: boolean
  /** `absence` is a problem only if the ensemble can't do without another voter. */
  readonly level: Finding['level'] | 'absence'
}

const absent =
  (state: MemberSigns['state']): Rule['detail'] =>
  member =>
    member.state === state && !hasKnownCause(member) && !isOnlyClosed(member)
      ? (member.failure ?? '')
      : undefined

/** Whether a member that seems to be gone still works over the connections that it has. */
function isOnlyClosed({ state, isHeard }: MemberSigns): boolean {
  return isHeard === true && (state === 'down' || state === 'silent')
}

/** The reasons why members don't work at all. */
const FAILURES: readonly Rule[] = [
  {
    check: 'quorum',
    says: ['has the wrong myid', 'have the wrong myid'],
    detail: ({ id, claimedId }) =>
      claimedId === undefined
        ? undefined
        : `the server at the address of server.${id} says that it is member ${claimedId}`,
    remedy:
      'That machine may be a clone. Stop it, empty its data directories, and give it its own myid. It then copies the data from the leader.',
    level: 'problem',
  },
  {
    check: 'disk',
    says: ['has a disk problem', 'have a disk problem'],
    detail: (member, { members }) => {
      const isOwn = ({ diskTrouble, diskTroubleKind }: MemberSigns): boolean =>
        diskTrouble !== undefined && diskTroubleKind !== 'votersFull'
      return !isOwn(member) && members.some(isOwn) ? undefined : member.diskTrouble
    },
    remedy: (members, { stops, members: all }) =>
      stops?.faults.some(({ kind }) => kind === 'lastCopy') === true
        ? "Don't restart anything, because the last copy of the data may be in memory. Save it first (docs/troubleshooting/deleted-files.md)."
        : `${members.some(each => each.diskTroubleKind === 'lostFiles') ? 'Repair this' : 'Repair or enlarge the disk'} before you restart ${all.length === 1 ? 'the server' : 'any other member'}.`,
    level: 'problem',
  },
  {
    check: 'quorum',
    says: ['stays out of the ensemble', 'stay out of the ensemble'],
    detail: ({ refusal, claimedId }) => (claimedId === undefined ? refusal : undefined),
    remedy: '',
    // The member may hold writes that the others lack.
    level: 'problem',
  },
  {
    check: 'connections',
    says: ['is running without a client port', 'are running without a client port'],
    detail: ({ lacksClientPort }) => (lacksClientPort === true ? '' : undefined),
    remedy:
      'Set clientPort in its zoo.cfg, or add a client port to its server.N line, and restart it.',
    level: 'problem',
  },
  {
    check: 'quorum',
    says: [
      'is running, but accepts no new connections from here',
      'are running, but accept no new connections from here',
    ],
    detail: member =>
      isOnlyClosed(member) && !hasKnownCause(member) ? (member.failure ?? '') : undefined,
    remedy: members =>
      members.every(({ state }) => state === 'down')
        ? 'Its process still answers elsewhere, but its client port refuses connections from here. Check on which address and port it listens, and whether a firewall rejects these connections.'
        : 'Its process still answers elsewhere, but nothing comes back from its client port. Check the firewall on its machine and on the way there, and whether its connection tracking table is full.',
    quotesLog: true,
    level: 'absence',
  },
  {
    check: 'quorum',
    says: ['refuses connections from here', 'refuse connections from here'],
    detail: (member, ensemble) =>
      member.failureKind === 'refused' ? absent('down')(member, ensemble) : undefined,
    remedy:
      'If a member has stopped, the end of its log says why, and you can start it again. If it is running, check its client port and the firewalls.',
    level: 'absence',
  },
  {
    check: 'quorum',
    says: ['is down', 'are down'],
    detail: (member, ensemble) =>
      member.failureKind === 'refused' ? undefined : absent('down')(member, ensemble),
    remedy: 'Read the end of the log, which says why a member has stopped, and start it again.',
    level: 'absence',
  },
  {
    check: 'quorum',
    says: ['does not answer', 'do not answer'],
    detail: absent('silent'),
    remedy:
      'Check the machine, its name and the firewalls. If the process is paused or stuck, `zk report` on that machine shows where.',
    quotesLog: true,
    level: 'absence',
  },
  {
    check: 'connections',
    says: ['ends the connections from this machine', 'end the connections from this machine'],
    detail: (member, ensemble) => {
      const failure = absent('closing')(member, ensemble)
      const { address, detail } = refusalOfTool(member.refusals) ?? {}
      if (failure === undefined || address === undefined || detail === undefined) return failure
      return `it has just refused a connection from ${address} (${detail})`
    },
    remedy: members =>
      members.flatMap(({ refusals }) => refusalOfTool(refusals) ?? []).map(remedyForTool)[0] ??
      (members.some(({ failureKind }) => failureKind === 'tls')
        ? "Check this client's TLS settings, and the certificates on both sides."
        : 'The clients on this machine have probably reached maxClientCnxns, so run `zk status` on another machine. The member may also be out of file descriptors, or its port may disagree with this client about TLS, or belong to a proxy whose server is down.'),
    quotesLog: true,
    level: 'problem',
  },
  {
    check: 'quorum',
    says: ['cannot join', 'cannot join'],
    detail: (member, ensemble) =>
      isOutByItself(member, ensemble) && !isOutByAddress(member, ensemble)
        ? member.joinTrouble
        : undefined,
    remedy: members =>
      members.some(({ joinTroubleKind: kind }) => kind === 'electionPort' || kind === 'quorumPort')
        ? 'Test that port from its machine, and read the logs on both sides.'
        : '',
    quotesLog: true,
    level: 'absence',
  },
  {
    check: 'quorum',
    says: ['does not serve', 'do not serve'],
    detail: (member, ensemble) =>
      ensemble.hasQuorum && isOutByItself(member, ensemble) && member.joinTrouble === undefined
        ? ''
        : undefined,
    remedy: 'It may still be starting or synchronising. If this lasts, its log says why.',
    quotesLog: true,
    level: 'absence',
  },
  {
    check: 'memory',
    says: ['is short of memory', 'are short of memory'],
    detail: ({ memoryTrouble }) => memoryTrouble,
    remedy: members =>
      SHORTAGE_REMEDIES.filter(([kind]) =>
        members.some(each => each.memoryShortages?.includes(kind)),
      )
        .map(([, remedy]) => remedy)
        .join(' ') ||
      'Remove that cause, or give the members more memory (docs/troubleshooting/memory.md).',
    level: 'problem',
  },
  {
    check: 'connections',
    says: ['refuses new connections', 'refuse new connections'],
    detail: ({ connectionTrouble }) => connectionTrouble,
    remedy:
      'An application may be leaking connections, so check how many it needs, and restart it. If many clients share one address, raise the limit.',
    level: 'problem',
  },
]

const LOAD: Rule = {
  check: 'load',
  says: ['is under heavy load', 'are under heavy load'],
  detail: ({ loadTrouble }) => loadTrouble,
  remedy:
    '`zk top` shows the busiest clients and paths. Stop a client that has gone wild, or give the members more CPU.',
  level: 'warning',
}

const LATER: readonly Rule[] = [
  {
    check: 'disk',
    says: ['has a slow disk', 'have a slow disk'],
    detail: ({ id, slowFlushMs, diskTrouble }, { members }) => {
      // A process that keeps pausing also takes long to see its writes end.
      const slow = members.flatMap(member => member.slow ?? [])
      const isPausing = slow.some(({ kind, member }) => kind === 'cpu' && member === id)
      const isSlow = slowFlushMs !== undefined && diskTrouble === undefined && !isPausing
      return isSlow ? `a flush takes ${formatCount(Math.round(slowFlushMs))} ms` : undefined
    },
    remedy: 'Every write waits for a flush. Consider a dedicated disk for dataLogDir.',
    level: 'warning',
  },
  {
    check: 'disk',
    says: ['has set data aside', 'have set data aside'],
    detail: ({ setAside }) => setAside?.join(', '),
    remedy:
      'It may hold writes that the ensemble lacks. Read it with `zk log`, and save the writes that you need. Then delete only that folder.',
    level: 'warning',
  },
]

export function memberFailures(ensemble: EnsembleSigns): readonly Finding[] {
  const explained = ensemble.members.flatMap((member): Finding[] => {
    const { explanation: text } = member
    if (text === undefined) return []
    return [{ level: levelOfAbsence([member], ensemble), check: 'quorum', text, remedy: '' }]
  })
  return [...explained, ...FAILURES.flatMap(rule => apply(rule, ensemble))]
}

/** The load is a problem if it `hasEffects` on the members. */
export function loadFindings(ensemble: EnsembleSigns, hasEffects: boolean): readonly Finding[] {
  return apply(hasEffects ? { ...LOAD, level: 'problem' } : LOAD, ensemble)
}

export function memberWarnings(ensemble: EnsembleSigns): readonly Finding[] {
  return LATER.flatMap(rule => apply(rule, ensemble))
}

/** Makes one finding for all members to which the rule applies. */
function apply(rule: Rule, ensemble: EnsembleSigns): readonly Finding[] {
  const hits = ensemble.members.flatMap(member => {
    const detail = rule.detail(member, ensemble)?.replace(/\.$/, '')
    return detail === undefined ? [] : [{ member, detail }]
  })
  // Several addresses can lead to one member.
  const details = new Map(hits.map(({ member, detail }) => [member.name, detail]))
  const [first, ...others] = new Set(details.values())
  if (first === undefined) return []
  const head = `${capitalize(joinNames([...details.keys()]))} ${rule.says[details.size > 1 ? 1 : 0]}`
  const each = [...details].flatMap(([name, detail]) => detail && `${capitalize(name)}: ${detail}.`)
  const said = others.length > 0 ? [`${head}.`, ...each] : [`${head}${first && `: ${first}`}.`]
  const members = hits.map(({ member }) => member)
  const takesWrites = ensemble.hasQuorum && ensemble.stops?.canCommit !== false
  const isGone = (member: MemberSigns): boolean =>
    isMissingVoter(member, ensemble) && !ensemble.stops?.unreached.some(id => id === member.id)
  const isLast = ensemble.margin === 0 && takesWrites && members.some(isGone)
  const all = [...said, isLast ? 'If one more voter fails, writes stop.' : ''].filter(Boolean)
  const quotes = rule.quotesLog === true ? quotedWarnings(members) : []
  const lines = [...(others.length > 0 ? all : [all.join(' ')]), ...quotes]
  const level = rule.level === 'absence' ? levelOfAbsence(members, ensemble) : rule.level
  const remedy = typeof rule.remedy === 'string' ? rule.remedy : rule.remedy(members, ensemble)
  return [{ level, check: rule.check, ...inLines(lines), remedy }]
}

export function quotedWarnings(members: readonly MemberSigns[]): readonly string[] {
  const quotes = members.flatMap(({ name, warning, leaderWarning }) => [
    ...(leaderWarning ? [`The leader's latest warning about ${name} was ${leaderWarning}.`] : []),
    ...(warning ? [`The latest warning of ${name} was ${warning}.`] : []),
  ])
  return [...new Set(quotes)]
}

function isMissingVoter(member: MemberSigns, { stops }: EnsembleSigns): boolean {
  const { id = 0, isVoter, state } = member
  if (isOnlyClosed(member) && stops?.absent.includes(id) === false) return false
  return isVoter && state !== 'serving' && state !== 'closing'
}

export function levelOfAbsence(
  members: readonly MemberSigns[],
  ensemble: EnsembleSigns,
): Finding['level'] {
  const isLast = ensemble.margin === 0 && members.some(each => isMissingVoter(each, ensemble))
  return !ensemble.hasQuorum || isLast ? 'problem' : 'warning'
}

function hasKnownCause(member: MemberSigns): boolean {
  const { explanation, claimedId, diskTrouble, refusal, memoryTrouble, state } = member
  const ofClosing = state === 'closing' ? (memoryTrouble ?? member.connectionTrouble) : undefined
  if (member.lacksClientPort === true) return true
  return (explanation ?? claimedId ?? diskTrouble ?? refusal ?? ofClosing) !== undefined
}

/** Whether a member's absence needs an explanation, because the other findings don't give one. */
function isOutByItself(member: MemberSigns, { members, hasQuorum }: EnsembleSigns): boolean {
  if (member.state !== 'out' || hasKnownCause(member)) return false
  const voters = members.filter(({ isVoter }) => isVoter)
  const lost = voters.filter(each => hasKnownCause(each) || ['down', 'silent'].includes(each.state))
  return hasQuorum || lost.length < voters.length / 2
}
