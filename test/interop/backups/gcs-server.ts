/** fake-gcs-server with one bucket. It accepts any token. */
import { ok } from 'node:assert/strict'
import { mkdtempSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { googleKey } from '../../../archive/io/testing/google-key.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { fakeGcsProgram } from '../peers/fake-gcs.ts'
import { type Emulator, runEmulator } from './emulator.ts'

export const GCS_URL = 'gs://backups'

export async function startGcs(): Promise<Emulator> {
  const program = await fakeGcsProgram()
  const [port] = await freePorts(1)
  const endpoint = `http://127.0.0.1:${port}`
  const folder = mkdtempSync(join(tmpdir(), 'zkcluster-gcs-'))
  const key = join(folder, 'credentials.json')
  writeFileSync(key, googleKey('backup'))
  const address = ['-scheme=http', '-host=127.0.0.1', `-port=${port}`, `-external-url=${endpoint}`]
  const args = [...address, `-public-host=127.0.0.1:${port}`, '-backend=memory', '-log-level=error']
  // With versions, the bucket keeps deleted objects, as real buckets do with soft deletion.
  const body = JSON.stringify({ name: 'backups', versioning: { enabled: true } })
  const stop = await runEmulator(program, args, folder, async () =>
    ok((await fetch(`${endpoint}/storage/v1/b`, { method: 'POST', body })).ok),
  )
  const env = { GOOGLE_APPLICATION_CREDENTIALS: key, ZK_GCS_ENDPOINT: endpoint, no_proxy: '*' }
  return { endpoint, env, stop }
}
