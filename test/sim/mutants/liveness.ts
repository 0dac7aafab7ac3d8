/** Mistakes in the rules by which a healthy majority keeps serving. */
import type { Mutant } from './mutant.ts'

const MISTAKES: readonly Mutant[] = [
  {
    name: 'followers never give up a silent leader',
    file: 'node/zab/leader-watch.ts',
    find: 'if (this.#silentChecks < this.#limitChecks) return false',
    replace: 'return false',
  },
  {
    name: 'a follower gives up a silent leader without asking the others',
    file: 'node/zab/leader-watch.ts',
    find: 'if (this.#learner.hasMaster()) return !this.#isCutOff',
    replace: 'return true',
  },
  {
    name: 'a leader gets no time to recover from an outage of the network',
    file: 'node/zab/leader-watch.ts',
    find: 'DOUBT_CHECKS + 2 * this.#outageChecks',
    replace: 'DOUBT_CHECKS',
  },
  {
    name: 'a member that has failed to lead is elected again at once',
    file: 'node/zab/candidates.ts',
    find: 'options.leaderTimeoutMs > 0 && !hasLostDisk',
    replace: 'false',
  },
  {
    name: 'a leader that hears no quorum says that all is well',
    file: 'node/zab/heartbeat.ts',
    find: 'this.#isStuck ? { ...stated, stuck: 1 } : stated',
    replace: 'stated',
    scene: 'a leader that hears no follower',
  },
  {
    name: 'a follower that hears its leader first takes itself for superseded',
    file: 'node/zab/disks/admission.ts',
    find: '? leader.last : decision.zxid',
    replace: '? decision.zxid : decision.zxid',
  },
]

export const LIVENESS: readonly Mutant[] = MISTAKES.map(mistake => ({
  ...mistake,
  isOfLiveness: mistake.scene === undefined,
}))
