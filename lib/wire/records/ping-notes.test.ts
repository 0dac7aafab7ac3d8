import assert from 'node:assert/strict'
import { test } from 'node:test'
import { encodePingNotes, readPingNotes } from './ping-notes.ts'
import { LOW_DISK_SPACE } from './quorum.ts'

test('notes arrive as they were sent, and all else is ignored', () => {
  const notes = { 'tree-room': 2 ** 40, 'snapshot-ticket': 0 }
  const others = [
    ...LOW_DISK_SPACE,
    { scheme: 'ip', id: 'tree-limit=1' },
    { scheme: 'zkcluster', id: 'tree-limit=-1' },
    { scheme: 'zkcluster', id: 'later=1' },
  ]
  assert.deepEqual(readPingNotes([...others, ...encodePingNotes(notes)]), notes)
  assert.deepEqual(readPingNotes(null), {})
})
