/**
 * Real Apache ensembles are adopted and come back, by the commands of docs/migrate/volumes.md.
 * Each scenario has its own namespace, and they run at the same time.
 *
 * Add-ons: apache, csi.
 */
import assert from 'node:assert/strict'
import { before, describe, test } from 'node:test'
import { commandBlocks } from '../../../tools/test-helpers/manual.ts'
import { poll } from '../../interop/harness/wait.ts'
import {
  type ApacheEnsemble,
  type ApacheOptions,
  apacheImage,
  awaitApache,
  createNonAsciiZnode,
  inApache,
  NON_ASCII_PATH,
  removeApache,
  startApache,
} from '../harness/apache.ts'
import {
  apply,
  type Cluster,
  command,
  condition,
  isReady,
  kubectl,
  type Pod,
  read,
} from '../harness/kube.ts'
import { STEP_MS, zkIn } from '../harness/members.ts'
import { installOperator, startLoad, stopLoad } from '../harness/scenario-setup.ts'
import { Terminal } from '../harness/terminal.ts'

const CHANGE_MS: number = 4 * STEP_MS

const PAGE = 'migrate/volumes.md'

const [LABEL, VALUES, BY_CHART, BY_MANIFEST, CHECK, REMOVE, BACK] = commandBlocks(
  PAGE,
  "From Bitnami's chart",
)
const [PROTECT, CREATE, CHECK_PRAVEGA, DELETE, LEAVE] = commandBlocks(
  PAGE,
  "From pravega's operator",
)
const [CHOWN] = commandBlocks(PAGE, 'Files of another user')

/** An old ensemble in its namespace, and the ZkCluster that takes its place. */
class Site {
  readonly old: ApacheEnsemble
  readonly #name: string
  readonly #terminal: Terminal

  constructor(old: ApacheEnsemble, terminal: Terminal) {
    this.old = old
    this.#name = old.options.name
    this.#terminal = terminal
  }

  /** Scenarios run side by side, and the runner reports them only in their order. */
  say(what: string): void {
    process.stdout.write(`# ${new Date().toISOString()} ${this.old.namespace}: ${what}\n`)
  }

  /** Runs commands as a user whose current namespace is this one. */
  type(commands: string | undefined): Promise<string> {
    this.say(commands?.split('\n')[0] ?? '')
    return this.#terminal.type(commands)
  }

  async patch(spec: object): Promise<void> {
    await this.type(
      `kubectl patch zkcluster ${this.#name} --type=merge -p '${JSON.stringify({ spec })}'`,
    )
  }

  async #until(what: string, holds: (cluster: Cluster) => boolean): Promise<void> {
    const check = async (): Promise<true | undefined> =>
      holds(await read<Cluster>('-n', this.old.namespace, 'zk', this.#name)) || undefined
    await poll(what, check, CHANGE_MS, 2000)
  }

  degraded(message: RegExp): Promise<void> {
    return this.#until(`Degraded says ${message}`, ({ status }) => {
      const found = status?.conditions?.find(each => each.type === 'Degraded')
      return found?.status === 'True' && message.test(found.message)
    })
  }

  settled(voters: number): Promise<void> {
    return this.#until(`${voters} voters are ready`, cluster => {
      const { metadata, status } = cluster
      const isCurrent = status?.observedGeneration === metadata.generation
      return isCurrent && status.voters === voters && condition(cluster, 'Ready') === 'True'
    })
  }

  /** Runs `work`, and waits until another pod of this name is ready. */
  async replaces(pod: string, work: () => Promise<unknown>): Promise<void> {
    const readPod = (): Promise<Pod> => read<Pod>('-n', this.old.namespace, 'pod', pod)
    const { uid } = (await readPod()).metadata
    await work()
    const isNew = async (): Promise<true | undefined> => {
      const now = await readPod().catch(() => undefined)
      return (now !== undefined && now.metadata.uid !== uid && isReady(now)) || undefined
    }
    await poll(`${pod} is replaced`, isNew, CHANGE_MS, 2000)
  }

  zk(...words: readonly string[]): Promise<string> {
    return zkIn(this.old.namespace, `${this.#name}-0`, ...words)
  }

  /** Names, owners and content of all files on the first volume. */
  async files(): Promise<string> {
    const { namespace } = this.old
    const list = 'find /v -printf "%p %U %m\\n" -type f -exec sha256sum {} + | sort'
    await apply({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'files', namespace },
      spec: {
        restartPolicy: 'Never',
        containers: [
          {
            name: 'files',
            image: apacheImage(),
            command: ['bash', '-ec', list],
            volumeMounts: [{ name: 'v', mountPath: '/v' }],
          },
        ],
        volumes: [{ name: 'v', persistentVolumeClaim: { claimName: `data-${this.#name}-0` } }],
      },
    })
    await this.type(
      "kubectl wait pod/files --for='jsonpath={.status.phase}=Succeeded' --timeout=2m",
    )
    const found = await kubectl('-n', namespace, 'logs', 'files')
    await this.type('kubectl delete pod files')
    assert.match(found, /version-2\/log\./)
    return found
  }

  /** Starts clients that check all their acknowledged writes whenever they reconnect. */
  startClients(): Promise<void> {
    const env = { LOAD_WRITERS: 2, LOAD_WRITE_PAUSE_MS: 200 }
    return startLoad(this.old.namespace, { servers: `${this.old.clientHost}:2181`, env })
  }

  /** The clients write again, and have lost nothing. */
  async stopClients(): Promise<void> {
    assert.deepEqual((await stopLoad(this.old.namespace)).errors, [])
  }

  /** Waits until the clients write to the present servers. Returns their longest pause so far. */
  async clientsWrite(): Promise<number> {
    const last = async (): Promise<{ writes: number; longestGapMs: number }> =>
      JSON.parse(await kubectl('logs', this.old.namespace, '--tail=1')) as Awaited<
        ReturnType<typeof last>
      >
    const { writes } = await last()
    const grown = async (): Promise<number | undefined> => {
      const now = await last()
      return now.writes > writes ? now.longestGapMs : undefined
    }
    return poll('the clients write', grown, STEP_MS, 1000)
  }
}

/** Runs a scenario. A failure comes with the state of its namespace. */
async function withSite(
  options: ApacheOptions,
  work: (site: Site) => Promise<void>,
): Promise<void> {
  const old = await startApache(options)
  using terminal = new Terminal(old.namespace)
  const site = new Site(old, terminal)
  try {
    await createNonAsciiZnode(old)
    await work(site)
    site.say('done')
  } catch (error) {
    const state = await site.type(`set +e; kubectl get zkcluster,pods,pvc,svc -o wide
      kubectl get zkcluster -o 'jsonpath={.items[*].status.conditions[*].message}'
      for pod in $(kubectl get pods -o name); do kubectl logs $pod --prefix --tail=25; done; true`)
    process.stdout.write(`${site.old.namespace}: ${String(error)}\n${state}\n`)
    throw error
  } finally {
    await site.type('kubectl delete zkcluster --all')
    await removeApache(site.old)
    await command('kubectl', 'delete', 'namespace', site.old.namespace, '--wait=false')
  }
}

/** Reads with Apache's own command line. */
async function assertApacheHas(site: Site, path: string): Promise<void> {
  const { old } = site
  site.say('Apache serves again')
  assert.match(await inApache(old, `${old.options.name}-0`, 'zkCli.sh', 'get', path), /^value$/m)
}

void describe('adoption', { concurrency: true }, () => {
  before(() => installOperator())

  void test("Bitnami's chart with log claims and other ids, by our chart", () => {
    const options = { name: 'zookeeper', namespace: 'bitnami', firstId: 21, hasLogClaim: true }
    return withSite({ layout: 'bitnami', ...options }, async site => {
      await site.startClients()
      for (const step of [LABEL, VALUES, BY_CHART, CHECK, REMOVE]) await site.type(step)
      site.say(`no writes for ${await site.clientsWrite()} ms`)
      assert.match(await site.zk('config'), /^server\.23=zookeeper-2\./m)
      assert.match(await site.zk('get', NON_ASCII_PATH), /^value$/m)
      assert.doesNotMatch(await site.type('kubectl logs zookeeper-0'), /set aside|"level":"error"/)

      await site.replaces('zookeeper-1', () =>
        site.type(`kubectl delete pvc data-zookeeper-1 data-log-zookeeper-1 --wait=false
          kubectl delete pod zookeeper-1`),
      )
      await site.settled(3)
      await site.zk('create', '/since', 'value')

      await site.type('helm uninstall zookeeper-new')
      await site.type(BACK)
      await awaitApache(site.old)
      await assertApacheHas(site, '/since')
      // The repaired voter has new claims.
      const { old } = site
      assert.equal(
        await inApache(old, 'zookeeper-1', 'cat', '/bitnami/zookeeper/data/myid'),
        '22\n',
      )
      await site.stopClients()
    })
  })

  void test("Bitnami's standalone server of 3.8, after mistakes; it grows and shrinks", () => {
    const options = { name: 'zookeeper', namespace: 'standalone', size: 1, firstId: 0 }
    return withSite({ layout: 'bitnami', version: '3.8', ...options }, async site => {
      await site.startClients()
      await site.type(BY_MANIFEST)
      await site.degraded(/kubectl -n standalone label pvc data-zookeeper-0 /)
      await site.type(LABEL)
      await site.degraded(/^only 1 of 3 voters would have data/)
      await site.patch({ voters: 1, paused: true })
      await site.type(`helm uninstall zookeeper --keep-history
        kubectl wait pod zookeeper-0 --for=delete --timeout=2m`)
      const before = await site.files()
      await site.patch({ paused: false })
      await site.degraded(/that of member 0, and this is member 1; .* with firstId: 0\. /)
      await assert.rejects(site.patch({ firstId: 0 }), /firstId: cannot be changed/)
      await assert.rejects(site.patch({ adoptFrom: null }), /adoptFrom: cannot be changed/)
      await site.type('kubectl delete zkcluster zookeeper --cascade=foreground')
      assert.equal(await site.files(), before)

      await site.type(`sed 's/voters: 3/voters: 1/; s/firstId: 1/firstId: 0/' manifests/examples/adopt-bitnami.yaml |
        kubectl apply -f -`)
      await site.settled(1)
      await site.clientsWrite()
      for (const voters of [3, 1]) {
        await site.patch({ voters })
        await site.settled(voters)
      }
      await site.zk('create', '/since', 'value')

      await site.type('kubectl delete zkcluster zookeeper')
      await site.type(BACK)
      await awaitApache(site.old)
      await assertApacheHas(site, '/since')
      await site.stopClients()
    })
  })

  void test("pravega's operator, on volumes that follow fsGroup; it restarts", () => {
    const options = { name: 'zk', namespace: 'pravega', storageClassName: 'expandable' }
    return withSite({ layout: 'pravega', ...options }, async site => {
      await site.startClients()
      for (const step of [PROTECT, CREATE, CHECK_PRAVEGA, DELETE]) await site.type(step)
      site.say(`no writes for ${await site.clientsWrite()} ms`)
      await site.type('kubectl get service zk-admin-server')

      await site.replaces('zk-0', () => site.patch({ config: { snapCount: '50000' } }))
      await site.settled(3)
      await site.zk('create', '/since', 'value')

      await site.type(LEAVE)
      await startApache(site.old.options)
      await assertApacheHas(site, '/since')
      await site.stopClients()
    })
  })

  void test("pravega's operator with 3.8, on a host path: files of root are refused first", () => {
    const options = { name: 'zk', namespace: 'root-files', size: 1 }
    return withSite({ layout: 'pravega', version: '3.8', ...options }, async site => {
      await site.startClients()
      await site.type(PROTECT)
      await site.type(
        "sed 's/voters: 3/voters: 1/' manifests/examples/adopt-pravega.yaml | kubectl apply -f -",
      )
      await site.degraded(/ignores fsGroup, and its files belong to user 0/)
      await site.patch({ paused: true })
      await site.type(`kubectl delete zookeepercluster zk --cascade=foreground`)
      const before = await site.files()
      await site.patch({ paused: false })
      await site.degraded(/\/data\S* belongs to user 0, and user 1000 may not write it/)
      assert.equal(await site.files(), before)

      await site.type(CHOWN?.replace('busybox', apacheImage()))
      await site.settled(1)
      await site.stopClients()
    })
  })
})
