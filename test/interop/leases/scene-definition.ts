/** What a scene consists of. */
import type { Random } from '../../../lib/base/ports.ts'
import type { Ensemble } from '../ensemble/ensemble.ts'
import type { Clients } from './clients.ts'
import type { Network } from './network.ts'
import type { SessionPlan } from './session.ts'

export interface Stage {
  readonly ensemble: Ensemble
  readonly network: Network
  readonly clients: Clients
  /** Causes two notifications a second for each listener, for this time. */
  readonly notify: (durationMs: number) => Promise<void>
  /** Waits until the ephemerals of all holders are gone. */
  readonly locksReleased: () => Promise<void>
}

export interface Scene {
  readonly name: string
  /** Default: 3. The voter with the largest id leads. */
  readonly voters?: number
  /** One more member, with the next id. */
  readonly observer?: 'of the leader' | 'of member 2'
  /** Default: 5. */
  readonly syncLimit?: number
  readonly leaderTimeoutMs?: number
  /** More lines for zoo.cfg. */
  readonly settings?: readonly string[]
  /** These members run the previous release, and the scene is not played on Apache. */
  readonly previous?: readonly number[]
  /** Each session holds a lock of its own. */
  readonly sessions: (members: readonly number[], random: Random) => readonly SessionPlan[]
  /** The homes whose clients get no close from their member, and must notice silence. */
  readonly silent?: readonly number[]
  /** The writes begin only when the scene starts them. */
  readonly delaysWrites?: boolean
  /**
   * `ends`: all sessions expire, as soon as with Apache. `stays`: all sessions go on, and keep
   * their connections and get their events as with Apache. `told`: only the promise counts.
   */
  readonly expects?: 'ends' | 'stays' | 'told'
  /** For `ends`: how much later than with Apache the sessions may end, on average. */
  readonly endToleranceMs?: number
  /** For `stays`: the clients that may end their own connection, by chance, on either server. */
  readonly mayReconnect?: (session: { library: string; timeoutMs: number }) => boolean
  /**
   * The clients that may lose a session which Apache keeps. Their losses still count for the total,
   * which must not exceed Apache's.
   */
  readonly mayExpire?: (session: { library: string; timeoutMs: number }) => boolean
  /** The fault. When it returns, the network heals and paused members go on. */
  readonly play: (stage: Stage) => Promise<void>
}

export function votersOf(scene: Scene): number {
  return scene.voters ?? 3
}

export function idsOf(scene: Scene): readonly number[] {
  const length = votersOf(scene) + (scene.observer === undefined ? 0 : 1)
  return Array.from({ length }, (_, i) => i + 1)
}

/** Whether docs/develop/locks.md promises that this session is told before it expires. */
export function isPromised(scene: Scene, { library, traffic, home }: SessionPlan): boolean {
  const missesSilence = library === 'node' || (library === 'kazoo' && traffic === 'reads')
  return !missesSilence || scene.silent?.includes(home) !== true
}
