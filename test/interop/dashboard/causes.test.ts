/** The dashboard names a slow member, and says why a session has expired. */
import { equal } from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { hex } from '../../../lib/wire/ids.ts'
import { CreateMode } from '../../../lib/wire/opcodes.ts'
import type { Member } from '../ensemble/ensemble.ts'
import { ok } from '../harness/client.ts'
import { pause } from '../harness/wait.ts'
import { Scene } from './browser-setup.ts'

/** A problem must last for 12 seconds before the members report it. */
const NAMED_MS = 90_000

let scene: Scene
let leader: Member
let follower: Member

before(async () => {
  scene = await Scene.open()
  leader = await scene.ensemble.leader()
  follower = scene.ensemble.members.find(member => member !== leader)!
})
after(() => scene?.close())

void test('an expired session is listed with its client and its cause', async () => {
  const client = await follower.connect({ timeOut: 6000 })
  ok(await client.create('/held', { flags: CreateMode.ephemeral }))
  client.destroy()
  const page = await scene.page(follower, 'sessions')
  const row = page
    .getByRole('region', { name: 'Recent expiries' })
    .getByRole('row')
    .filter({ hasText: hex(client.session.sessionId) })
  await row.getByText(/^127\.0\.0\.1:\d+$/).waitFor()
  await row.getByText(/disconnected/).waitFor()
  await page.close()
})

void test('a member that keeps pausing is named in the advice and on its link', async () => {
  const page = await scene.page(leader)
  const end = new AbortController()
  const pauses = (async () => {
    while (!end.signal.aborted) {
      await follower.server.suspend()
      await pause(1700)
      follower.server.resume()
      await pause(300)
    }
  })()
  try {
    const advice = `Member ${follower.id} keeps pausing, or gets too little CPU.`
    await page.getByText(advice).first().waitFor({ timeout: NAMED_MS })
    await page.getByText(/^slow, [\d.,]+ m?s$/).waitFor()
  } finally {
    end.abort()
    await pauses
  }
  equal(scene.browserErrors.join('\n'), '')
})
