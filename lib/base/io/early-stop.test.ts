import { deepEqual } from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { test } from 'node:test'
import { skipBecause } from '../../../test/interop/harness/capabilities.ts'

const CONTAINER = ['--pid', '--fork', '--mount-proc']

test('a signal before the program has loaded ends the first process of a container', {
  skip:
    spawnSync('unshare', [...CONTAINER, 'true']).status !== 0 && skipBecause('needs CAP_SYS_ADMIN'),
}, () => {
  const script = `import(${JSON.stringify(join(import.meta.dirname, 'early-stop.ts'))}).then(file => {
    file.stopEarly()
    setTimeout(() => process.exit(7), 60_000)
    process.kill(process.pid, 'SIGTERM')
  })`
  const node = [process.execPath, '-e', script]
  const { status, stderr } = spawnSync('unshare', [...CONTAINER, ...node], {
    encoding: 'utf8',
  })
  deepEqual([status, stderr], [0, ''])
})
