/** fake-gcs-server, an emulator of Google Cloud Storage. */
import { join } from 'node:path'
import { installOnce } from './cache.ts'
import { needProgram, run } from './command.ts'

const VERSION = 'v1.56.1'

/** The program, which is compiled on first use. */
export async function fakeGcsProgram(): Promise<string> {
  const folder = await installOnce(`fake-gcs-server-${VERSION}`, async staging => {
    await needProgram('go', ['golang-go'])
    // Turn off optimisations, so that it compiles sooner.
    const flags = ['-gcflags=all=-N -l -dwarf=false', '-ldflags=-s -w']
    await run('go', ['install', ...flags, `github.com/fsouza/fake-gcs-server@${VERSION}`], {
      cwd: staging,
      env: { GOBIN: staging, CGO_ENABLED: '0' },
      timeoutMs: 1_800_000,
    })
  })
  return join(folder, 'fake-gcs-server')
}
