/** The view of the ensemble: its members, current problems, and recent events. */
import type { JSX } from 'preact'
import { shownDuration } from '../../lib/base/amounts.ts'
import { shownName } from '../../lib/base/shown.ts'
import type { LiveEvent, Member, Memory, Role } from '../../lib/wire/live.ts'
import { isCutLink } from '../../lib/wire/slow-members.ts'
import { addressAt } from '../browser/fallback.ts'
import {
  adviceOf,
  capital,
  delaysOf,
  lagOf,
  leaderOf,
  MEMORY_NEAR,
  nameOf,
  quorumOf,
} from '../state/ensemble.ts'
import type { Live } from '../state/live.ts'
import { clockTime, requestsOf, shownFigure, shownShare } from '../state/load.ts'
import { LargestZnodes } from './largest-znodes.tsx'

const ROLES: Readonly<Record<Role, string>> = {
  leading: 'Leader',
  following: 'Follower',
  observing: 'Observer',
  looking: 'Looking',
  down: 'Down',
  unknown: 'Unknown role',
}

export function EnsembleView({ live }: { readonly live: Live }): JSX.Element {
  const { tone, text, action } = adviceOf(live)
  return (
    <>
      <section class={`advice ${tone}`} aria-live="polite">
        <h1>{text}</h1>
        {action !== undefined && <p>{action}</p>}
      </section>
      {live.members.length > 0 && (
        <div class="ensemble">
          <section aria-label="Members">
            <QuorumMeter members={live.members} />
            <Picture live={live} />
            <LargestZnodes members={live.members} />
          </section>
          <Timeline events={live.events} />
        </div>
      )}
    </>
  )
}

function QuorumMeter({ members }: { readonly members: readonly Member[] }): JSX.Element {
  const { voters, active, needed } = quorumOf(members)
  const spare = active - needed
  const margin = spare < 0 ? `${-spare} missing` : `${spare} to spare`
  return (
    <p class={`quorum ${spare < 0 ? 'bad' : spare === 0 && voters > 1 ? 'warn' : 'good'}`}>
      <span class="pips" aria-hidden="true">
        {Array.from({ length: voters }, (_, i) => (
          <i key={i} class={`${i < active ? 'on' : ''} ${i === needed - 1 ? 'needed' : ''}`} />
        ))}
      </span>
      <span>
        {active} of {voters} voters active, {needed} needed: <strong>{margin}</strong>
      </span>
    </p>
  )
}

function Picture({ live: { members, self } }: { readonly live: Live }): JSX.Element {
  const leader = leaderOf(members)
  const others = members.filter(member => member !== leader)
  return (
    <div class={`picture ${others.length > 4 ? 'tall' : ''}`}>
      {leader === undefined ? (
        <p class="member none">No leader</p>
      ) : (
        <MemberCard member={leader} isSelf={leader.id === self} />
      )}
      {others.length > 0 && (
        <ul>
          {others.map(member => {
            const [state, text] = linkOf(member, members)
            return (
              <li key={member.id} class={state}>
                <span class="lag">{text}</span>
                <MemberCard member={member} isSelf={member.id === self} />
              </li>
            )
          })}
        </ul>
      )}
    </div>
  )
}

/** Style and label of the line between a member and the leader. */
function linkOf(member: Member, members: readonly Member[]): readonly [string, string] {
  if (member.role === 'down') return ['broken', 'disconnected']
  if (member.role === 'unknown') return ['behind', 'no report']
  if (member.role === 'looking' || leaderOf(members) === undefined) return ['broken', 'looking']
  const ends = [member.id, leaderOf(members)?.id]
  const slow = delaysOf(members).find(({ kind, member: named, others }) => {
    if (kind === 'link') return [named, ...others].every(id => ends.includes(id))
    return kind === 'quorumPort' ? named === member.id : ends.includes(named)
  })
  if (slow?.kind === 'quorumPort') return ['behind', 'port closed']
  if (slow !== undefined && isCutLink(slow)) return ['broken', 'no answer']
  if (slow !== undefined) return ['behind', `slow, ${shownFigure(slow.delayMs, 'ms')}`]
  const lag = lagOf(member, members)
  if (!member.isSynced) return ['behind', 'syncing']
  if (lag === undefined) return ['close', 'connected']
  return lag === 0 ? ['close', 'in sync'] : ['behind', `${lag.toLocaleString('en')} behind`]
}

interface CardProps {
  readonly member: Member
  readonly isSelf: boolean
}

function MemberCard({ member, isSelf }: CardProps): JSX.Element {
  const { id, role, address, admin, isVoter } = member
  const title = member.isHung === true ? 'Not responding' : ROLES[role]
  return (
    <article class={`member ${role}`} aria-label={capital(nameOf(id))}>
      <h2>
        {id > 0 && <b>{id}</b>} {id > 0 ? title : 'Standalone server'}
        {isVoter || role === 'observing' ? '' : ' (observer)'}
      </h2>
      {address !== null && (
        <p class="address" title={shownName(address)}>
          {shownName(address)}
        </p>
      )}
      {role !== 'down' && <Figures member={member} />}
      {member.memory && <MemoryMeters memory={member.memory} />}
      {isSelf && <p class="whose">Serves this dashboard</p>}
      {!isSelf && role !== 'down' && /^https?:/.test(admin ?? '') && (
        <p class="whose">
          <a href={addressAt(member, location.hash)}>Open its dashboard</a>
        </p>
      )}
    </article>
  )
}

function Figures({ member }: { readonly member: Member }): JSX.Element {
  return (
    <dl>
      <dt>Connections</dt>
      <dd>{shownFigure(member.connections, '')}</dd>
      <dt>Requests</dt>
      <dd>{shownFigure(requestsOf(member), '/s')}</dd>
      {member.utilizationPercent !== undefined && (
        <>
          <dt>Utilization</dt>
          <dd title="The share of its available CPU that the member uses">
            {shownFigure(member.utilizationPercent, '%')}
          </dd>
        </>
      )}
      <dt>Latency, p99</dt>
      <dd title="99 % of requests are faster">{shownFigure(member.latencyMs.p99, 'ms')}</dd>
      <dt>Uptime</dt>
      <dd>{shownDuration(member.uptimeMs)}</dd>
    </dl>
  )
}

function MemoryMeters({ memory }: { readonly memory: Memory }): JSX.Element {
  const { clientsBytes, clientsMaxBytes, treeBytes, treeMaxBytes } = memory
  return (
    <div class="memory">
      <p>
        Memory limit <span>{shownFigure(memory.limitBytes, 'bytes')}</span>
      </p>
      <label title="When the znodes reach this limit, the member rejects new data">
        Znodes <span>{shownShare(treeBytes, treeMaxBytes)}</span>
        <meter value={treeBytes / treeMaxBytes} high={MEMORY_NEAR} />
      </label>
      {/* No limit is shown here, because clients may use whatever the znodes leave free. */}
      {clientsBytes !== null && clientsMaxBytes !== null && (
        <label title="Connections, watches and buffers can use any memory that the znodes leave free">
          Used by clients <span>{shownFigure(clientsBytes, 'bytes')}</span>
          <meter value={clientsBytes / clientsMaxBytes} high={MEMORY_NEAR} />
        </label>
      )}
    </div>
  )
}

function Timeline({ events }: { readonly events: readonly LiveEvent[] }): JSX.Element {
  return (
    <section class="timeline" aria-labelledby="events">
      <h2 id="events">Events</h2>
      {events.length === 0 && <p class="hint">Elections, hand-overs and syncs appear here.</p>}
      <ol>
        {events.map(event => (
          <li key={`${event.atMs} ${event.member} ${event.text}`} class={`event ${event.kind}`}>
            <time dateTime={new Date(event.atMs).toISOString()}>{clockTime(event.atMs)}</time>
            <span>
              {shownName(event.text)}
              {event.repeats && (
                <small>
                  {event.repeats.count} times since {clockTime(event.repeats.sinceMs)}
                </small>
              )}
            </span>
          </li>
        ))}
      </ol>
    </section>
  )
}
