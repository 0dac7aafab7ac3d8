/**
 * Mistakes that show only after a crash at the wrong moment, or under an unusual quorum. Most of
 * them were in release 0.7.0. Those with a theme must be found by random runs, without a scene that
 * was written for them.
 */
import type { Mutant } from './mutant.ts'

const STEPS = 'node/zab/synchronisation/config-steps.ts'

export const CRASHES: readonly Mutant[] = [
  {
    name: 'a learner that catches up on two reconfigs skips a configuration',
    file: STEPS,
    find: '[leader.committed, ...earlier]',
    replace: '[leader.committed]',
    theme: 'voters change beside Apache',
  },
  {
    name: 'a second reconfig after NEWLEADER skips a configuration',
    file: 'node/zab/core.ts',
    find: 'if (proposed !== undefined) this.putInForce(proposed)',
    replace: '',
    theme: 'voters change',
  },
  {
    name: 'the proposed configuration is stored before the committed one',
    file: 'node/member/consensus/config-store.ts',
    find: 'if (committed.version !== this.#committed.version) await',
    replace: `if (lastSeen.version !== this.#lastSeen.version) await this.#writeLastSeen(lastSeen)
    if (committed.version !== this.#committed.version) await`,
    theme: 'voters change',
  },
  {
    name: 'an observing member logs a reconfig without storing it',
    file: 'node/zab/observing/observer.ts',
    find: 'if (config !== undefined) this.#core.seeReconfig(config)',
    replace: '',
    theme: 'voters change',
  },
  {
    name: 'a snapshot comes without the committed configuration',
    file: 'node/zab/following/learner.ts',
    find: 'committed: this.#leaderConfig',
    replace: 'committed: undefined',
    theme: 'voters change',
  },
  {
    name: 'the configurations are stored after the history',
    file: STEPS,
    find: '} else steps.unshift(',
    replace: '} else steps.push(',
    theme: 'voters change',
  },
  {
    name: 'an open reconfig is forgotten before it is cut off',
    file: STEPS,
    find: "if (isCutOff && buffer.kind !== 'diff') {",
    replace: 'if (false) {',
    theme: 'voters change',
  },
  {
    name: 'a reconfig that was never logged stays stored',
    file: 'node/zab/core.ts',
    find: 'if (version === undefined || version <= history.base || history.has(version)) return',
    replace: 'return',
    theme: 'voters change',
  },
  {
    name: 'a start relies on configuration files that are not synced',
    file: 'node/member/consensus/config-files.ts',
    find: 'await files.syncFound()',
    replace: '',
    scene: 'every file operation: a snapshot hides two reconfigs',
  },
  {
    name: 'saved data lacks its open reconfig',
    file: 'node/member/consensus/disk-tasks.ts',
    find: 'await this.#options.configs.writeAgain(database.lastZxid)',
    replace: '',
    scene: 'every file operation: deleted files are saved during a reconfig',
  },
  {
    name: 'an emptied member votes with a part of its first DIFF',
    file: 'node/zab/following/learner.ts',
    find: "steps.unshift({ step: 'refill' })",
    replace: 'void 0',
    theme: 'emptied disks',
  },
  {
    name: 'a start does not finish the installation of a snapshot',
    file: 'node/storage/recovery/recovery.ts',
    find: 'await finishReplacement(options)',
    replace: '',
    theme: 'synchronisations',
  },
  {
    name: 'a voter that awaits a snapshot promises with the zxid 0',
    file: 'node/zab/disks/own-disk.ts',
    find: '(resync.isOnTrial || !canAskForSnapshot)',
    replace: 'true',
    scene: 'every file operation: TRUNC cannot cut a snapshot',
  },
  {
    name: "a new leader ignores the members of its predecessor's zoo.cfg",
    file: 'node/sessions/earlier-leases.ts',
    find: 'this.#listed.add(id)',
    replace: 'void id',
    theme: 'server lists differ',
  },
  {
    name: 'a recovery stores its voters before its decision',
    file: 'node/zab/peer.ts',
    find: "{ step: 'acceptedEpoch', epoch },",
    replace: "...this.#core.configSteps(), { step: 'acceptedEpoch', epoch },",
    theme: 'recoveries',
  },
  {
    name: 'a recovery chooses a member that may not lead',
    file: 'node/zab/disks/recovery.ts',
    find: 'configAfterRecovery(roles, members).weights.get(me) !== 0',
    replace: 'voters !== undefined || members.committed.weights.get(me) !== 0',
    theme: 'recoveries',
  },
  {
    name: 'voters refuse a candidate to which an open reconfig gives a weight',
    file: 'node/zab/election/candidates.ts',
    find: 'this.#supported.set(from, candidate)',
    replace: '',
    theme: 'weights change',
  },
  {
    name: 'a learner votes with the voters of a recovery before it has the decision',
    file: 'node/zab/following/learner.ts',
    find: ' || this.#admission.isRecoveryNew',
    replace: '',
    scene: 'learners crash with the voters of a recovery',
  },
  {
    name: 'a learner votes with the history of a recovery before it has the decision',
    file: 'node/zab/following/learner.ts',
    find: ' || this.#admission.isRecoveryNew',
    replace: '',
    scene: 'learners crash with the history of a recovery',
  },
  {
    name: 'a member that saves its data forgets the voters of a recovery',
    file: 'node/member/consensus/config-files.ts',
    find: 'started.membershipIsKept ||',
    replace: '',
    scene: 'a member saves its data after a recovery',
  },
  {
    name: 'a learner believes a leftover proposal instead of its leader',
    file: STEPS,
    find: ' && isPossible(own)',
    replace: '',
    scene: 'a void reconfig lies below the snapshot',
  },
  {
    name: 'a joining member loses its server line',
    file: 'node/member/consensus/config-files.ts',
    find: ' || this.#isJoining',
    replace: '',
    scene: 'a joining member restarts while its reconfig is open',
  },
  {
    name: 'a sole voter keeps its endless lease after it was replaced',
    file: 'node/member/clients/leases.ts',
    find: 'this.#leading !== undefined && this.#endMs === FOR_EVER',
    replace: 'false',
    scene: 'a joining member replaces the only voter',
  },
  {
    name: 'a leftover received snapshot replaces a backup',
    file: 'node/storage/recovery/received-snapshot.ts',
    find: ' || (await newestSnapshot(files)) !== undefined',
    replace: '',
    scene: 'a backup is copied in beside a received snapshot',
  },
  {
    name: 'the old logs are removed before a received snapshot has taken effect',
    file: 'node/storage/recovery/received-snapshot.ts',
    find: 'await removeSnapshots(files, undefined)',
    replace: 'await removeLogs(files); await removeSnapshots(files, undefined)',
    theme: 'synchronisations',
  },
  {
    name: 'saved data forgets the hole in its log',
    file: 'node/storage/metadata/disk-records.ts',
    find: 'else await recordHole(this.#disk, this.#dir, this.#hole)',
    replace: '',
    scene: 'members with a hole in their logs save their data',
  },
]
