/** Sessions expire. The leader's log says whose and why, and returning clients are told in time. */
import { invariant } from '../../../lib/base/invariant.ts'
import { CLOSING_SESSIONS_MAX } from '../../../node/pipeline/sessions/session-closer.ts'
import type { Client } from '../clients/client.ts'
import type { Ensemble } from '../ensemble.ts'
import type { Machine } from '../machine/machine.ts'
import { calmDown, cutOff, DIRECT, MASTERS, vanish, withLocks } from './lease-steps.ts'
import type { Scene } from './scene-definition.ts'
import { leaderOf, listen, members, others, slowLog } from './shared-steps.ts'

type Loss = (client: Client, member: Machine, ensemble: Ensemble) => void

const LOSSES: readonly (readonly [cause: string, loss: Loss])[] = [
  ['silent', client => vanish(client)],
  [
    'disconnected',
    client => {
      client.canConnect = false
      client.socket?.break()
    },
  ],
  ['member', (_, member, ensemble) => cutOff(ensemble, [member])],
  ['member', (_, member) => member.process?.pause()],
]

async function explainsEachLoss(ensemble: Ensemble): Promise<void> {
  const leader = leaderOf(ensemble)
  const expiries = listen(leader, 'session expired')
  for (const member of [leader, ...others(ensemble, leader)]) {
    for (const [expected, lose] of member === leader ? LOSSES.slice(0, 2) : LOSSES) {
      await calmDown(ensemble)
      const client = ensemble.clients[member.id - 1]!
      const { session } = client
      const find = () => expiries.find(facts => facts['session'] === session)
      lose(client, member, ensemble)
      await ensemble.until('the session expires', () => find() !== undefined)
      const { cause, client: address, ephemerals, member: named } = find()!
      const isRight = cause === expected && named === member.id && address !== undefined
      invariant(isRight && Number(ephemerals) > 0, 'the log explains the expiry', () => ({
        expected,
        at: member.id,
        why: String(find()?.['why']),
      }))
    }
  }
}

/** More sessions expire than are closed at once, and their clients return during the batches. */
async function returnDuringMassExpiry(ensemble: Ensemble): Promise<void> {
  const { clients, machines, workload } = ensemble
  const expiries = listen(leaderOf(ensemble), 'session expired')
  const sessions = clients.map(({ session }) => session)
  workload.isOn = false
  for (const machine of machines) slowLog(machine, 100)
  for (const client of clients) vanish(client)
  await ensemble.until('the sessions expire', () => expiries.length > CLOSING_SESSIONS_MAX)
  for (const client of clients) {
    client.canConnect = true
    client.socket?.break()
  }
  await ensemble.until('all are connected again', () => clients.every(each => each.isConnected))
  const renewed = clients.filter(({ session }, i) => session !== sessions[i]).length
  invariant(renewed > CLOSING_SESSIONS_MAX, 'the expired clients have new sessions')
  await ensemble.rest()
}

const size = members(3, 1)

export const EXPIRIES: readonly Scene[] = [
  withLocks('clients return while many sessions expire', returnDuringMassExpiry, {
    size: { ...size, clients: CLOSING_SESSIONS_MAX + 30 },
    seeds: 1,
  }),
  withLocks('each expiry is explained', explainsEachLoss, { size, settings: DIRECT, seeds: 1 }),
  withLocks('each expiry is explained, with observer masters', explainsEachLoss, {
    size,
    settings: MASTERS,
    seeds: 1,
  }),
]
