import assert from 'node:assert/strict'
import { EventEmitter } from 'node:events'
import { test } from 'node:test'
import { Screen } from './screen.ts'

class Keyboard extends EventEmitter {
  readonly isTTY = true
  isRaw = false
  setRawMode(isRaw: boolean): this {
    this.isRaw = isRaw
    return this
  }
  pause(): this {
    return this
  }
  resume(): this {
    return this
  }
}

test('a page is redrawn in place, and the terminal is restored at the end', () => {
  for (const key of ['q', '\x03', '\x1b']) {
    const keyboard = new Keyboard()
    let out = ''
    const output = {
      isTTY: true,
      columns: 30,
      rows: 5,
      write: (text: string) => (out += text) !== '',
    }
    const screen = new Screen(keyboard as never, output, true)
    screen.show('one\n\x07two')
    assert.ok(out.endsWith('\x1b[Hone\x1b[K\r\n\\x07two\x1b[K\x1b[J'), JSON.stringify(out))
    // An arrow key begins like Escape.
    for (const other of ['x', '\x1b[A']) keyboard.emit('data', Buffer.from(other))
    assert.deepEqual([screen.ended.aborted, keyboard.isRaw, screen.size.rows], [false, true, 5])
    keyboard.emit('data', Buffer.from(key))
    assert.equal(screen.ended.aborted, true)
    screen.close()
    assert.ok(out.endsWith('\x1b[?25h\x1b[?1049lone\n\\x07two\n'), JSON.stringify(out))
    assert.deepEqual([keyboard.isRaw, keyboard.listenerCount('data')], [false, 0])
  }
})

test('without a terminal nothing is drawn, and signals end the program', () => {
  const keyboard = new Keyboard()
  let out = ''
  const screen = new Screen(
    keyboard as never,
    { write: text => (out += String(text)) !== '' },
    true,
  )
  const before = process.listenerCount('SIGTERM')
  process.emit('SIGTERM')
  assert.deepEqual([screen.isFull, screen.ended.aborted, out], [false, true, ''])
  screen.close()
  assert.equal(process.listenerCount('SIGTERM'), before - 1)
})

test('a terminal that does not know its size gets a whole page', () => {
  const output = { isTTY: true, columns: 0, rows: 0, write: () => true }
  const screen = new Screen(new Keyboard() as never, output, true)
  assert.deepEqual(screen.size, { columns: 80, rows: 24 })
  screen.close()
})
