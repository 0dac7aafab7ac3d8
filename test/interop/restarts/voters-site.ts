/** An ensemble on loopback whose voters an administrator changes without reconfig. */
import assert from 'node:assert/strict'
import { type Printed, typed } from '../../../cli/io/testing/run.ts'
import { TestRandom } from '../../../lib/base/testing/random.ts'
import type { Diagnosis } from '../../../lib/verdicts/findings/finding.ts'
import type { Member } from '../ensemble/ensemble.ts'
import { ok } from '../harness/client.ts'
import { http } from '../harness/http.ts'
import type { ServerKind } from '../harness/server.ts'
import { pause, until } from '../harness/wait.ts'
import { ProcedureSite } from '../procedures/site.ts'

/** An election takes a second, and one that a candidate fails in takes a few more. */
const WRITES_RESUME_MS = 12_000
const REJOINS_MS = 15_000

export class VotersSite {
  readonly site: ProcedureSite
  /** What `zk` has said, for the report of a failure. */
  readonly story: string[] = []
  /** Whether members stop as in the manual. A kill is the harder test, as no leader hands over. */
  isGentle: boolean = false

  private constructor(site: ProcedureSite) {
    this.site = site
  }

  /** Does `work` with machines for five members, which have no zoo.cfg yet. */
  static async play(
    work: (site: VotersSite) => Promise<void>,
    kind: ServerKind = 'ours',
  ): Promise<string> {
    const plan = { circumstances: [], spares: 2 }
    const made = new VotersSite(await ProcedureSite.prepare(plan, kind, new TestRandom(1)))
    try {
      await work(made)
      return made.story.join(', ')
    } catch (error) {
      made.site.stage.ensemble.keep = true
      throw new Error(`after ${made.story.join(', ')}: ${(error as Error).message}`, {
        cause: error,
      })
    } finally {
      await made.site.stage.close()
    }
  }

  members(...ids: readonly number[]): readonly Member[] {
    return ids.map(id => this.site.member(id))
  }

  /** Writes the zoo.cfg of the members `on`. */
  list(on: readonly number[], voters: readonly number[]): void {
    this.site.configure(this.members(...on), { voters: this.members(...voters) })
  }

  /** Starts a new ensemble, and restarts its leaders until `leader` leads. */
  async begin(voters: readonly number[], leader: number): Promise<void> {
    await this.site.begin({ voters: this.members(...voters) })
    for (let tries = 0; ; tries++) {
      const present = await this.site.stage.ensemble.awaitServing()
      if (present.id === leader) return
      assert.ok(tries < 2 * voters.length, `member ${leader} leads`)
      // Among equal histories, the largest id wins.
      const stopped = new Set([present, ...this.members(...voters.filter(id => id > leader))])
      await this.site.stop([...stopped])
      if (stopped.size < voters.length / 2) await this.site.stage.ensemble.awaitServing()
      await this.site.serve([...stopped])
    }
  }

  async stop({ server }: Member): Promise<void> {
    await (this.isGentle ? server.terminate() : server.kill())
  }

  /** Runs `zk` with the running members in its connect string, or only with those of `through`. */
  zk(line: string, through?: readonly Member[], isJson: boolean = false): Promise<Printed> {
    const servers = (through ?? this.site.stage.ensemble.running).map(
      ({ port }) => `127.0.0.1:${port}`,
    )
    return typed(servers.join(), [line], { isJson })
  }

  async findings(through?: readonly Member[]): Promise<Diagnosis['findings']> {
    return (JSON.parse((await this.zk('status', through, true)).out) as Diagnosis).findings
  }

  /** Expects that no member makes `zk status` see a problem, or blame the network. */
  async expectCalm(): Promise<void> {
    for (const member of this.site.stage.ensemble.running) {
      const { out, exitCode } = await this.zk('status', [member])
      assert.doesNotMatch(
        out,
        /^Problem|firewall|is down|does not serve/m,
        `through ${member.id}:\n${out}`,
      )
      assert.equal(exitCode, 0, out)
    }
    const noisy = (await this.findings()).filter(({ check }) => /^(refusals|crashes)$/.test(check))
    assert.deepEqual(noisy, [])
  }

  /** Expects one answer, whichever member `zk` asks, and also from the member itself. */
  async expectAnswer(id: number, expected: 'yes' | 'no', names: RegExp = /./): Promise<void> {
    const wait = expected === 'yes' ? ' --wait 10' : ''
    for (const through of this.site.stage.ensemble.running) {
      const { out, err, exitCode } = await this.zk(`ok-to-stop ${id}${wait}`, [through])
      assert.equal(
        ['yes', 'no', 'unknown'][exitCode],
        expected,
        `through ${through.id}:\n${out}${err}`,
      )
      assert.match(out, names)
    }
    const { text } = await http(this.site.member(id).ports.admin, '/commands/ok_to_stop')
    assert.equal((JSON.parse(text) as { answer: string }).answer, expected, text)
    this.story.push(`"${expected}" for member ${id}`)
  }

  /** Asks whether the member may stop, restarts it, and expects that the answer was true. */
  async restart(
    id: number,
    expected: 'yes' | 'no',
    names?: RegExp,
    stop: (member: Member) => Promise<void> = member => this.stop(member),
  ): Promise<void> {
    await this.expectAnswer(id, expected, names)
    const member = this.site.member(id)
    await stop(member)
    const haveWritten = await this.writes()
    await this.site.start([member])
    const serves = async (): Promise<boolean> => (await member.srvr()) !== undefined
    await until('the member serves', serves, REJOINS_MS, 100).catch(() => undefined)
    const isBack = await serves()
    const outcome = `writes ${haveWritten ? 'continued' : 'stopped'}${isBack ? '' : ' and it stayed out'}`
    this.story.push(outcome)
    assert.equal(haveWritten && isBack ? 'yes' : 'no', expected, outcome)
  }

  /** Whether a client can write through one of the running members in time. */
  async writes(): Promise<boolean> {
    const writeThrough = async (member: Member): Promise<void> => {
      const client = await member.connect()
      ok(await client.create('/write-', { flags: 2 }))
      await client.close()
    }
    const attempt = (): Promise<boolean> =>
      Promise.race([
        Promise.any(this.site.stage.ensemble.running.map(writeThrough)).then(
          () => true,
          () => false,
        ),
        pause(2000).then(() => false),
      ])
    return await until('a write', attempt, WRITES_RESUME_MS, 100).then(
      () => true,
      () => false,
    )
  }
}
