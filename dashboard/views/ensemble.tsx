/** The view of the ensemble: its members, current problems, and recent events. */
import type { JSX } from 'preact'
import { formatDuration } from '../../lib/base/amounts.ts'
import { escapeName } from '../../lib/base/escape-text.ts'
import { NEAR_LIMIT } from '../../lib/verdicts/findings/capacity.ts'
import { capitalize } from '../../lib/verdicts/findings/finding.ts'
import type { LiveEvent, Member, MemoryFigures, Role } from '../../lib/wire/status/live.ts'
import { isCutLink } from '../../lib/wire/status/slow-members.ts'
import { dashboardUrlOf } from '../browser/fallback.ts'
import {
  delayFindingsOf,
  findLeader,
  mostUrgentAdvice,
  transactionsBehindLeader,
} from '../state/ensemble.ts'
import { memberNameOf } from '../state/findings.ts'
import type { LiveEnsembleState } from '../state/live.ts'
import { clockTime, formatFigure, formatShare, requestsPerSecondOf } from '../state/load.ts'
import { countQuorum, quorumCaption } from '../state/quorum.ts'
import { Alerts } from './alerts.tsx'
import { LargestZnodes } from './largest-znodes.tsx'
import { Prose } from './prose.tsx'

const ROLES: Readonly<Record<Role, string>> = {
  leading: 'Leader',
  following: 'Follower',
  observing: 'Observer',
  looking: 'Looking',
  down: 'Down',
  unknown: 'Unknown role',
}

export function EnsembleView({ live }: { readonly live: LiveEnsembleState }): JSX.Element {
  const { tone, text, action } = mostUrgentAdvice(live)
  const isOutdated = live.link === 'lost'
  return (
    <>
      <section class={`advice ${tone}`} aria-live="polite">
        <h1>
          <Prose text={text} />
        </h1>
        {action !== undefined && (
          <p>
            <Prose text={action} />
          </p>
        )}
      </section>
      <Alerts live={live} hasAdvice />
      {live.members.length > 0 && live.awaited.length === 0 && (
        <div class="ensemble">
          <section aria-label="Members" class={isOutdated ? 'outdated' : undefined}>
            {!isOutdated && <QuorumMeter live={live} />}
            <Picture live={live} />
            <LargestZnodes members={live.members} />
          </section>
          <Timeline events={live.events} />
        </div>
      )}
    </>
  )
}

function QuorumMeter({ live }: { readonly live: LiveEnsembleState }): JSX.Element {
  const counts = countQuorum(live)
  const { voters, active, needed, spare } = counts
  const margin = spare < 0 ? `${-spare} missing` : `${spare} to spare`
  return (
    <p class={`quorum ${spare < 0 ? 'bad' : spare === 0 && voters > 1 ? 'warn' : 'good'}`}>
      <span class="pips" aria-hidden="true">
        {Array.from({ length: voters }, (_, i) => (
          <i key={i} class={`${i < active ? 'on' : ''} ${i === needed - 1 ? 'needed' : ''}`} />
        ))}
      </span>
      <span>
        {quorumCaption(counts)} <strong>{margin}</strong>
      </span>
    </p>
  )
}

function Picture({ live }: { readonly live: LiveEnsembleState }): JSX.Element {
  const { members, self } = live
  const isOutdated = live.link === 'lost'
  const leader = findLeader(members)
  const others = members.filter(member => member !== leader)
  return (
    <div class={`picture ${others.length > 4 ? 'tall' : ''}`}>
      {leader === undefined ? (
        <p class="member none">No leader{isOutdated && ' (outdated)'}</p>
      ) : (
        <MemberCard member={leader} isSelf={leader.id === self} isOutdated={isOutdated} />
      )}
      {others.length > 0 && (
        <ul>
          {others.map(member => {
            const [state, text] = isOutdated ? ['unknown', 'unknown'] : linkOf(member, members)
            return (
              <li key={member.id} class={state}>
                <span class="lag">{text}</span>
                <MemberCard member={member} isSelf={member.id === self} isOutdated={isOutdated} />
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
  if (member.isHeard === true) return ['behind', 'no report']
  if (member.role === 'down') return ['broken', 'disconnected']
  if (member.role === 'unknown') return ['behind', 'no report']
  if (member.role === 'looking' || findLeader(members) === undefined) return ['broken', 'looking']
  const ends = [member.id, findLeader(members)?.id]
  const slow = delayFindingsOf(members).find(({ kind, member: named, others }) => {
    if (kind === 'link') return [named, ...others].every(id => ends.includes(id))
    return kind === 'quorumPort' ? named === member.id : ends.includes(named)
  })
  if (slow?.kind === 'quorumPort') return ['behind', 'port closed']
  if (slow !== undefined && isCutLink(slow)) return ['broken', 'no answer']
  if (slow !== undefined) return ['behind', `slow, ${formatFigure(slow.delayMs, 'ms')}`]
  const lag = transactionsBehindLeader(member, members)
  if (!member.isSynced) return ['behind', 'syncing']
  if (lag === undefined) return ['close', 'connected']
  return lag === 0 ? ['close', 'in sync'] : ['behind', `${lag.toLocaleString('en')} behind`]
}

interface CardProps {
  readonly member: Member
  readonly isSelf: boolean
  readonly isOutdated: boolean
}

function titleOf({ role, isHeard, isHung, isSilent }: Member): string {
  if (isHeard === true) return role === 'down' ? 'No new connections' : ROLES[role]
  return isHung === true || isSilent === true ? 'Not responding' : ROLES[role]
}

function MemberCard({ member, isSelf, isOutdated }: CardProps): JSX.Element {
  const { id, role, address, admin, isVoter } = member
  const title = titleOf(member)
  return (
    <article class={`member ${role}`} aria-label={capitalize(memberNameOf(id))}>
      <h2>
        {id > 0 && <b>{id}</b>} {id > 0 ? title : 'Standalone server'}
        {isVoter || role === 'observing' ? '' : ' (observer)'}
      </h2>
      {isOutdated && <p class="caveat">Outdated</p>}
      {member.heardAs !== undefined && <p class="caveat">No new connections</p>}
      {address !== null && (
        <p class="address" title={escapeName(address)}>
          {escapeName(address)}
        </p>
      )}
      {role !== 'down' && member.isHeard !== true && <Figures member={member} />}
      {member.memory && <MemoryMeters memory={member.memory} />}
      {isSelf && <p class="whose">Serves this dashboard</p>}
      {!isSelf && role !== 'down' && /^https?:/.test(admin ?? '') && (
        <p class="whose">
          <a href={dashboardUrlOf(member, location.hash)}>Open its dashboard</a>
        </p>
      )}
    </article>
  )
}

function Figures({ member }: { readonly member: Member }): JSX.Element {
  return (
    <dl>
      <dt>Connections</dt>
      <dd>{formatFigure(member.connections, '')}</dd>
      <dt>Requests</dt>
      <dd>{formatFigure(requestsPerSecondOf(member), '/s')}</dd>
      {member.utilizationPercent !== undefined && (
        <>
          <dt>Utilization</dt>
          <dd title="The share of its available CPU that the member uses">
            {formatFigure(member.utilizationPercent, '%')}
          </dd>
        </>
      )}
      <dt>Latency, p99</dt>
      <dd title="99 % of requests are faster">{formatFigure(member.latencyMs.p99, 'ms')}</dd>
      <dt>Uptime</dt>
      <dd>{formatDuration(member.uptimeMs)}</dd>
    </dl>
  )
}

function MemoryMeters({ memory }: { readonly memory: MemoryFigures }): JSX.Element {
  const { clientsBytes, clientsMaxBytes, treeBytes, treeMaxBytes } = memory
  return (
    <div class="memory">
      <p>
        Memory limit <span>{formatFigure(memory.limitBytes, 'bytes')}</span>
      </p>
      <label title="When the znodes reach this limit, the member rejects new data">
        Znodes <span>{formatShare(treeBytes, treeMaxBytes)}</span>
        <meter value={treeBytes / treeMaxBytes} high={NEAR_LIMIT} />
      </label>
      {/* No limit is shown here, because clients may use whatever the znodes leave free. */}
      {clientsBytes !== null && clientsMaxBytes !== null && (
        <label title="Connections, watches and buffers can use any memory that the znodes leave free">
          Used by clients <span>{formatFigure(clientsBytes, 'bytes')}</span>
          <meter value={clientsBytes / clientsMaxBytes} high={NEAR_LIMIT} />
        </label>
      )}
    </div>
  )
}

/** Shows the date, unless it is today's. */
function Day({ atMs }: { readonly atMs: number }): JSX.Element | null {
  const date = new Date(atMs)
  if (date.toDateString() === new Date().toDateString()) return null
  return <small>{date.toLocaleDateString('en-GB', { day: 'numeric', month: 'short' })}</small>
}

function Timeline({ events }: { readonly events: readonly LiveEvent[] }): JSX.Element {
  return (
    <section class="timeline" aria-labelledby="events">
      <h2 id="events">Events</h2>
      {events.length === 0 && <p class="hint">Elections, hand-overs and syncs appear here.</p>}
      <ol>
        {events.map(event => (
          <li key={`${event.atMs} ${event.member} ${event.text}`} class={`event ${event.kind}`}>
            <time dateTime={new Date(event.atMs).toISOString()}>
              {clockTime(event.atMs)}
              <Day atMs={event.atMs} />
            </time>
            <span>
              {escapeName(event.text)}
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
