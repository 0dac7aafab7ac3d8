/** The state of the ensemble in the page, computed from the received messages. */
import {
  addLiveEvent,
  type LiveEvent,
  type LiveMessage,
  type LiveSelfChecks,
  type Member,
} from '../../lib/wire/status/live.ts'

export interface LiveEnsembleState {
  /**
   * The state of the connection. It is `waiting` until the first report arrives, and `lost` after
   * the connection has broken. The last report then stays on the page.
   */
  readonly link: 'waiting' | 'live' | 'lost'
  /** The member that serves the page. */
  readonly self: number | undefined
  readonly isWritable: boolean
  /** The members, sorted by id. */
  readonly members: readonly Member[]
  /** The members that have neither answered nor timed out since the page has connected. */
  readonly awaited: readonly number[]
  /** The events, newest first. */
  readonly events: readonly LiveEvent[]
  readonly samples: readonly ChartSample[]
  /** For each member that the page has seen serving, the number of samples taken since then. */
  readonly samplesSinceServing: ReadonlyMap<number, number>
  /** Absent until the member has sent them. */
  readonly selfChecks?: LiveSelfChecks | undefined
}

/** The state of all members at one time, for the chart. */
export interface ChartSample {
  readonly atMs: number
  readonly members: readonly Member[]
}

/** The number of samples that are kept: ten minutes, at one sample a second. */
const SAMPLES_MAX = 600

export const INITIAL_LIVE_STATE: LiveEnsembleState = {
  link: 'waiting',
  self: undefined,
  isWritable: false,
  members: [],
  awaited: [],
  events: [],
  samples: [],
  samplesSinceServing: new Map(),
}

/** Applies a message to the state. Unknown messages, which a newer member may send, are ignored. */
export function applyLiveMessage(live: LiveEnsembleState, message: LiveMessage): LiveEnsembleState {
  switch (message.type) {
    case 'state': {
      const { self, isWritable, members, events, selfChecks, awaited = [] } = message
      const sorted = events.toReversed().sort((a, b) => b.atMs - a.atMs)
      return {
        ...live,
        link: 'live',
        self,
        isWritable,
        members: byId(members.map(withHeardRole)),
        awaited,
        samplesSinceServing: notingWhoServes(live, 0),
        events: sorted,
        selfChecks,
      }
    }
    case 'members': {
      const changed = new Set(message.members.map(({ id }) => id))
      const others = live.members.filter(({ id }) => !changed.has(id))
      // A member that joins later must not hide what the page already knows.
      const awaited = live.awaited.length > 0 ? (message.awaited ?? []) : live.awaited
      const members = byId([...others, ...message.members.map(withHeardRole)])
      return { ...live, members, awaited, samplesSinceServing: notingWhoServes(live, 0) }
    }
    case 'event':
      return { ...live, events: addLiveEvent(live.events, message.event) }
    case 'selfChecks':
      return { ...live, selfChecks: message }
    default:
      return live
  }
}

/** Whether the page has a current report about every member, so that it can judge the ensemble. */
export function isComplete({ link, members, awaited }: LiveEnsembleState): boolean {
  return link === 'live' && members.length > 0 && awaited.length === 0
}

export function markLinkLost(live: LiveEnsembleState): LiveEnsembleState {
  return live.link === 'live' ? { ...live, link: 'lost' } : live
}

/** Adds a sample, once a second. While the connection is lost, the chart has a gap. */
export function addChartSample(live: LiveEnsembleState, atMs: number): LiveEnsembleState {
  const members = isComplete(live) ? live.members : []
  const samples = [...live.samples.slice(1 - SAMPLES_MAX), { atMs, members }]
  return { ...live, samples, samplesSinceServing: notingWhoServes(live, 1) }
}

/**
 * Takes the state from before a message, so that a member which has just lost its role counts as
 * having served until now. The chart's samples can't tell that on a page that has just been opened.
 */
function notingWhoServes(live: LiveEnsembleState, newSamples: number): ReadonlyMap<number, number> {
  const ages = new Map([...live.samplesSinceServing].map(([id, age]) => [id, age + newSamples]))
  for (const { id, role } of live.members) {
    if (role !== 'looking' && role !== 'down' && role !== 'unknown') ages.set(id, 0)
  }
  return ages
}

/** A member that accepts no new connections keeps its role on those that it has. */
function withHeardRole(member: Member): Member {
  return member.heardAs === undefined ? member : { ...member, role: member.heardAs, isSynced: true }
}

function byId(members: readonly Member[]): readonly Member[] {
  return [...members].sort((a, b) => a.id - b.id)
}
