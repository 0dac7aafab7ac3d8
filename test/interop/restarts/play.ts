/** Plants a fault, asks whether a member may stop, stops it, and compares the two. */
import assert from 'node:assert/strict'
import type { Member } from '../ensemble/ensemble.ts'
import { ok } from '../harness/client.ts'
import { pause, until, within } from '../harness/wait.ts'
import { HIDDEN_FAULTS } from './faults.ts'
import type { Target } from './hidden-fault.ts'
import { RestartSite } from './site.ts'

/** Guarantee 11 promises ten seconds, and the rest allows for a busy machine. */
const WRITES_RESUME_MS = 13_000
const SETTLES_MS = 2000
const REJOINS_MS = 20_000

/** Rejects unless the answer is the expected one, and true. Returns what has happened. */
export async function play(name: string, target: Target): Promise<string> {
  const fault = HIDDEN_FAULTS[name]!
  await using site = new RestartSite()
  await site.start(fault)
  site.ensemble.keep = true
  assert.ok(await writes([site.leader], WRITES_RESUME_MS))
  const before = await site.zk('status', '--wait', '30')
  assert.match(before.out, /\n\nQuorum: 3 of 3 voters serve; 1 of them may fail\.\n$/)
  await fault.plant(site)
  const member = site[target]
  const { out, exitCode } = await site.zk('ok-to-stop', String(member.id))
  const answer = ['yes', 'no', 'unknown'][exitCode]
  const waited = answer === 'no' ? await site.zk('status', '--wait', '0') : undefined
  await member.server.terminate()
  const others = site.ensemble.members.filter(each => each !== member)
  const haveWritten = await keepsWriting(others, fault.pauseMaxMs ?? WRITES_RESUME_MS)
  const mustReturn = haveWritten && !(target === 'sick' && fault.isSickUseless === true)
  const isBack = mustReturn ? await comesBack(member) : undefined
  const story = [
    `the answer was "${answer}"`,
    haveWritten ? 'writes continued' : 'writes stopped',
    ...(isBack === undefined ? [] : [`the member ${isBack ? 'came' : 'did not come'} back`]),
  ].join(', ')
  const told = `${story}\n${out}`
  assert.equal(answer, haveWritten && isBack !== false ? 'yes' : 'no', told)
  assert.equal(answer, fault.answers[target], told)
  if (waited !== undefined) {
    assert.equal(/could not commit|data could be lost/.test(out), !haveWritten, told)
    assert.match(out, fault.names ?? /^$/)
    assert.equal(waited.exitCode, 1, waited.out)
  }
  site.ensemble.keep = false
  return story
}

/** A leader takes half a second to notice that it needs a full disk, so one write proves little. */
async function keepsWriting(members: readonly Member[], limitMs: number): Promise<boolean> {
  if (!(await writes(members, limitMs))) return false
  await pause(SETTLES_MS)
  return await writes(members, limitMs)
}

/** Whether a new client can write through one of the members in time. */
async function writes(members: readonly Member[], limitMs: number): Promise<boolean> {
  const endMs = performance.now() + limitMs
  const writeThrough = async (member: Member): Promise<void> => {
    const client = await member.connect()
    ok(await client.create('/write-', { flags: 2 }))
    await client.close()
  }
  while (performance.now() < endMs) {
    const attempt = Promise.any(members.map(writeThrough))
    const leftMs = Math.min(3000, endMs - performance.now())
    if (
      await within(attempt, 'a write', leftMs).then(
        () => true,
        () => false,
      )
    )
      return true
    await pause(100)
  }
  return false
}

async function comesBack(member: Member): Promise<boolean> {
  await member.server.launch()
  const serves = async (): Promise<boolean> => (await member.srvr()) !== undefined
  const isOver = async (): Promise<boolean> => !member.server.isRunning || (await serves())
  await until('the member serves or ends', isOver, REJOINS_MS, 200).catch(() => {})
  return await serves()
}
