/** Mistakes with which a member carries on although it knows that its data is wrong. */
import type { Mutant } from './mutant.ts'

export const KNOWN_WRONG: readonly Mutant[] = [
  {
    name: 'a member leads with a tree that has failed its digest',
    file: 'node/member/recovery/member-disk.ts',
    find: "isTreeWrong: recovered.digestVerdict === 'wrong',",
    replace: '',
    scene: 'a wrong tree is in a tie',
  },
  {
    name: 'a member follows with a tree that has failed its digest',
    file: 'node/zab/disks/own-disk.ts',
    find: 'if (!this.#isLoadedTreeWrong) return this.#resync',
    replace: 'return this.#resync',
    scene: 'a wrong tree is in a tie',
  },
  {
    name: 'a recovery leaves a wrong tree unaccepted',
    file: 'node/zab/peer.ts',
    find: 'const acceptsTree = disk.isLoadedTreeWrong',
    replace: 'const acceptsTree = false',
    scene: 'a wrong tree is accepted',
  },
  {
    name: 'members that all lack known commits elect a leader',
    file: 'node/storage/metadata/disk-records.ts',
    find: 'was committed`, committed)',
    replace: 'was committed`)',
    scene: 'all newest logs are deleted',
  },
  {
    name: 'new zxids stay below the version of the configuration',
    file: 'node/zab/leading/leader.ts',
    find: ', this.#configEpoch())',
    replace: ')',
    scene: 'a reconfig after all data was deleted',
  },
  {
    name: 'a learner with the history of a recovery waits for every voter',
    file: 'node/zab/disks/disk-rules.ts',
    find: '!isCatchingUp && ',
    replace: '',
    scene: 'a learner crashes after a recovery, at file change 4',
  },
]
