/**
 * The chart's ensemble with Kerberos, for clients and between members. The KDC runs beside the API
 * server.
 *
 * Add-ons: kerberos.
 */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { connect } from '../../../client/io/index.ts'
import { commandBlocks } from '../../../tools/test-helpers/manual.ts'
import { Kdc, REALM } from '../../interop/harness/kdc.ts'
import { until } from '../../interop/harness/wait.ts'
import { apply, command, isReady, kubectl } from '../harness/kube.ts'
import {
  assertUnnoticed,
  installOperator,
  member,
  members,
  NAME,
  patch,
  READY_MS,
  ready,
  underLoad,
} from '../harness/scenario-setup.ts'
import { Terminal } from '../harness/terminal.ts'

const IMAGE = process.env['E2E_KERBEROS_IMAGE'] ?? 'localhost/zkcluster-kerberos:e2e'
const HOST = `${NAME}.default.svc.cluster.local`
const SERVICE = `zookeeper/${HOST}`
const MEMBER = `zkquorum/${NAME}.default`
/** Kubelets update a changed Secret in pods within about 90 seconds. */
const SECRET_MS = 150_000

async function store(keytab: string): Promise<void> {
  const metadata = { name: 'zk-keytab', namespace: 'default' }
  const data = { keytab: readFileSync(keytab, 'base64') }
  await apply({ apiVersion: 'v1', kind: 'Secret', metadata, data })
}

async function uids(): Promise<readonly string[]> {
  return (await members()).map(pod => pod.metadata.uid).sort()
}

void describe('Kerberos', () => {
  const terminal = new Terminal()
  const keytab = join(terminal.folder, 'zk.keytab')
  let kdc: Kdc
  let userKeytab: string

  /** With a ticket that is newer than the last change of keys. */
  async function idAt(ordinal: number): Promise<string | undefined> {
    const kerberos = { ticketCache: await kdc.kinit('alice', userKeytab), serverPrincipal: SERVICE }
    await using zk = await connect(`${(await member(ordinal)).status.podIP}:2181`, { kerberos })
    return (await zk.whoAmI()).find(({ scheme }) => scheme === 'sasl')?.user
  }

  before(async () => {
    const path = 'jsonpath={.endpoints[0].addresses[0]}'
    kdc = await Kdc.start({ address: await kubectl('get', 'endpointslice/kubernetes', '-o', path) })
    process.env['KRB5_CONFIG'] = kdc.configPath
    userKeytab = await kdc.add('alice')
    const [commands = ''] = commandBlocks('kubernetes/authentication.md', 'Kerberos')
    const ours = commands.replaceAll('zk.default', `${NAME}.default`)
    await terminal.type(`kadmin() { ${kdc.adminCommand} "$@"; }\n${ours}`)
    await installOperator()
  })

  after(async () => {
    await kdc.stop()
    await command('helm', 'uninstall', NAME, '--wait')
    await kubectl('delete', 'secret', 'zk-keytab')
    terminal[Symbol.dispose]()
  })

  void test('voters and an observer require it of each other, and clients log in', async () => {
    const [repository, tag] = IMAGE.split(':')
    const values = [
      `fullnameOverride=${NAME},image.repository=${repository},image.tag=${tag}`,
      'persistence.whenDeleted=Delete,observers.enabled=true,observers.replicaCount=1',
      `kerberos.enabled=true,kerberos.existingSecret=zk-keytab,kerberos.quorumPrincipal=${MEMBER}`,
    ]
    const file = `--set-file=kerberos.krb5Conf=${kdc.configPath}`
    await command('helm', 'install', NAME, 'charts/zk-cluster', '--set', values.join(','), file)
    await ready(3)
    const allServe = async (): Promise<boolean> => (await members()).filter(isReady).length === 4
    await until('the observer serves', allServe, READY_MS, 1000)
    assert.match(await kubectl('logs', `${NAME}-0`), /Kerberos tickets received/)
    assert.equal(await idAt(0), `alice@${REALM}`)

    const login = `ZK_KERBEROS=${MEMBER}:/etc/zkcluster/kerberos/keytab`
    const ids = await kubectl(
      'exec',
      `${NAME}-0`,
      '--',
      'env',
      login,
      'zk',
      '-server',
      HOST,
      'whoami',
    )
    assert.ok(ids.includes(`sasl: ${MEMBER}@${REALM}`), ids)
    await assert.rejects(
      patch({ kerberos: { members: { principal: 'a/b' } } }),
      /cannot be changed/,
    )
  })

  void test('a renewed keytab needs no restart', async () => {
    const before = await uids()
    await kdc.rekey(keytab, SERVICE, MEMBER)
    await assert.rejects(idAt(0), /authFailed/)
    await store(keytab)
    // A change of a pod makes its kubelet read the Secret at once.
    await kubectl('annotate', 'pods', '-l', `zkcluster.dev/cluster=${NAME}`, 'test=renewed')
    for (const ordinal of [0, 1, 2]) {
      const logsIn = (): Promise<boolean> => idAt(ordinal).then(Boolean, () => false)
      await until(`${NAME}-${ordinal} has the new key`, logsIn, SECRET_MS, 2000)
    }
    assert.deepEqual(await uids(), before)
  })

  void test('clients do not notice that members stop using it', async () => {
    const report = await underLoad('load', async () => {
      await patch({ kerberos: { members: null } })
      const stages = 'jsonpath={.items[*].metadata.annotations.zkcluster\\.dev/member-kerberos}'
      const isOff = async (): Promise<boolean> =>
        (await kubectl('get', 'pods', '-o', stages)).trim() === ''
      await until('no member has a stage', isOff, 5 * READY_MS, 2000)
      await ready(3)
    })
    assertUnnoticed(report)
    assert.equal(await idAt(0), `alice@${REALM}`)
  })
})
