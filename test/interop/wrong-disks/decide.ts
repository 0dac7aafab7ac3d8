/** What an administrator does when members stop and ask: read the message, and run `zk recover`. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Ensemble, Member } from '../ensemble/ensemble.ts'
import { http } from '../harness/http.ts'
import { pause } from '../harness/wait.ts'
import { run } from '../peers/command.ts'
import type { Stage } from './ensemble-setup.ts'
import { isReachable, SERVICE_MS, servingOf } from './judge.ts'

export const ZK: string = join(import.meta.dirname, '..', '..', '..', 'cli', 'io', 'zk.ts')
const COMMAND = 'zk recover'
/** A question may end by itself when one more member has started. */
const STABLE_MS = 2000

/** A member that does not serve, and its message with the remedy. */
export interface Question {
  readonly member: Member
  readonly text: string
}

/**
 * Waits until a member that does not serve has a lasting message. Undefined if all running members
 * serve first, or if none has a message in time.
 */
export async function awaitQuestion(
  ensemble: Ensemble,
  messageOf: (member: Member) => Promise<string | undefined> = refusalOf,
): Promise<Question | undefined> {
  const endMs = performance.now() + SERVICE_MS
  let stableAtMs = Number.POSITIVE_INFINITY
  while (performance.now() < endMs) {
    const serving = await servingOf(ensemble)
    const waiting = ensemble.running.filter(member => !serving.includes(member))
    if (waiting.length === 0) return undefined
    const texts = await Promise.all(waiting.map(messageOf))
    const at = texts.findIndex(text => text !== undefined)
    if (at < 0 || !waiting.every(isReachable)) stableAtMs = Number.POSITIVE_INFINITY
    else if (performance.now() > stableAtMs) return { member: waiting[at]!, text: texts[at]! }
    else stableAtMs = Math.min(stableAtMs, performance.now() + STABLE_MS)
    await pause(200)
  }
  return undefined
}

/** The field `refusal` of `zabstate`, if it names the command that decides. */
export async function refusalOf({ kind, ports }: Member): Promise<string | undefined> {
  if (kind === 'apache') return undefined
  const answer = await http(ports.admin, '/commands/zabstate').catch(() => undefined)
  if (answer?.status !== 200) return undefined
  const { refusal } = JSON.parse(answer.text) as { readonly refusal?: unknown }
  return typeof refusal === 'string' && refusal.includes(COMMAND) ? refusal : undefined
}

/** Runs the real `zk recover` with the zoo.cfg of `right`. Returns its output. */
export async function recover(
  ensemble: Ensemble,
  right: Member,
  voters?: readonly Member[],
): Promise<string> {
  const { configFile } = right.server
  const ports = listedIn(configFile).map(id => ensemble.member(id).ports.admin)
  const args = [ZK, 'recover', configFile, '--member', `${right.id}`, '--yes']
  if (ports.length > 0) args.push('--admin-port', ports.join(','))
  if (voters !== undefined) args.push('--voters', voters.map(({ id }) => id).join(','))
  return run(process.execPath, args, { timeoutMs: 3 * SERVICE_MS })
}

/** The ids of the server lines in a zoo.cfg or its dynamic file. */
function listedIn(file: string): readonly number[] {
  const text = readFileSync(file, 'utf8')
  const dynamic = /^dynamicConfigFile=(.+)$/m.exec(text)?.[1]
  if (dynamic !== undefined) return listedIn(dynamic)
  return [...text.matchAll(/^server\.(\d+)=/gm)].map(([, id]) => Number(id))
}

/**
 * Ends a scene in which members of zkcluster wait. Checks their message, decides for the leader or
 * else for a disk with all data, and then demands that all serve the data of that member.
 * Returns whether a decision was needed.
 */
export async function decide(stage: Stage): Promise<boolean> {
  const { ensemble } = stage
  if (ensemble.members.some(({ kind }) => kind === 'apache')) return false
  if ((await servingOf(ensemble)).length === ensemble.running.length) return false
  // Members that cannot load their data have ended, and their logs say why.
  if (ensemble.running.length < stage.quorumSize) return false
  const question = await awaitQuestion(ensemble)
  if (question !== undefined) {
    const { member, text } = question
    stage.notes.push(`${member.id} asks: ${text}`)
    assert.match(text, /member \d+ has (no data|\d+ znodes? up to zxid 0x)/)
    const warning = member.logged(/"level":"warn".*zk recover/)
    assert.ok(warning !== undefined, `the log of member ${member.id} names ${COMMAND}`)
    const [leader] = await ensemble.inMode('leader')
    const right = leader ?? mostAdvanced(stage)
    const kept = stage.batches.filter(each => each.home === 'somewhere' && stage.has(right, each))
    if (leader === undefined) stage.move('ensemble', ...kept)
    await recover(ensemble, right)
  }
  await stage.judge('after the decision', 'all')
  return question !== undefined
}

/** Of the members with every write that the ensemble must keep, the one with the most others. */
function mostAdvanced(stage: Stage): Member {
  const countOf = (member: Member): number =>
    stage.batches.filter(each => each.home === 'somewhere' && stage.has(member, each)).length
  const [right] = stage.ensemble.running
    .filter(member => stage.hasAll(member))
    .sort((a, b) => countOf(b) - countOf(a))
  assert.ok(right !== undefined, 'a running member has all data')
  return right
}
