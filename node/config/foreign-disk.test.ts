import { equal, match } from 'node:assert/strict'
import { test } from 'node:test'
import { type ForeignDisk, incompleteDiskReason } from './foreign-disk.ts'

function verdict(
  hasSnapshots: boolean,
  hasLogs: boolean,
  hasLogsApart?: boolean,
  elsewhere?: string,
): string {
  const disk: ForeignDisk = { data: { hasSnapshots, hasLogs }, hasLogsApart, elsewhere }
  return incompleteDiskReason(disk) ?? 'may start'
}

test('a complete disk and an empty one may start', () => {
  equal(verdict(true, true), 'may start')
  equal(verdict(true, false, true), 'may start')
  equal(verdict(false, false), 'may start')
  equal(verdict(false, false, false), 'may start')
})

test('snapshots without their log, or the reverse, never start as new', () => {
  match(
    verdict(true, false),
    /^the disk holds snapshots without .* expected storage.log, and the vol/,
  )
  match(
    verdict(true, false, false),
    /^the disk holds snapshots without .* expected the volume of its/,
  )
  match(verdict(false, true), /a transaction log without its snapshots/)
  match(verdict(false, false, true), /a transaction log without its snapshots/)
  match(verdict(true, true, false), /without storage.log/)
  match(verdict(false, false, undefined, '/data/data/version-2'), /^\/data\/data\/version-2 holds/)
})

test('the snapshot of a restore needs no log', () => {
  const data = { hasSnapshots: true, hasLogs: false }
  for (const hasLogsApart of [undefined, false]) {
    equal(
      incompleteDiskReason({ data, hasLogsApart, elsewhere: undefined, isFromBackup: true }),
      undefined,
    )
  }
})
