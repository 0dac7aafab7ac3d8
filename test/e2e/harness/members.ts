/** Queries about members, and waits for conditions, that several scenarios share. */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { poll } from '../../interop/harness/wait.ts'
import { type Cluster, IMAGES, isReady, kubectl, type Pod, pods, read } from './kube.ts'
import { MEMBER_PODS, members, NAME, ready, VOTERS } from './scenario-setup.ts'

export const STEP_MS = 60_000
/** The annotation that requests a restart of all members. */
const RESTARTED = 'kubectl.kubernetes.io/restartedAt'

export async function uids(): Promise<ReadonlySet<string>> {
  return new Set((await members()).map(pod => pod.metadata.uid))
}

export async function uidOf(pod: string): Promise<string> {
  const found = (await members()).find(each => each.metadata.name === pod)
  assert.ok(found !== undefined, `${pod} exists`)
  return found.metadata.uid
}

/** The number of these pods that still exist. */
export async function kept(uids: ReadonlySet<string>): Promise<number> {
  return (await members()).filter(pod => uids.has(pod.metadata.uid)).length
}

/** Waits until none of these pods exists. */
export async function replaced(
  uids: ReadonlySet<string>,
  timeoutMs: number = 4 * STEP_MS,
): Promise<void> {
  const isDone = async (): Promise<true | undefined> =>
    (await kept(uids)) === 0 ? true : undefined
  await poll('all pods are new', isDone, timeoutMs, 500)
}

export async function restartAll(): Promise<void> {
  await kubectl('annotate', 'zk', NAME, `${RESTARTED}=${Date.now()}`, '--overwrite')
}

/** Names of the voters whose pod is ready. */
export async function readyVoters(): Promise<readonly string[]> {
  return (await pods(MEMBER_PODS)).filter(isReady).map(pod => pod.metadata.name)
}

/** How far each voter is on its way to TLS between members. Voters without TLS are left out. */
export async function tlsStages(
  cluster: string = NAME,
  namespace: string = 'default',
): Promise<readonly string[]> {
  const selector = `zkcluster.dev/cluster=${cluster},zkcluster.dev/role=voter`
  const { items } = await read<{ items: readonly Pod[] }>('pods', '-n', namespace, '-l', selector)
  return items.flatMap(pod => pod.metadata.annotations?.['zkcluster.dev/member-tls'] ?? [])
}

interface Events {
  readonly items: readonly { metadata: { creationTimestamp: string }; message: string }[]
}

/** The messages of the operator's events with this reason, oldest first. */
export async function eventMessages(reason: string): Promise<readonly string[]> {
  // Events outlive their ZkCluster, and earlier scenarios have used the same name.
  const uid = await kubectl('get', 'zk', NAME, '-o', 'jsonpath={.metadata.uid}')
  const about = `involvedObject.uid=${uid},reason=${reason}`
  const { items } = await read<Events>('events', '--field-selector', about)
  return items
    .toSorted((a, b) => a.metadata.creationTimestamp.localeCompare(b.metadata.creationTimestamp))
    .map(({ message }) => message)
}

/** Waits until another member leads. */
export async function leaderOtherThan(old: string, timeoutMs: number = STEP_MS): Promise<void> {
  await poll(
    `${old} leads no more`,
    async () => {
      const { status } = await read<{ readonly status: { readonly leader?: string } }>('zk', NAME)
      return status.leader !== undefined && status.leader !== old ? true : undefined
    },
    timeoutMs,
    500,
  )
}

interface Condition {
  readonly status: string
  readonly reason: string
  readonly message: string
}

/** The current state of a condition. Undefined if the condition does not exist. */
async function conditionOf(type: string): Promise<Condition | undefined> {
  const { status } = await read<Cluster>('zk', NAME)
  return status?.conditions?.find(each => each.type === type)
}

/** Waits until a condition has this status and a matching message, and returns it. */
export async function awaitCondition(
  type: string,
  status: string,
  message: RegExp,
  timeoutMs: number = 2 * STEP_MS,
): Promise<Condition> {
  let last: Condition | undefined
  try {
    return await poll(
      `${type} is ${status}`,
      async () => {
        last = await conditionOf(type)
        return last?.status === status && message.test(last.message) ? last : undefined
      },
      timeoutMs,
      500,
    )
  } catch (error) {
    throw new Error(`${String(error)}: ${JSON.stringify(last)}`, { cause: error })
  }
}

interface Recovery {
  readonly status: {
    readonly recovery?: { readonly disks: readonly { member: string; command: string }[] }
  }
}

/** Runs the command that the status offers for the disk of this pod, as an administrator does. */
export async function decideFor(pod: string): Promise<void> {
  const { recovery } = (await read<Recovery>('zk', NAME)).status
  const offer = recovery?.disks.find(({ member }) => member === pod)
  assert.ok(offer !== undefined, `the status offers ${pod}: ${JSON.stringify(recovery)}`)
  await outputOf('sh', '-c', offer.command)
}

/** Runs the command line in a member's pod. */
export function zkIn(namespace: string, pod: string, ...words: readonly string[]): Promise<string> {
  const where = ['-n', namespace, 'exec', pod, '-c', 'zookeeper']
  return kubectl(...where, '--', 'node', '/app/bin/zk', ...words)
}

/** A remedy has worked only if three voters can write, start again and read that write. */
export async function assertCured(): Promise<void> {
  const path = `/cured-${Date.now()}`
  await zkIn('default', `${NAME}-0`, 'create', path, 'after the remedy')
  const old = await uids()
  await restartAll()
  await replaced(old)
  await ready(3)
  for (const pod of await readyVoters()) {
    assert.match(await zkIn('default', pod, 'get', path), /after the remedy/, pod)
  }
}

/** Returns standard output and standard error of a program. Rejects when it fails. */
export async function outputOf(program: string, ...args: readonly string[]): Promise<string> {
  const { stdout, stderr } = await promisify(execFile)(program, args)
  return `${stdout}\n${stderr}`
}

/** Deletes the cluster, waits until its pods are gone, and deletes the claims that it keeps. */
export async function removeEnsemble(): Promise<void> {
  await kubectl('delete', 'zk', NAME, '--ignore-not-found', '--timeout=120s')
  await gone()
  await kubectl('delete', 'pvc', '-l', VOTERS, '--timeout=60s')
}

export async function gone(): Promise<void> {
  const isDone = async (): Promise<true | undefined> =>
    (await pods(VOTERS)).length === 0 ? true : undefined
  await poll('all pods are gone', isDone, 2 * STEP_MS, 500)
}

/**
 * The number of writes in the znodes of these clients (test/e2e/harness/load.ts), as read from a
 * member of the cluster.
 */
export async function valuesOf(clients: string, cluster: string): Promise<number> {
  const script = `
    import { connect } from '/app/client/io/connect.ts'
    // It retries: nodes learn of a Service a moment after its creation.
    const client = await connect('${cluster}.default.svc:2181', { connectTimeoutMs: 50_000 })
    let sum = 0
    for (let i = 0; i < 4; i++) {
      sum += Number((await client.getData('/${clients}-' + i)).text)
    }
    console.log(sum)
    process.exit()`
  const pod = ['run', 'values', `--image=${IMAGES.load}`, '--image-pull-policy=IfNotPresent']
  const how = ['--restart=Never', '--command', '--', 'node', '--input-type=module', '-e', script]
  await kubectl(...pod, ...how)
  await kubectl('wait', '--for=jsonpath={.status.phase}=Succeeded', 'pod/values', '--timeout=60s')
  const sum = Number(await kubectl('logs', 'values'))
  await kubectl('delete', 'pod', 'values')
  return sum
}
