/** Runs the operator as its image does, with the chart's permissions, and counts its requests. */
import type { ChildProcess } from 'node:child_process'
import { createWriteStream, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { build } from 'esbuild'
import { type KubeAccount, SERVICE_ACCOUNT_DIR } from '../../../lib/kubernetes/io/account.ts'
import { listAt, textAt } from '../../../operator/api/read.ts'
import { only, render } from '../../interop/charts/render.ts'
import type { ApiServer } from '../../interop/operator/api-server.ts'

/** Has the operator's bundle, its log and the API server's audit log. */
const FOLDER = resolve('build/fleet')
const AUDIT_LOG = join(FOLDER, 'audit.log')
const NAME = 'zk-operator'

/** Empties the folder, and returns the flags that make the API server log the operator's requests. */
export function prepareAudit(): readonly string[] {
  rmSync(FOLDER, { recursive: true, force: true })
  mkdirSync(FOLDER, { recursive: true })
  const policy = {
    apiVersion: 'audit.k8s.io/v1',
    kind: 'Policy',
    omitStages: ['ResponseStarted', 'ResponseComplete'],
    rules: [{ level: 'Metadata', users: [`system:serviceaccount:default:${NAME}`] }],
  }
  const path = join(FOLDER, 'policy.json')
  writeFileSync(path, JSON.stringify(policy))
  return [
    `--audit-policy-file=${path}`,
    `--audit-log-path=${AUDIT_LOG}`,
    '--audit-log-maxsize=2000',
  ]
}

/** The operator's requests between two times, such as `get secrets`. */
export function requestsBetween(fromMs: number, toMs: number): readonly string[] {
  return readFileSync(AUDIT_LOG, 'utf8')
    .split('\n')
    .slice(0, -1)
    .flatMap(line => {
      const event: unknown = JSON.parse(line)
      const atMs = Date.parse(textAt(event, 'requestReceivedTimestamp') ?? '')
      const what = `${textAt(event, 'verb')} ${textAt(event, 'objectRef', 'resource')}`
      return fromMs <= atMs && atMs < toMs ? [what] : []
    })
}

export async function startOperator(
  server: ApiServer,
  admin: KubeAccount,
  values: readonly string[],
): Promise<ChildProcess> {
  const items = await render(NAME, NAME, values, ['--namespace=default'])
  await server.kubectl(
    'apply --server-side -f -',
    JSON.stringify({ apiVersion: 'v1', kind: 'List', items }),
  )
  await server.retry('wait --for=condition=Established crd --all')
  const format = { bundle: true, splitting: true, format: 'esm', platform: 'node' } as const
  await build({
    ...format,
    entryPoints: ['operator/main.ts'],
    outdir: FOLDER,
    packages: 'external',
  })
  // A kubeconfig would make the operator load a library of 80 MB that it doesn't need in a pod. So it
  // gets a pod's files, in a mount namespace of its own.
  writeFileSync(join(FOLDER, 'token'), await server.kubectl(`create token ${NAME}`))
  writeFileSync(join(FOLDER, 'ca.crt'), String((await admin.credentials()).ca))
  const script = `mount -t tmpfs none /var/run && mkdir -p ${SERVICE_ACCOUNT_DIR} &&
    cp "$1/token" "$1/ca.crt" ${SERVICE_ACCOUNT_DIR} && exec "$0" "$1/main.js"`
  const [container] = listAt(only(items, 'Deployment'), 'spec', 'template', 'spec', 'containers')
  const variables = listAt(container, 'env').map(each => [
    textAt(each, 'name'),
    textAt(each, 'value'),
  ])
  const child = server.spawn('unshare', ['-rm', 'sh', '-c', script, process.execPath, FOLDER], {
    ...Object.fromEntries(variables),
    PATH: process.env['PATH'],
    KUBERNETES_SERVICE_HOST: admin.server.hostname,
    KUBERNETES_SERVICE_PORT: admin.server.port,
    ZKCLUSTER_HEALTH_PORT: '0',
    ZKCLUSTER_METRICS_PORT: '0',
  })
  child.stdout?.pipe(createWriteStream(join(FOLDER, 'operator.log')))
  child.stderr?.pipe(process.stderr)
  return child
}

/** The most memory that a process has had resident since its start. */
export function peakMiB(pid: number): number {
  return Number(/^VmHWM:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1024
}
