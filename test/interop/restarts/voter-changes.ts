/** Changes of the voters without reconfig, as the manual has them and as people get them wrong. */
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import type { Member } from '../ensemble/ensemble.ts'
import { until } from '../harness/wait.ts'
import { reconfig } from '../procedures/sizes.ts'
import type { VotersSite } from './voters-site.ts'

const THREE = [1, 2, 3]
const FOUR = [1, 2, 3, 4]
const FIVE = [1, 2, 3, 4, 5]

async function restartCalmly(site: VotersSite, ids: readonly number[]): Promise<void> {
  site.isGentle = true
  for (const id of ids) {
    await site.expectCalm()
    await site.restart(id, 'yes')
  }
  await site.expectCalm()
}

async function expectFinished(site: VotersSite, voters: number): Promise<void> {
  const { out, exitCode } = await site.zk('status --wait 30')
  assert.match(
    out,
    new RegExp(`\n\nQuorum: ${voters} of ${voters} voters serve; \\d of them may fail\\.\n$`),
  )
  assert.equal(exitCode, 0, out)
}

async function beginAdding(site: VotersSite): Promise<void> {
  await site.begin(THREE, 3)
  site.list(FOUR, FOUR)
  await site.expectCalm()
  await site.site.serve(site.members(4))
}

/**
 * The outage needs member 1 to hear the new voter first. If it votes for member 2 even for a
 * moment, member 2 counts that as a quorum of its old list, and leads.
 */
async function stopWhileMember2IsLate(site: VotersSite, leader: Member): Promise<void> {
  const { server: late } = site.site.member(2)
  const votesForNewVoter = (): number => site.site.member(1).countLogged(/"vote","leader":4,/)
  const before = votesForNewVoter()
  await late.suspend()
  try {
    await site.stop(leader)
    await until('member 1 votes for member 4', () => votesForNewVoter() > before)
  } finally {
    late.resume()
  }
}

async function move(
  site: VotersSite,
  moved: number,
  others: readonly number[],
  hasData = true,
): Promise<void> {
  await site.begin(THREE, 3)
  await site.expectAnswer(moved, 'yes')
  site.isGentle = true
  await site.stop(site.site.member(moved))
  if (!hasData) site.site.stage.ensemble.emptyDisk(site.site.member(moved))
  await site.site.readdress(site.site.member(moved))
  site.list(THREE, THREE)
  await site.site.serve(site.members(moved))
  await site.expectAnswer(moved, 'yes')
  const { out, exitCode } = await site.zk('status --wait 10', site.members(others[0]!))
  assert.match(out, new RegExp(`still uses the old address of member ${moved}`))
  assert.equal(exitCode, 0, out)
  await restartCalmly(site, others)
  await expectFinished(site, 3)
}

export const VOTER_CHANGES: Readonly<Record<string, (site: VotersSite) => Promise<void>>> = {
  'add-a-voter': async site => {
    await beginAdding(site)
    await restartCalmly(site, THREE)
    await expectFinished(site, 4)
  },
  'add-a-voter-leader-too-early': async site => {
    await beginAdding(site)
    await site.restart(1, 'yes')
    const waited = await site.zk('status --wait 0')
    assert.match(waited.out, /Member 3 must not stop yet/)
    assert.equal(waited.exitCode, 1, waited.out)
    await site.restart(3, 'no', /Members 1 and 4 count the voters 1, 2, 3 and 4\./, leader =>
      stopWhileMember2IsLate(site, leader),
    )
  },
  'add-a-voter-that-was-not-started': async site => {
    await site.begin(THREE, 3)
    site.list(THREE, FOUR)
    for (const id of [1, 2]) await site.restart(id, 'yes')
    await site.restart(3, 'no', /Member 4 does not answer/)
  },
  'remove-a-voter': async site => {
    await site.begin(FOUR, 3)
    site.list(THREE, THREE)
    await restartCalmly(site, THREE)
    await site.expectAnswer(4, 'yes')
    await site.site.stop(site.members(4))
    await expectFinished(site, 3)
  },
  'remove-a-voter-that-was-stopped-first': async site => {
    await site.begin(FOUR, 3)
    site.list(THREE, THREE)
    await site.restart(1, 'yes')
    await site.site.stop(site.members(4))
    await site.expectAnswer(3, 'no')
    await site.restart(2, 'no', /Member 4 does not answer/)
  },
  'remove-the-leader': async site => {
    await site.begin(FOUR, 4)
    site.list(THREE, THREE)
    await site.restart(1, 'no', /member 4 leads, but/)
    // Member 1 stays out now, but it takes part in the election that lets it back in.
    await site.restart(4, 'yes')
  },
  'move-a-voter': site => move(site, 2, [1, 3]),
  'move-a-voter-to-an-empty-machine': site => move(site, 1, [2, 3], false),
  'change-voters-with-reconfig': async site => {
    site.site.settings = { reconfigEnabled: true, standaloneEnabled: false }
    await site.begin(THREE, 3)
    const expectSameLists = async (): Promise<void> => {
      for (const member of site.site.stage.ensemble.running) {
        assert.doesNotMatch(
          (await site.zk('status', [member])).out,
          /different voters|would not come back|must not stop yet/,
        )
      }
    }
    const late = site.site.member(1)
    await site.site.stop([late])
    for (const added of site.members(4, 5)) {
      site.site.configure([added], { voters: site.members(...THREE), observers: [added] })
      await site.site.serve([added])
      await expectSameLists()
      await reconfig(site.site.member(3), { joiningServers: added.line })
      await expectSameLists()
    }
    // Member 1 has missed both changes, and starts with three voters.
    await site.site.start([late])
    await expectSameLists()
    await expectFinished(site, 5)
  },
  'add-two-voters-at-once': async site => {
    await site.begin(THREE, 3)
    site.list(FIVE, FIVE)
    await site.site.serve(site.members(4, 5))
    for (const id of THREE) {
      const [first] = await site.findings(site.members(1))
      assert.match(first?.text ?? '', /quorums need not overlap/)
      await site.restart(id, 'yes')
    }
    await expectFinished(site, 5)
  },
  'admin-server-on-loopback': async site => {
    // The members have addresses other than 127.0.0.1, on which only their AdminServers listen.
    site.site.settings = { 'admin.serverAddress': '127.0.0.1' }
    site.list(THREE, THREE)
    for (const { server } of site.members(...THREE)) {
      const text = readFileSync(server.configFile, 'utf8')
      writeFileSync(
        server.configFile,
        text.replace(/=127\.0\.0\.1(:.*);127\.0\.0\.1/g, '=127.0.0.2$1;0.0.0.0'),
      )
    }
    await site.site.serve(site.members(...THREE))
    await expectFinished(site, 3)
    await site.restart(1, 'yes')
  },
  'observer-masters': async site => {
    const [voters, observers] = [site.members(...THREE), site.members(4)]
    // Each member needs an address of its own, because all have the same observerMasterPort.
    const configure = (on: readonly number[], observerMasterPort: number): void => {
      site.site.settings = { observerMasterPort }
      site.site.configure(site.members(...on), { voters, observers })
      for (const { server } of site.members(...on)) {
        const text = readFileSync(server.configFile, 'utf8')
        writeFileSync(
          server.configFile,
          text.replace(/^server\.(\d)=127\.0\.0\.1/gm, 'server.$1=127.0.0.1$1'),
        )
      }
    }
    const [port = 0, wrongPort = 0] = await freePorts(2)
    configure(FOUR, port)
    await site.site.serve([...voters, ...observers])
    await expectFinished(site, 3)
    await site.restart(4, 'yes')
    // An observer that reaches no master falls back on the leader.
    configure([4], wrongPort)
    await site.restart(4, 'yes')
  },
}
