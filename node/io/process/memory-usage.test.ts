import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { test } from 'node:test'

void test('memory can still be measured when no file descriptor is left', () => {
  const script = `
    import { openSync } from 'node:fs'
    import { anonymousBytes } from '${import.meta.dirname}/process-memory.ts'
    const { stdout } = process
    try { for (;;) openSync('/dev/null', 'r') } catch {}
    stdout.write(String(anonymousBytes()))`
  const command = 'ulimit -n 64 && exec "$0" --input-type=module -e "$1"'
  const printed = execFileSync('sh', ['-c', command, process.execPath, script], {
    encoding: 'utf8',
  })
  assert.ok(Number(printed) > 1_000_000, printed)
})
