import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import { World } from '../../test/sim/event-scheduler.ts'
import { NameCache } from './name-cache.ts'
import type { HostLookup } from './ports.ts'

const FAILED = { message: 'EAI_AGAIN' }

function cache() {
  const world = new World(1)
  const questions: Parameters<HostLookup>[1][] = []
  const names = new NameCache((_name, done) => void questions.push(done), world)
  const answers: unknown[] = []
  const ask = () => names.resolve('zk-0', found => answers.push(found))
  return { world, questions, answers, ask }
}

test('a name that was resolved once works without DNS, and a new address replaces the old', () => {
  const { questions, answers, ask } = cache()
  for (const found of [FAILED, ['10.0.0.1'], FAILED, ['10.0.0.2']]) {
    ask()
    questions.pop()?.(found)
  }
  deepEqual(answers, [FAILED, ['10.0.0.1'], ['10.0.0.1'], ['10.0.0.2']])
})

test('a lookup that hangs delays only the first connections', () => {
  const { world, questions, answers, ask } = cache()
  ask()
  questions.pop()?.(['10.0.0.1'])
  ask()
  ask()
  equal(answers.length, 1)
  world.run(500)
  ask()
  deepEqual(
    answers,
    Array.from({ length: 4 }, () => ['10.0.0.1']),
  )
  equal(questions.length, 1, 'only one lookup runs at a time')
})

test('IPv4 addresses come first', () => {
  const { questions, answers, ask } = cache()
  ask()
  questions.pop()?.(['fd00::1', '10.0.0.2', '10.0.0.1'])
  deepEqual(answers, [['10.0.0.2', '10.0.0.1', 'fd00::1']])
})
