/** AdminServer commands about the ensemble: leader, observers, voters, the state of Zab. */

import { hostAndPort } from '../../lib/base/java-format.ts'
import { printDiskReport } from '../../lib/wire/disk-report.ts'
import { counterOf, epochOf, hex } from '../../lib/wire/ids.ts'
import type {
  AddressFields,
  DisksFields,
  ObserverFields,
  ZabStateFields,
} from '../../lib/wire/status/admin-fields.ts'
import type { ObserverLink } from '../member/ports.ts'
import { lastWriteTime } from '../zab/disks/disk-text.ts'
import { stateToken } from '../zab/disks/recovery.ts'
import { delayFindingFields } from './cause-commands.ts'
import { type AdminCommand, adminCommand, asChangingCommand } from './command.ts'
import type { JsonObject } from './json.ts'
import { problemFields } from './problem-fields.ts'
import type { AdminView, HostAndPort, MemberView } from './view.ts'

export const QUORUM_COMMANDS: readonly AdminCommand[] = [
  adminCommand('leader', ['lead'], view => {
    const quorum = view.quorum()
    if (quorum === undefined) return { error: 'server is not initialized' }
    return {
      is_leader: quorum.role === 'leading',
      leader_id: quorum.leaderId ?? -1,
      leader_ip: quorum.leaderAddress ?? '',
    }
  }),
  asChangingCommand(
    adminCommand('observer_connection_stat_reset', ['orst'], view => {
      view.resetObserverConnectionStats()
      return {}
    }),
  ),
  adminCommand('disks', [], disks, false),
  adminCommand('observers', ['obsr'], view => {
    const observers = view.quorum()?.observers ?? []
    return {
      synced_observers: observers.length,
      observers: observers.map(observerFields),
    }
  }),
  adminCommand('voting_view', [], view => ({
    current_config: new Map(
      (view.quorum()?.members ?? [])
        .filter(member => member.isParticipant)
        .map(member => [String(member.id), memberFields(member)]),
    ),
  })),
  adminCommand(
    'zabstate',
    [],
    (view, _query, visibility) => ({
      ...zabState(view),
      ...problemFields(view, visibility),
      ...slowFields(view),
    }),
    false,
  ),
]

function observerFields({ id, traffic }: ObserverLink): ObserverFields & JsonObject {
  return {
    remote_socket_address: hostAndPort(traffic.address, traffic.port),
    sid: id,
    established: Math.floor(traffic.establishedAtMs),
    queued_packets: traffic.queuedPackets,
    queued_packets_size: traffic.queuedBytes,
    packets_received: traffic.packetsReceived,
    packets_sent: traffic.packetsSent,
    requests: traffic.requests,
    last_zxid: traffic.lastZxid,
  }
}

function memberFields(member: MemberView): JsonObject {
  return {
    server_addresses: member.quorumAddresses.map(addressText),
    election_addresses: member.electionAddresses.map(addressText),
    client_address: clientAddressText(member),
    learner_type: member.isParticipant ? 'participant' : 'observer',
  }
}

/** Formats an address as `host:port`, with the host spelled as in the configuration. */
function addressText({ host, port }: HostAndPort): string {
  return hostAndPort(host, port)
}

function clientAddressText(member: MemberView | undefined): string {
  return member?.clientAddress === undefined ? '' : addressText(member.clientAddress)
}

function slowFields(view: AdminView): JsonObject {
  const findings = view.delays()?.findings ?? []
  return findings.length === 0 ? {} : { slow: findings.map(delayFindingFields) }
}

/**
 * Implements the command `disks`, which reports what data each member has. `zk recover` and the
 * operator show this report to an administrator who must choose which member's data to keep. Apache
 * has no such command.
 */
function disks(view: AdminView): DisksFields {
  const quorum = view.quorum()
  const all = view.disks()
  return {
    myid: quorum?.peerId ?? 0,
    is_serving: quorum === undefined || quorum.phase === 'broadcast',
    is_leader: quorum?.role === 'leading' && quorum.phase === 'broadcast',
    is_conflict: quorum?.awaitsDecision === true,
    refusal: quorum?.refusal ?? null,
    split: quorum?.split ?? null,
    is_chosen: quorum?.isChosen === true,
    is_tree_wrong: quorum?.isTreeWrong === true,
    why_no_recovery: quorum?.recoveryRefusal ?? null,
    token: recoveryTokenOf(view),
    set_aside: view.disk().setAside,
    voters: (quorum?.members ?? []).filter(each => each.isParticipant).map(({ id }) => id),
    epoch_recovered: all.get(quorum?.peerId ?? 0)?.recovery?.epoch ?? 0,
    disks: [...all].map(([member, disk]) => ({
      member,
      znodes: disk.znodes,
      zxid: hex(disk.last < 0n ? 0n : disk.last),
      last_write: lastWriteTime(disk) ?? null,
      ensemble_id: hex(disk.ensembleId),
      report: printDiskReport(disk),
    })),
  }
}

/**
 * Returns a token that identifies the current state (`stateToken`). `recover` uses the token to
 * detect that the state has changed since an administrator saw it. Each recovery changes the token,
 * but the writes that this member serves do not.
 */
export function recoveryTokenOf(view: AdminView): string {
  return stateToken(view.disks(), view.quorum()?.phase === 'broadcast')
}

function zabState(view: AdminView): ZabStateFields {
  const quorum = view.quorum()
  if (quorum === undefined || !view.isServing()) {
    const { refusal, refusalKind = 'other' } = quorum ?? {}
    const onlyLeads = quorum?.onlyLeads === true && { only_leads: true as const }
    return {
      voting: false,
      zabstate: '',
      ...(refusal === undefined
        ? {}
        : { refusal, refusal_kind: refusalKind, refusal_cause: quorum?.refusalCause ?? refusal }),
      ...onlyLeads,
    }
  }
  const self = quorum.members.find(member => member.id === quorum.peerId)
  const zxid = view.lastProcessedZxid()
  return {
    myid: quorum.peerId,
    is_leader: quorum.role === 'leading',
    quorum_address: addressesObject(self?.quorumAddresses ?? []),
    election_address: addressesObject(self?.electionAddresses ?? []),
    client_address: clientAddressText(self),
    voting: self?.isParticipant === true,
    last_zxid: hex(zxid),
    zab_epoch: epochOf(zxid),
    zab_counter: counterOf(zxid),
    zabstate: quorum.phase,
    // Apache doesn't have this field, because an Apache leader can't hand its role over to another
    // member.
    ...(quorum.isAppointed ? { appointed: true } : {}),
  }
}

/** The member's own addresses. They are not probed, so all of them are reported as reachable. */
function addressesObject(addresses: readonly HostAndPort[]): AddressFields {
  const all = addresses.map(addressText)
  const ports = [...new Set(addresses.map(address => address.port))]
  const one = all[0] ?? null
  return {
    empty: all.length === 0,
    all_addresses: all,
    wildcard_addresses: ports.map(port => `0.0.0.0:${port}`),
    all_ports: ports,
    all_host_strings: [...new Set(addresses.map(address => address.host))],
    reachable_address: one,
    all_reachable_addresses: all,
    all_reachable_addresses_or_all: all,
    reachable_or_one: one,
    one,
  }
}
