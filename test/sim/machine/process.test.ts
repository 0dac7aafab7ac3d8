import assert from 'node:assert/strict'
import { test } from 'node:test'
import { World } from '../event-scheduler.ts'
import { Process } from './process.ts'

test('after a pause, events enter the process in the order in which they came', () => {
  const world = new World(1)
  const process = new Process(world)
  const entered: number[] = []
  const come = (event: number): void => process.enter(() => entered.push(event))
  process.pause()
  come(1)
  come(2)
  // This event is due at the moment of the resume, like a packet of a link that heals.
  world.after(0, () => come(3))
  process.resume()
  come(4)
  while (world.step());
  come(5)
  assert.deepEqual(entered, [1, 2, 4, 3, 5])
})

test('what an event causes at once does not wait behind later events', () => {
  const world = new World(1)
  const process = new Process(world)
  const entered: string[] = []
  process.pause()
  process.enter(() => process.enter(() => entered.push('caused')))
  process.enter(() => entered.push('later'))
  process.resume()
  while (world.step());
  assert.deepEqual(entered, ['caused', 'later'])
})
