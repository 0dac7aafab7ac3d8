import { deepEqual, equal } from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { findAccount, podAccount } from './account.ts'

const POD = { KUBERNETES_SERVICE_HOST: '10.0.0.1', KUBERNETES_SERVICE_PORT: '6443' }

function folder(t: TestContext): string {
  const made = mkdtempSync(join(tmpdir(), 'account-'))
  t.after(() => rmSync(made, { recursive: true }))
  return made
}

function mount(at: string, token: string): void {
  writeFileSync(join(at, 'token'), `${token}\n`)
  writeFileSync(join(at, 'ca.crt'), 'authority')
}

test("a pod's service account is read again after a while, because Kubernetes renews it", async t => {
  const at = folder(t)
  mount(at, 'first')
  let nowMs = 0
  const account = podAccount(POD, () => nowMs, at)
  equal(account?.server.href, 'https://10.0.0.1:6443/')
  const token = async (): Promise<unknown> => (await account?.credentials())?.headers
  deepEqual(await token(), { authorization: 'Bearer first' })
  deepEqual((await account?.credentials())?.ca, Buffer.from('authority'))
  mount(at, 'second')
  nowMs = 59_999
  deepEqual(await token(), { authorization: 'Bearer first' })
  nowMs = 60_000
  deepEqual(await token(), { authorization: 'Bearer second' })
})

test('IPv6 addresses of the API server work', t => {
  const at = folder(t)
  mount(at, 'x')
  const env = { KUBERNETES_SERVICE_HOST: 'fd00::1' }
  equal(podAccount(env, () => 0, at)?.server.href, 'https://[fd00::1]/')
})

test('KUBECONFIG takes precedence, and outside a pod there is no service account', async t => {
  const at = folder(t)
  equal(
    podAccount(POD, () => 0, at),
    undefined,
  )
  mount(at, 'x')
  equal(
    podAccount({ ...POD, KUBECONFIG: '/x' }, () => 0, at),
    undefined,
  )
  equal(
    podAccount({}, () => 0, at),
    undefined,
  )
  const before = process.env['KUBECONFIG']
  process.env['KUBECONFIG'] = join(at, 'config')
  t.after(() => {
    if (before === undefined) delete process.env['KUBECONFIG']
    else process.env['KUBECONFIG'] = before
  })
  writeFileSync(
    join(at, 'config'),
    JSON.stringify({
      apiVersion: 'v1',
      kind: 'Config',
      clusters: [{ name: 'c', cluster: { server: 'https://127.0.0.1:1/base' } }],
      users: [{ name: 'u', user: { token: 'of-the-file' } }],
      contexts: [{ name: 'x', context: { cluster: 'c', user: 'u' } }],
      'current-context': 'x',
    }),
  )
  const account = await findAccount(process.env, () => 0, at)
  equal(account.server.href, 'https://127.0.0.1:1/base')
  const { headers } = await account.credentials()
  deepEqual(headers, { Authorization: 'Bearer of-the-file' })
})
