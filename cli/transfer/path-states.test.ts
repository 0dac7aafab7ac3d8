import { deepEqual, equal } from 'node:assert/strict'
import { test } from 'node:test'
import fc from 'fast-check'
import { PathStates } from './path-states.ts'

test('PathStates agrees with a Map, also after it has grown', () => {
  const path = fc.nat(400).map(number => `/ä/${number}`)
  const entries = fc.array(fc.tuple(path, fc.nat(3)), { maxLength: 300, size: 'max' })
  fc.assert(
    fc.property(entries, fc.array(path), (added, asked) => {
      const [states, map] = [new PathStates<number>(), new Map<string, number>()]
      for (const [each, state] of added) {
        equal(states.add(each, state), map.has(each) ? -1 : map.size)
        if (!map.has(each)) map.set(each, state)
      }
      for (const each of [...map.keys(), ...asked]) {
        equal(states.get(each), map.get(each))
        equal(states.has(each), map.has(each))
      }
      const wanted = [...map].flatMap(([each, state]) => (state >= 2 ? [each] : []))
      deepEqual(states.having(2, 3), wanted)
    }),
  )
})

test('paths with the same hash stay apart', () => {
  const states = new PathStates<string>()
  const colliding = ['costarring', 'liquid']
  for (const path of colliding) states.add(path, path)
  for (const path of colliding.toReversed()) equal(states.get(path), path)
})
