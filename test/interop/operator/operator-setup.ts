/**
 * The operator's loop for applications with a real member, which has the operator's zoo.cfg.
 * Kubernetes is the model, and this file does the kubelet's part.
 */
import { createHash } from 'node:crypto'
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect, type ZkClient } from '../../../client/io/index.ts'
import { readMemberReport } from '../../../lib/wire/status/member-report.ts'
import { KINDS, type Kind } from '../../../operator/api/kinds.ts'
import type { JsonObject } from '../../../operator/api/manifest.ts'
import { conditionOf, textAt } from '../../../operator/api/read.ts'
import { secretData } from '../../../operator/applications/passwords.ts'
import {
  type ApplicationPorts,
  reconcileApplications,
} from '../../../operator/applications/reconcile.ts'
import type { Mutable } from '../../../operator/controller/testing/kube.ts'
import { TestKube } from '../../../operator/controller/testing/kube.ts'
import { authConfig } from '../../../operator/desired/auth.ts'
import { testCluster } from '../../../operator/desired/testing/input.ts'
import { combineMemberAnswers, MemberClient } from '../../../operator/io/member-client.ts'
import { systemPki } from '../../../operator/io/pki.ts'
import { systemRandom } from '../../../operator/io/system-ports.ts'
import { TreeClient } from '../../../operator/io/tree-client.ts'
import { secretText } from '../../../operator/observe/stored-logins.ts'
import type { MemberAnswer } from '../../../operator/ports/ensemble-api.ts'
import { type Server, type ServerOptions, startServer } from '../harness/server.ts'

type Cfg = ServerOptions['cfg']

export const SUPER = 'super:made-up'
const HOME = 'apps'

/** A standalone member has no page `/pod`. The tests on Kubernetes cover that. */
class Members extends MemberClient {
  revision: number | undefined
  isDown = false

  override async describe(): Promise<MemberAnswer | undefined> {
    const zab = { myid: 1, zabstate: 'broadcast', error: null }
    const pod = { loginRevision: this.revision }
    return this.isDown
      ? undefined
      : combineMemberAnswers(pod, readMemberReport(zab, { server_state: 'leader' }), '')
  }
}

export class Scene {
  readonly kube: TestKube = new TestKube(systemRandom)
  readonly members: Members = new Members()
  readonly folder: string = mkdtempSync(join(tmpdir(), 'zkcluster-applications-'))
  readonly cluster: Mutable
  #server: Server | undefined

  private constructor(spec: JsonObject) {
    this.cluster = this.add(KINDS.cluster, `${HOME}/zk`, { spec })
    this.secret(`${HOME}/zk-operator`, { digest: SUPER })
  }

  /** `more` has further lines of zoo.cfg. A function may first prepare the files that they name. */
  static async open(
    spec: JsonObject,
    more: Cfg | ((scene: Scene) => Promise<Cfg>) = {},
  ): Promise<Scene> {
    const scene = new Scene(spec)
    const cfg = typeof more === 'function' ? await more(scene) : more
    await scene.pass()
    const facts = { auth: 'clients', kerberos: undefined, memberTls: undefined } as const
    const digest = createHash('sha1').update(SUPER).digest('base64')
    const server = await startServer('ours', {
      cfg: { ...authConfig(testCluster(spec).spec, facts), ...cfg },
      jvm: {
        'java.security.auth.login.config': join(scene.folder, 'jaas.conf'),
        'zookeeper.DigestAuthenticationProvider.superDigest': `super:${digest}`,
      },
    })
    scene.#server = server
    const data = { ZOOKEEPER_HOSTS: server.connectString, ZOOKEEPER_CHROOT: '/' }
    scene.add(KINDS.configMap, `${HOME}/zk-discovery`, { data })
    const status = { phase: 'Running', podIP: '127.0.0.1' }
    const containers = [{ env: [{ name: 'ZK_POD_FIRST_ID', value: '1' }] }]
    const { metadata } = scene.add(KINDS.pod, `${HOME}/zk-0`, { spec: { containers }, status })
    metadata.labels = { 'zkcluster.dev/cluster': 'zk', 'zkcluster.dev/role': 'voter' }
    metadata.annotations = { 'zkcluster.dev/auth': 'clients' }
    await scene.settle()
    return scene
  }

  get server(): Server {
    if (this.#server === undefined) throw new Error('the member has not started')
    return this.#server
  }

  async close(): Promise<void> {
    await this.#server?.stop()
    rmSync(this.folder, { recursive: true })
  }

  /** `place` is `namespace/name`. Each object is a second younger than the last. */
  add(kind: Kind, place: string, body: object): Mutable {
    const [namespace = '', name = ''] = place.split('/')
    this.kube.nowMs += 1000
    return this.kube.create({ ...kind, metadata: { name, namespace }, ...body })
  }

  find({ kind }: Kind, place: string): Mutable | undefined {
    return this.kube.objects.get(`${kind}/${place}`)
  }

  secret(place: string, texts: Readonly<Record<string, string>>): Mutable {
    return this.add(KINDS.secret, place, { data: secretData(texts) })
  }

  user(place: string, spec: JsonObject = {}): Mutable {
    return this.add(KINDS.user, place, { spec: { cluster: 'zk', clusterNamespace: HOME, ...spec } })
  }

  node(place: string, path: string, spec: JsonObject = {}): Mutable {
    const all = { cluster: 'zk', clusterNamespace: HOME, path, acl: [], ...spec }
    return this.add(KINDS.znode, place, { spec: all })
  }

  /** One pass of the operator. The member sees its Secret within two seconds. */
  async pass(): Promise<void> {
    const { kube } = this
    const ports: ApplicationPorts = {
      kube,
      ensemble: this.members,
      tree: new TreeClient({ admin: 0, client: this.#server?.port ?? 0 }),
      random: systemRandom,
      pki: systemPki,
      clock: { wallMs: () => kube.nowMs, monotonicMs: () => kube.nowMs },
      namespaces: [''],
      loginFailures: new Map<string, string>(),
    }
    await reconcileApplications(ports, HOME, 'zk')
    const jaas = secretText(this.find(KINDS.secret, `${HOME}/zk-logins`), 'jaas.conf') ?? ''
    writeFileSync(join(this.folder, 'next'), jaas)
    renameSync(join(this.folder, 'next'), join(this.folder, 'jaas.conf'))
    this.members.revision = Number(/revision="(\d+)"/.exec(jaas)?.[1])
  }

  async settle(): Promise<void> {
    await this.pass()
    await this.pass()
  }

  /** The content of the Secret of a ZkUser. */
  loginOf(place: string): { readonly user: string; readonly password: string } {
    const secret = this.find(KINDS.secret, place)
    const [user = '', password = ''] = ['username', 'password'].map(key => secretText(secret, key))
    return { user, password }
  }

  asSuper(): Promise<ZkClient> {
    return connect(this.server.connectString, { auth: [{ scheme: 'digest', auth: SUPER }] })
  }
}

export function reasonOf(object: Mutable): string | undefined {
  return textAt(conditionOf(object, 'Ready'), 'reason')
}
