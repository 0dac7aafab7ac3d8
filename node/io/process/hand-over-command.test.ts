import { deepEqual, equal } from 'node:assert/strict'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { after, test } from 'node:test'
import { handOver } from './hand-over-command.ts'

const servers: Server[] = []
after(() => {
  for (const server of servers) server.close()
})

/** AdminServers of members 1, 2 and so on. The leader among them hands over to `successor`. */
async function ensemble(
  size: number,
  leader: number,
  successor: number,
): Promise<{ readonly admins: readonly string[]; readonly asked: string[] }> {
  let leads = leader
  const asked: string[] = []
  const admins: string[] = []
  for (let id = 1; id <= size; id++) {
    const server = createServer((request, response) => {
      const answer = (status: number, body: object): void => {
        response.writeHead(status).end(JSON.stringify(body))
      }
      if (request.url === '/commands/leader') {
        answer(200, { is_leader: id === leads, leader_id: leads })
        return
      }
      asked.push(`${id} ${request.method} ${request.url} ${request.headers.authorization}`)
      if (id !== leads) answer(409, { error: 'any wording' })
      else if (request.url?.endsWith('to=7')) answer(409, { error: '7 is not a synced voter' })
      else if (successor === 0) answer(403, { error: 'Not authorized' })
      else {
        leads = successor
        answer(200, { error: null })
      }
    })
    servers.push(server)
    await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
    admins.push(`127.0.0.1:${(server.address() as AddressInfo).port}`)
  }
  return { admins, asked }
}

test('the command finds the leader, and waits for its successor', async () => {
  const { admins, asked } = await ensemble(3, 2, 3)
  const printed: string[] = []
  const print = (line: string): void => void printed.push(line)
  equal(await handOver({ admins, to: '3', auth: 'digest a:b', print }), 0)
  deepEqual(printed, ['member 3 is the leader now, instead of 2'])
  deepEqual(asked, [
    '1 POST /commands/hand_over?to=3 digest a:b',
    '2 POST /commands/hand_over?to=3 digest a:b',
  ])
})

test('a refusal quotes the leader', async () => {
  const { admins } = await ensemble(2, 1, 0)
  const printed: string[] = []
  const print = (line: string): void => void printed.push(line)
  equal(await handOver({ admins, to: undefined, auth: 'digest a:b', print }), 1)
  deepEqual(printed, ['member 1 is still the leader: Not authorized'])
})

test('an unsuitable successor is refused, and the present leader needs no hand-over', async () => {
  const { admins, asked } = await ensemble(3, 2, 0)
  const printed: string[] = []
  const print = (line: string): void => void printed.push(line)
  equal(await handOver({ admins, to: '7', auth: 'digest a:b', print }), 1)
  equal(asked.length, 3)
  equal(await handOver({ admins, to: '2', auth: 'digest a:b', print }), 0)
  equal(asked.length, 3)
  deepEqual(printed, [
    'member 2 is still the leader: 7 is not a synced voter',
    'member 2 is the leader already',
  ])
})

test('an unreachable AdminServer is not reported as a missing leader', async () => {
  const printed: string[] = []
  const print = (line: string): void => void printed.push(line)
  await using hangsUp = createServer(request => request.destroy()).listen(0, '127.0.0.1')
  await new Promise(resolve => hangsUp.once('listening', resolve))
  const mute = `127.0.0.1:${(hangsUp.address() as AddressInfo).port}`
  const request = { to: undefined, auth: '', print }
  equal(await handOver({ ...request, admins: [mute] }), 1)
  const { admins } = await ensemble(1, -1, 0)
  equal(await handOver({ ...request, admins }), 1)
  deepEqual(printed, [
    `no AdminServer answers at ${mute}`,
    `no member leads, according to ${admins[0]}`,
  ])
})
