/** The .deb follows Debian's policy. The package's own overrides explain the exceptions. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { docker } from './project.ts'

const PACKAGES = join(import.meta.dirname, '..', '..', 'build', 'packages')

function inContainer(script: string): Promise<string> {
  const options = ['--rm', '--network=none', '--user=node', `--volume=${PACKAGES}:/packages:ro`]
  return docker('run', ...options, 'zkcluster-machine-lintian:test', 'sh', '-ec', script)
}

void test('lintian finds no error and no warning', async () => {
  // Without `>&2`, a failure would not show the findings.
  await inContainer('lintian --tag-display-limit 0 --fail-on error,warning /packages/*.deb >&2')
})

void test('the copyright file has the licences of the bundled programs', async () => {
  const copyright = await inContainer(
    'dpkg-deb --fsys-tarfile /packages/*.deb | tar -xO ./usr/share/doc/zkcluster/copyright',
  )
  for (const part of ['Node.js is licensed', 'koffi/LICENSE', 'GCC RUNTIME LIBRARY EXCEPTION']) {
    assert.ok(copyright.includes(part), part)
  }
})
