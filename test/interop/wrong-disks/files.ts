/** Scenes in which single files of a disk are lost, swapped or edited. */
import { join } from 'node:path'
import {
  copyDisk,
  epochOf,
  initialize,
  loseHistory,
  loseLogs,
  loseSnapshots,
  putLogs,
  setEpoch,
} from './disk-states.ts'
import {
  away,
  beginAnew,
  beginWith,
  changeAll,
  changeMajority,
  type Scene,
} from './shared-steps.ts'

export const FILES: readonly Scene[] = [
  {
    name: 'epoch-files-remain',
    title: 'a majority has lost logs and snapshots but no other files; all start together',
    play: async stage => {
      await beginWith(stage, 'all')
      await changeMajority(stage, 'perhaps', loseHistory)
    },
  },
  {
    name: 'epoch-emptied',
    title: 'a voter returns with an empty file currentEpoch',
    play: async stage => {
      await beginWith(stage, 'all')
      await away(stage, 'quorum', async voter => setEpoch(voter, 'currentEpoch', ''))
    },
  },
  {
    name: 'current-above-accepted',
    title: 'a voter returns with a currentEpoch above its acceptedEpoch',
    play: async stage => {
      await beginWith(stage, 'all')
      await away(stage, 'quorum', async voter =>
        setEpoch(voter, 'currentEpoch', epochOf(voter, 'acceptedEpoch') + 3),
      )
    },
  },
  {
    name: 'last-epoch-majority',
    title: 'a majority has acceptedEpoch 2147483646; all start together',
    play: async stage => {
      await beginWith(stage, 'all')
      await changeMajority(stage, 'all', voter => setEpoch(voter, 'acceptedEpoch', 2 ** 31 - 2))
    },
  },
  {
    name: 'snapshots-lost',
    title: 'a voter returns with its newest log only, without snapshots',
    play: async stage => {
      await beginAnew(stage)
      await away(stage, 'quorum', async voter => loseSnapshots(voter))
    },
  },
  {
    name: 'snapshots-lost-majority',
    title: 'a majority has its newest logs only, without snapshots; all start together',
    play: async stage => {
      await beginAnew(stage)
      await changeMajority(stage, 'perhaps', loseSnapshots)
    },
  },
  {
    name: 'all-initialize',
    title: 'all voters have data and a file `initialize`; all start together',
    play: async stage => {
      await beginWith(stage, 'all')
      await changeAll(stage, initialize)
    },
  },
  {
    name: 'swapped-log-volumes',
    title: 'two voters have swapped log volumes; all start together',
    options: () => ({ logVolumes: true }),
    play: async stage => {
      await beginAnew(stage)
      await stage.stop()
      const [one, other] = stage.shuffled().map(voter => stage.logVolumeOf(voter))
      const copy = join(one!, 'copy')
      copyDisk(one!, copy)
      await loseLogs(one!)
      putLogs(one!, join(other!, 'version-2'))
      await loseLogs(other!)
      putLogs(other!, copy)
      await stage.start()
      await stage.judge('together', 'all')
    },
  },
]
