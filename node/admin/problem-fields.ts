/**
 * The fields of `zabstate` that describe problems. Apache doesn't have these fields. They are
 * included whether or not the member serves clients, and each is absent while all is well.
 */
import { formatBytes } from '../../lib/base/amounts.ts'
import { omitUndefined } from '../../lib/base/omit-undefined.ts'
import { ADDRESS_REMEDIES } from '../../lib/verdicts/findings/addresses.ts'
import { remedyOfLinkFailure } from '../../lib/verdicts/ok-to-stop/reasons.ts'
import type { ProblemFields } from '../../lib/wire/status/admin-fields.ts'
import type {
  Failure,
  JoinTroubleKind,
  MemoryShortage,
} from '../../lib/wire/status/failure-kinds.ts'
import { refusalSeriesFields } from '../../lib/wire/status/refusals.ts'
import { linkFailureOf } from '../../lib/wire/status/self-check.ts'
import { crashFields, roleLossFields } from '../../lib/wire/status/setbacks.ts'
import { DETAILS_HIDDEN, type Visibility } from './details.ts'
import type { AdminView, MemoryView } from './view.ts'

const PENDING_DECISION =
  'a recovery has chosen the data of this member, and takes effect when it has a quorum. `zk recover` shows the disks'

export function problemFields(view: AdminView, visibility: Visibility): ProblemFields {
  const disk = view.disk()
  const memory = view.memory()
  const quorum = view.quorum()
  const strains = view.strains()
  const join = joinProblemOf(view)
  const address = view.addressProblem()
  const refusals = view.refusals.recent()
  const hasDetails = refusals.length > 0 || memory.problem !== undefined
  const showsDetails = !hasDetails || visibility.showsDetails()
  return {
    ...omitUndefined({
      split: quorum?.split,
      split_cause: quorum?.splitCause,
      decision: quorum?.isChosen === true ? PENDING_DECISION : undefined,
      set_aside: ifAny(disk.setAside),
      disk_trouble: disk.problem,
      disk_trouble_kind: disk.problemKind,
      lost_files: view.lostFiles,
      memory_trouble: showsDetails ? memory.problem : memory.problem && namelessShortage(memory),
      memory_trouble_kinds: ifAny(memory.shortages),
      join_trouble: join?.text,
      join_trouble_kind: join?.kind,
      address_trouble: address?.text,
      address_trouble_kind: address?.kind,
      connection_trouble: strains.connections,
      load_trouble: strains.load,
      slow_flush_ms: strains.slowFlushMs,
      lossy_links: ifAny(strains.lossyLinks),
      refusals: ifAny(refusals.map(series => refusalSeriesFields(series, showsDetails))),
      crashes: ifAny(view.crashes().map(crashFields)),
      role_losses: ifAny(quorum?.roleLosses?.recent().map(roleLossFields)),
    }),
    ...(!showsDetails && DETAILS_HIDDEN),
  }
}

/** Describes a memory shortage without the subtree, the session or the client that causes it. */
function namelessShortage(memory: MemoryView): string {
  const texts: Readonly<Record<MemoryShortage, string>> = {
    tree: `the tree needs ${formatBytes(memory.treeBytes)} of the ${formatBytes(memory.treeMaxBytes)} that it may use`,
    watches: `watches take ${formatBytes(memory.watchesBytes)}, which is too much`,
    crowd: 'its many clients have lowered the limit of the tree',
    client: 'a client has held too much memory',
    other: 'memory is short',
  }
  const all = (memory.shortages ?? []).map(kind => texts[kind]).join('; ')
  return `${all} (the cause is shown only after a login)`
}

function ifAny<T>(list: readonly T[] = []): readonly T[] | undefined {
  return list.length === 0 ? undefined : list
}

/** The failures of a test connection that no firewall explains. */
const TELLING = ['tls', 'sasl', 'unresolved', 'wrongMember', 'foreignProgram'] as const
const CHECK_ADDRESS = 'Check that server.N line, and what runs at its address.'

/**
 * Says why the member can't join. The self-check tells a failed handshake or name lookup from a
 * firewall, and notices a cut that leaves the old election connection open. A firewall is blamed
 * only if the member's own addresses are fine.
 */
export function joinProblemOf(view: AdminView): Failure<JoinTroubleKind> | undefined {
  const { joinProblem, peerId, phase, refusal } = view.quorum() ?? {}
  const isLooking = phase === 'election' && refusal === undefined
  if (joinProblem === undefined && !isLooking) return undefined
  const { check } = view.selfChecks.evidence().members.find(({ id }) => id === peerId) ?? {}
  const failures = (check?.role === 'none' ? check.peers : []).flatMap(({ id, now }) => {
    const port = typeof now.election === 'string' ? 'election' : 'quorum'
    const kind = linkFailureOf(now, port)
    const text = `its connections to member ${id} fail: ${now[port]}`
    return kind === undefined ? [] : [{ kind, port, text } as const]
  })
  for (const { kind, text } of joinProblem ? [...failures, joinProblem] : failures) {
    const telling = TELLING.find(each => each === kind)
    if (telling === undefined) continue
    return { kind: telling, text: `${text}. ${remedyOfLinkFailure(telling) ?? CHECK_ADDRESS}` }
  }
  const address = (joinProblem ?? failures[0]) && view.addressProblem()
  if (address !== undefined) {
    return { kind: address.kind, text: `${address.text}. ${ADDRESS_REMEDIES[address.kind]}` }
  }
  if (joinProblem !== undefined || failures[0] === undefined) return joinProblem
  const text = failures.map(each => each.text).join(', and ')
  return { kind: `${failures[0].port}Port`, text }
}
