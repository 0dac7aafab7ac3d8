/** Members serve with any files beside zoo.cfg, and even if they cannot write there. */
import assert from 'node:assert/strict'
import { mkdirSync, rmdirSync, rmSync, writeFileSync } from 'node:fs'
import { describe, test } from 'node:test'
import { ok } from '../harness/client.ts'
import { until } from '../harness/wait.ts'
import { Acknowledged } from '../storage/remedies.ts'
import { APACHE, Ensemble, type MemberPlan, OURS, withEnsemble } from './ensemble.ts'

const CASES: readonly (readonly [string, MemberPlan])[] = [
  ['ours', OURS],
  ['Apache', APACHE],
]

void describe('configuration files', () => {
  for (const [name, plan] of CASES) {
    void test(`${name}: reconfig enabled, and the dynamic file cannot be written`, async () => {
      const cfg = { reconfigEnabled: true, standaloneEnabled: false }
      const ensemble = await Ensemble.prepare([plan, plan, plan], { cfg, keepConfig: true })
      // Root may write anywhere, but not to a path where a folder is.
      for (const { server } of ensemble.members) mkdirSync(`${server.configFile}.dynamic.next.tmp`)
      await ensemble.during(async () => {
        await launchAll(ensemble)
        const failure = /(proposed configuration cannot be written|next dynamic config file)/
        const isLogged = ensemble.members.some(member => member.logged(failure) !== undefined)
        assert.ok(isLogged, 'the failed write is logged')
        await ensemble.killAll()
        await launchAll(ensemble)
      })
    })

    void test(`${name}: reconfig disabled, and the file of an old proposal is left behind`, async () => {
      const cfg = { reconfigEnabled: false }
      await withEnsemble([plan, plan, plan], { cfg, keepConfig: true }, async ensemble => {
        const client = await ensemble.member(1).connect()
        ok(await client.create('/a'))
        await client.close()
        await ensemble.killAll()
        const gone = [7, 8].map(id => `server.${id}=127.0.0.1:${id}:1${id}:participant;2${id}`)
        const lines = [ensemble.member(1).line, ...gone, 'version=100000000']
        for (const { server } of ensemble.members) {
          writeFileSync(`${server.configFile}.dynamic.next`, lines.join('\n'))
        }
        await launchAll(ensemble)
      })
    })
  }
})

for (const remedy of ['delete', 'let the member write']) {
  void test(`a void proposal that cannot be erased is cured by the advice "${remedy}"`, async () => {
    const cfg = { reconfigEnabled: true, standaloneEnabled: false }
    await withEnsemble([OURS, OURS, OURS], { cfg, keepConfig: true }, async ensemble => {
      const member = ensemble.member(1)
      const { server } = member
      const written = new Acknowledged()
      await written.write(server)
      await server.kill()
      const next = `${server.configFile}.dynamic.next`
      writeFileSync(next, `${member.line}\nversion=7f00000001`)
      mkdirSync(`${next}.tmp`)
      await server.launch()
      await until('the member stops', () => !server.isRunning, 30_000)
      const advice = member.logged(/cannot be erased/) ?? server.logTail(5)
      assert.ok(advice.includes(`delete ${next}, or let the member write to its folder`), advice)
      if (remedy === 'delete') rmSync(next)
      else rmdirSync(`${next}.tmp`)
      for (let start = 0; start < 2; start++) {
        await server.kill()
        await server.launch()
        await ensemble.awaitServing(ensemble.members)
        await written.write(server)
        await written.assertReadAt(server)
      }
    })
  })
}

async function launchAll(ensemble: Ensemble): Promise<void> {
  for (const { server } of ensemble.members) await server.launch()
  await ensemble.awaitServing(ensemble.members)
}
