/**
 * Delay frames are the pings with which zkcluster members measure the delays between them
 * (quorum.md "Delay frames"). They are sent on the election connections. Every ping and every
 * answer also carries its sender's measurements.
 */
import type { PeerId } from '../ids.ts'
import { JuteError, Reader } from '../reader.ts'
import { Writer } from '../writer.ts'

/**
 * Identifies a delay frame. The mark is at the offset where an election notification has its state.
 * Apache would log a warning about an unknown state, so these frames go only to members that have
 * shown that they read them.
 */
const MARK = 0x7a6b_6466

/** One link, as the member at one end has measured it in the last few seconds. */
export interface LinkReport {
  readonly to: PeerId
  /** The shortest round trip of the last minute. It shows how far apart the two members are. */
  readonly leastMs: number
  /** The mean round-trip time. It includes retransmissions, and delays inside the two processes. */
  readonly meanMs: number
  /** True if the other member has been silent for so long that it may be down. */
  readonly isSilent: boolean
  /**
   * True if the measuring member has repeatedly failed to connect to the other member's quorum
   * port.
   */
  readonly isPortClosed: boolean
}

export interface DelayReport {
  /** How late the sender's timers are on average. */
  readonly cpuMs: number
  /** The mean time that the sender takes to write to its transaction log. */
  readonly diskMs: number
  /**
   * True if the sender is a voter that follows a leader. Other members may then connect to its
   * quorum port to test whether that port is reachable.
   */
  readonly answersChecks: boolean
  /** Whether the sender has recently handed over the leadership because it was slow. */
  readonly hasYielded: boolean
  /**
   * Whether the sender's quorum connections carry so much traffic that they may fill the network's
   * queues, and so cause delays themselves.
   */
  readonly hasHeavyTraffic: boolean
  readonly links: readonly LinkReport[]
  /**
   * Whether all members that the sender hears are in its own site. Only a leader hears the
   * observers too.
   */
  readonly areAllNear: boolean
}

export interface DelayFrame {
  readonly isAnswer: boolean
  /** The number of the ping, which its answer repeats. At one a second, 31 bits last 68 years. */
  readonly sequence: number
  readonly report: DelayReport
}

export function encodeDelayFrame({ isAnswer, report, sequence }: DelayFrame): Uint8Array {
  const writer = new Writer(64).int(MARK).boolean(isAnswer).int(sequence)
  writer.int(microseconds(report.cpuMs)).int(microseconds(report.diskMs))
  writer.boolean(report.answersChecks).boolean(report.hasYielded).boolean(report.hasHeavyTraffic)
  writer.int(report.links.length)
  for (const link of report.links) {
    writer.int(link.to).int(microseconds(link.leastMs)).int(microseconds(link.meanMs))
    writer.boolean(link.isSilent).boolean(link.isPortClosed)
  }
  return writer.boolean(report.areAllNear).written()
}

/**
 * Parses a delay frame, and returns undefined for any other content. Later versions may append
 * fields. Never throws.
 */
export function readDelayFrame(content: Uint8Array): DelayFrame | undefined {
  const reader = new Reader(content)
  const ms = (): number => Math.max(0, reader.int()) / 1000
  const link = (): LinkReport => ({
    to: reader.int(),
    leastMs: ms(),
    meanMs: ms(),
    isSilent: reader.boolean(),
    isPortClosed: reader.boolean(),
  })
  try {
    if (reader.int() !== MARK) return undefined
    return {
      isAnswer: reader.boolean(),
      sequence: reader.int(),
      report: {
        cpuMs: ms(),
        diskMs: ms(),
        answersChecks: reader.boolean(),
        hasYielded: reader.boolean(),
        hasHeavyTraffic: reader.boolean(),
        links: reader.vector(link) ?? [],
        areAllNear: reader.boolean(),
      },
    }
  } catch (error) {
    if (error instanceof JuteError) return undefined
    throw error
  }
}

function microseconds(ms: number): number {
  return Math.min(Math.round(ms * 1000), 0x7fff_ffff)
}
