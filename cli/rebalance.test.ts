import { deepEqual, equal, match, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { type RebalancePorts, rebalance } from './rebalance.ts'

/** Two members. All clients are on the first, and return to it. */
function scene(changes: Partial<RebalancePorts> = {}) {
  const calls: number[] = []
  const ports: RebalancePorts = {
    count: async () => [60, 0].map((connections, i) => ({ id: i + 1, connections })),
    shed: async ({ id, connections }) => {
      calls.push(id)
      return connections
    },
    pause: async () => {},
    confirm: async () => {},
    print: () => {},
    ...changes,
  }
  return { ports, calls }
}

test('rounds without effect end with advice and exit code 1', async () => {
  const { text = '', exitCode } = await rebalance(scene().ports, false)
  match(text, /^Connections closed: 24\. .* connect strings/)
  equal(exitCode, 1)
})

test('a user who declines causes no round, and one who interrupts no further round', async () => {
  const stop = (): Promise<void> => Promise.reject(new Error('stopped'))
  const [declined, interrupted] = [scene({ confirm: stop }), scene({ pause: stop })]
  for (const { ports } of [declined, interrupted]) await rejects(rebalance(ports, false), /stopped/)
  deepEqual([declined.calls, interrupted.calls], [[], [1]])
})

test('clients are counted again after the question, and after each pause', async () => {
  for (const [step, expected] of [
    ['confirm', []],
    ['pause', [1, 2]],
  ] as const) {
    let counts = [90, 90, 0]
    const { ports, calls } = scene({
      count: async () => counts.map((connections, i) => ({ id: i + 1, connections })),
      [step]: async () => {
        counts = [60, 60, 60]
      },
    })
    deepEqual([(await rebalance(ports, false)).exitCode, calls], [0, expected])
  }
})
