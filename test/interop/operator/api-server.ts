/** An API server with its etcd, on loopback. It has no controllers and no nodes. */
import { type ChildProcess, spawn } from 'node:child_process'
import { generateKeyPairSync, randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import { poll } from '../harness/wait.ts'
import { run } from '../peers/command.ts'
import { oldestKubernetes } from '../peers/kubernetes.ts'

const START_MS = 120_000

export class ApiServer {
  /** The path of an administrator's kubeconfig. */
  kubeconfig = ''
  readonly #folder = mkdtempSync(join(tmpdir(), 'zkcluster-api-'))
  readonly #children: ChildProcess[] = []
  #programs = ''
  #port = 0
  #log = ''

  /** `flags` are further arguments of kube-apiserver. */
  async start(flags: readonly string[] = []): Promise<void> {
    this.#programs = await oldestKubernetes()
    const [port = 0, ...etcdPorts] = await freePorts(3)
    const [clients, peers] = etcdPorts.map(each => `http://127.0.0.1:${each}`)
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
    const key = this.#write(privateKey.export({ type: 'sec1', format: 'pem' }))
    const token = randomUUID()
    this.#port = port
    this.kubeconfig = this.kubeconfigWith(token)
    this.spawn(join(this.#programs, 'etcd'), [
      `--data-dir=${this.#folder}/etcd`,
      `--listen-client-urls=${clients}`,
      `--advertise-client-urls=${clients}`,
      `--listen-peer-urls=${peers}`,
      '--unsafe-no-fsync',
    ])
    this.spawn(join(this.#programs, 'kube-apiserver'), [
      `--etcd-servers=${clients}`,
      '--bind-address=127.0.0.1',
      '--advertise-address=127.0.0.1',
      '--endpoint-reconciler-type=none',
      `--secure-port=${port}`,
      `--cert-dir=${this.#folder}`,
      `--token-auth-file=${this.#write(`${token},admin,admin,system:masters`)}`,
      '--authorization-mode=RBAC',
      '--disable-admission-plugins=ServiceAccount',
      '--service-cluster-ip-range=198.18.0.0/24,fd00::/112',
      '--service-account-issuer=test',
      `--service-account-key-file=${key}`,
      `--service-account-signing-key-file=${key}`,
      ...flags,
    ])
    await this.retry('get --raw /readyz')
  }

  /** Starts a program that ends with the server. */
  spawn(program: string, args: readonly string[], env: NodeJS.ProcessEnv = {}): ChildProcess {
    const child = spawn(program, args, { env })
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', (text: Buffer) => (this.#log = (this.#log + text.toString()).slice(-4000)))
    }
    this.#children.push(child)
    return child
  }

  async stop(): Promise<void> {
    for (const child of this.#children) if (child.kill('SIGKILL')) await once(child, 'exit')
    rmSync(this.#folder, { recursive: true })
  }

  /** Returns its path. */
  kubeconfigWith(token: string): string {
    const server = `https://127.0.0.1:${this.#port}`
    const cluster = { server, 'certificate-authority': join(this.#folder, 'apiserver.crt') }
    const config = {
      apiVersion: 'v1',
      kind: 'Config',
      clusters: [{ name: 'test', cluster }],
      users: [{ name: 'test', user: { token } }],
      contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
      'current-context': 'test',
    }
    return this.#write(JSON.stringify(config))
  }

  /** Blanks separate the arguments in `line`. */
  kubectl(line: string, input?: string): Promise<string> {
    const own = [`--kubeconfig=${this.kubeconfig}`, `--cache-dir=${this.#folder}/cache`]
    const args = [...own, ...line.split(' ')]
    return run(join(this.#programs, 'kubectl'), args, input === undefined ? {} : { input })
  }

  /** Runs kubectl until it succeeds. Rejects with the end of the programs' logs. */
  retry(line: string): Promise<string> {
    const attempt = (): Promise<string | undefined> => this.kubectl(line).catch(() => undefined)
    return poll(`kubectl ${line}`, attempt, START_MS, 1000).catch((cause: unknown) => {
      throw new Error(this.#log, { cause })
    })
  }

  #write(content: string | Buffer): string {
    const path = join(this.#folder, randomUUID())
    writeFileSync(path, content, { mode: 0o600 })
    return path
  }
}
