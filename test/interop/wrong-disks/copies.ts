/** Disks from an earlier time or from another member. */
import assert from 'node:assert/strict'
import { until } from '../harness/wait.ts'
import {
  copySmallFiles,
  hasNotedSince,
  initialize,
  loseLogs,
  putBack,
  putLogs,
} from './disk-states.ts'
import { away, beginWith, halves, type Scene, withObserver } from './shared-steps.ts'

export const COPIES: readonly Scene[] = [
  {
    name: 'last-week-one',
    title: 'one voter returns with a VolumeSnapshot of last week',
    play: async stage => {
      await beginWith(stage, 'old')
      const [voter] = stage.shuffled()
      const copy = stage.copyOf(voter!)
      await stage.restart()
      await stage.write('newer')
      await away(stage, 'all', async () => putBack(voter!, copy), voter)
    },
  },
  {
    name: 'last-week-majority',
    title: 'a majority returns with a VolumeSnapshot of last week; all start together',
    play: async stage => {
      await beginWith(stage, 'old')
      const { lost, left } = halves(stage)
      const copies = lost.map(member => [member, stage.copyOf(member)] as const)
      await stage.restart()
      const newer = await stage.writeToAllDisks('newer')
      await stage.stop()
      for (const [member, copy] of copies) putBack(member, copy)
      stage.move('somewhere', newer)
      await stage.start(stage.voters, left)
      await stage.judge('together', 'quorum')
    },
  },
  {
    name: 'restored-beside-observer',
    title: 'every voter is restored from a backup, then an observer returns with newer data',
    options: withObserver,
    play: async stage => {
      await beginWith(stage, 'old')
      const copy = stage.copyOf(stage.voters[0]!)
      await stage.restart()
      const newer = await stage.writeToAllDisks('newer')
      const observer = stage.ensemble.members.at(-1)!
      await stage.stop()
      for (const voter of stage.voters) putBack(voter, copy)
      stage.move('disk', newer)
      await stage.startAndServe(stage.voters)
      await stage.write('since')
      await stage.start([observer])
      await stage.judge('it returns', 'quorum')
    },
  },
  {
    name: 'neighbours-disk',
    title: "a voter returns with a copy of another voter's disk and its own myid",
    play: async stage => {
      await beginWith(stage, 'all')
      const [voter, neighbour] = stage.shuffled()
      await away(stage, 'all', async () => putBack(voter!, stage.copyOf(neighbour!)), voter)
    },
  },
  {
    name: 'swapped-disks',
    title: 'two voters have swapped disks; all start together',
    play: async stage => {
      await beginWith(stage, 'all')
      await stage.stop()
      const [one, other] = stage.shuffled()
      const copies = [stage.copyOf(one!), stage.copyOf(other!)] as const
      putBack(one!, copies[1])
      putBack(other!, copies[0])
      await stage.start()
      await stage.judge('together', 'all')
    },
  },
  {
    name: 'copied-while-running',
    title: 'all voters are restored from copies that were made while they served',
    play: async stage => {
      await beginWith(stage, 'before')
      const copies = stage.voters.map(voter => [voter, stage.copyOf(voter)] as const)
      // A member's first note may still be about a write that its copy has.
      for (const name of ['during', 'later']) {
        await stage.write(name)
        for (const [voter, copy] of copies) {
          await until(`member ${voter.id} notes the commits`, () => hasNotedSince(voter, copy))
          copySmallFiles(voter, copy)
        }
      }
      await stage.stop()
      for (const [voter, copy] of copies) putBack(voter, copy)
      // No copy has these writes.
      stage.batches.splice(-2)
      await stage.start()
      const kinds = new Set(stage.voters.map(({ kind }) => kind))
      if (!kinds.has('ours')) return stage.judge('together', 'all')
      // Each copy records a later commit than its log has, just like a log that has lost its end.
      // So the members must ask, and all serve after the decision.
      await stage.judge('together', 'perhaps')
      if (!kinds.has('apache')) assert.deepEqual(stage.views.at(-1)?.serving, [])
    },
  },
  {
    name: 'newcomers-first',
    title:
      'one voter has all data, the others are new and have a file `initialize`; it may start last',
    play: async stage => {
      const data = await beginWith(stage, 'all')
      await stage.stop()
      const [full, ...others] = stage.shuffled()
      for (const member of others) {
        stage.ensemble.emptyDisk(member)
        initialize(member)
      }
      stage.move('somewhere', data)
      await stage.start(stage.voters, [full!])
      await stage.judge('together', 'quorum')
    },
  },
  {
    name: 'foreign-log-volume',
    title: "a voter returns with its own snapshots and another ensemble's log volume",
    options: () => ({ logVolumes: true }),
    play: async stage => {
      await beginWith(stage, 'all')
      await away(stage, 'quorum', async voter => {
        const foreign = await stage.foreignDisk(voter.kind, 1)
        await loseLogs(stage.logVolumeOf(voter))
        putLogs(stage.logVolumeOf(voter), foreign)
      })
    },
  },
]
