/** Server lines of one ensemble have addresses of members of another ensemble. */
import type { QuorumAddress } from '../../../lib/wire/config-string.ts'
import { loopback, type Member, type Place, type Route } from '../ensemble/ensemble.ts'
import type { Stage } from './ensemble-setup.ts'
import type { Scene } from './shared-steps.ts'

/** `from` reaches `stranger` at the address of `to`. */
interface Mistake {
  readonly from: number
  readonly to: number
  readonly stranger: Place
}

class Lines implements Route {
  readonly isSameForAll: boolean = false
  mistakes: readonly Mistake[] = []

  async prepare(): Promise<void> {}

  addressesOf(from: number, { id, ports }: Place): readonly QuorumAddress[] {
    const mistake = this.mistakes.find(each => each.from === from && each.to === id)
    return loopback(mistake?.stranger.ports ?? ports)
  }

  stop(): void {}
}

/** The last voter has the largest id, so it opens the connections to all others. */
const CROSSED_LINES: Scene = {
  name: 'crossed-lines',
  title:
    'server lines of ensemble B name the last voter of ensemble A instead of their own; all start',
  play: async stage => {
    const lines = new Lines()
    const other = await stage.another({ route: lines })
    try {
      await Promise.all([stage.startAndServe(), other.startAndServe()])
      const ours = await stage.write('a')
      const theirs = await other.write('b')
      stage.batches.push({ ...theirs, home: 'elsewhere' })
      other.batches.push({ ...ours, home: 'elsewhere' })
      await Promise.all([stage.stop(), other.stop()])
      const stranger = stage.voters.at(-1)!
      const others = other.voters.slice(0, -1)
      lines.mistakes = others.map(({ id }) => ({ from: id, to: stranger.id, stranger }))
      for (const member of others) await other.ensemble.replace(member, member.kind)
      await Promise.all([stage.start(), other.start()])
      await other.judge('together', 'quorum')
      await stage.judge('together', 'quorum')
    } finally {
      await end(stage, other)
    }
  },
}

const WRONG_ADDRESS: Scene = {
  name: 'wrong-address',
  title: 'a server line of ensemble B names the leader of ensemble A, and a member of B is missing',
  play: async stage => {
    // The member with the larger id opens the connection. Two members with the same id would
    // compete for it, so ensemble A runs without its last member.
    const last = stage.voters.at(-1)!
    const leader = await stage.startAndServe(stage.voters.filter(voter => voter !== last))
    const ours = await stage.write('a')
    const lines = new Lines()
    const other = await stage.another({ route: lines })
    try {
      await other.startAndServe()
      const theirs = await other.write('b')
      stage.batches.push({ ...theirs, home: 'elsewhere' })
      other.batches.push({ ...ours, home: 'elsewhere' })
      await other.stop()
      const lost = other.voters.at(-1)!
      lines.mistakes = [{ from: lost.id, to: leader.id, stranger: leader }]
      await startAnew(lost)
      await other.judge('without its other member', 'perhaps')
      other.batches.push({ ...(await stage.write('a-later')), home: 'elsewhere' })
      lines.mistakes = []
      await startAnew(lost)
      await other.start(other.voters.filter(voter => voter !== lost))
      await other.judge('the line is right again', 'quorum')
      await stage.start([last])
      await stage.judge('afterwards', 'quorum')
      async function startAnew(member: Member): Promise<void> {
        await other.ensemble.replace(member, member.kind)
        await other.start([member])
      }
    } finally {
      await end(stage, other)
    }
  },
}

async function end(stage: Stage, other: Stage): Promise<void> {
  stage.faults.push(...other.faults.map(fault => `ensemble B, ${fault}`))
  stage.notes.push(...other.notes.map(note => `ensemble B, ${note}`))
  await other.close()
}

export const ADDRESSES: readonly Scene[] = [WRONG_ADDRESS, CROSSED_LINES]
