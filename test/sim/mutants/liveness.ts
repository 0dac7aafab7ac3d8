/** Mistakes in the rules by which a healthy majority keeps serving. */
import type { Mutant } from './mutant.ts'

const MISTAKES: readonly Mutant[] = [
  {
    name: 'followers never give up a silent leader',
    file: 'node/zab/following/leader-monitor.ts',
    find: 'if (this.#silentChecks < this.#limitChecks) return false',
    replace: 'return false',
  },
  {
    name: 'a follower gives up a silent leader without asking the others',
    file: 'node/zab/following/leader-monitor.ts',
    find: 'if (this.#learner.hasMaster()) return !this.#isCutOff',
    replace: 'return true',
  },
  {
    name: 'a leader gets no time to recover from an outage of the network',
    file: 'node/zab/following/leader-monitor.ts',
    find: '2 * this.#outageChecks',
    replace: '0',
  },
  {
    name: 'a member that has failed to lead is elected again at once',
    file: 'node/zab/election/candidates.ts',
    find: 'options.leaderTimeoutMs > 0 && !hasLostDisk',
    replace: 'false',
  },
  {
    name: 'a leader that hears no quorum says that all is well',
    file: 'node/zab/leading/heartbeat.ts',
    find: 'this.#isStuck ? { ...stated, stuck: 1 } : stated',
    replace: 'stated',
    scene: 'a leader that hears no follower',
  },
  {
    name: 'a full leader hands over to a voter that has just run short of space',
    file: 'node/zab/leading/hand-over.ts',
    find: ' && !(this.#isOwnDecision && handle.hasSpace === false)',
    replace: '',
    scene: 'all disks fill up together',
  },
  {
    name: 'a leadership that has come back is handed over again',
    file: 'node/delays/hand-over-rule.ts',
    find: ' || situation.isReturned',
    replace: '',
    scene: 'every leader is slow',
  },
  {
    name: 'a leader that needs a full voter ignores the voters that it locks out',
    file: 'node/delays/hand-over-rule.ts',
    find: ' || isLockedOut',
    replace: '',
    scene: 'a leader locks out the voters with space',
  },
  {
    name: 'leaders keep handing over for a voter that joins none of them',
    file: 'node/delays/locked-out-voters.ts',
    find: '.filter(id => !this.#awaitedInVain.has(id))',
    replace: '',
    scene: 'the voters with space join no leader',
  },
  {
    name: 'a leader never hands over twice for the same voter',
    file: 'node/delays/locked-out-voters.ts',
    find: "if (activity === 'serving') this.#awaitedInVain.delete(id)",
    replace: '',
    scene: 'a leader locks out the same voters again',
  },
  {
    name: 'a successor does not wait for the voters that still call the former leader',
    file: 'node/delays/locked-out-voters.ts',
    find: 'return soonMs + this.#callLimitMs',
    replace: 'return soonMs',
    scene: "a firewall drops the voters' calls",
  },
  {
    name: 'a starved voter is taken for a second ensemble',
    file: 'node/zab/disks/split-monitor.ts',
    find: ' || this.#isBehind(from, vote)',
    replace: '',
    scene: 'a starved voter and a vanished leader',
  },
  {
    name: 'a follower that hears its leader first takes itself for superseded',
    file: 'node/zab/disks/admission.ts',
    find: '? leader.last : decision.zxid',
    replace: '? decision.zxid : decision.zxid',
    scene: 'a restarted follower hears only its leader',
  },
]

export const LIVENESS: readonly Mutant[] = MISTAKES.map(mistake => ({
  ...mistake,
  isOfLiveness: mistake.scene === undefined,
}))
