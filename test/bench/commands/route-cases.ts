/** The cases for each HTTP route of a member. They measure the member, and not the caller. */
import { COMMAND_NAMES, findCommand } from '../../../node/admin/commands.ts'
import { processTimes, workOfMainThread } from '../proc.ts'
import type { Case, Sample } from './measure.ts'
import { type Scene, SUPER, TOP } from './scene.ts'

interface Route {
  readonly method: string
  readonly name: string
  /** The path of the request with this number. */
  readonly path: (i: number) => string
  readonly varies: Case['varies']
  readonly before?: (scene: Scene) => Promise<unknown>
}

const REQUESTS = 20
const API = '/api/znodes'

async function withZnodes(scene: Scene, count: number): Promise<void> {
  await scene.remove('/rest')
  await scene.zk.create('/rest')
  await Promise.all(Array.from({ length: count }, (_, i) => scene.zk.create(`/rest/${i}`)))
}

function onZnodes(method: string, query: string, count: number): Route {
  const before = (scene: Scene): Promise<void> => withZnodes(scene, count)
  return {
    method,
    name: API + query,
    path: i => `${API}/rest/${i}${query}`,
    varies: 'never',
    before,
  }
}

const REST_ROUTES: readonly Route[] = [
  { method: 'GET', name: API, path: () => API + TOP, varies: 'tree' },
  { method: 'GET', name: `${API}?children`, path: () => `${API}${TOP}?children`, varies: 'size' },
  onZnodes('HEAD', '', REQUESTS),
  onZnodes('POST', '', 0),
  onZnodes('POST', '?sequential', 0),
  onZnodes('PUT', '', REQUESTS),
  onZnodes('DELETE', '', REQUESTS),
]

/** The AdminServer's commands that only read, and so can be repeated. */
const READING = COMMAND_NAMES.filter(name => {
  const command = findCommand(name)
  return command !== undefined && command.isChange !== true
})

const ADMIN_ROUTES: readonly Route[] = [
  '/ready',
  '/live',
  ...READING.map(name => `/commands/${name}`),
].map(name => ({ method: 'GET', name, path: () => name, varies: 'size' }))

async function send(
  { method, path, before }: Route,
  scene: Scene,
  isFar: boolean,
): Promise<Sample> {
  await before?.(scene)
  const address = isFar ? scene.adminLink.address : `127.0.0.1:${scene.adminPorts[0]}`
  const { pid } = scene.member
  const [beganMs, workMs] = [performance.now(), workOfMainThread(pid)]
  const traffic = scene.adminLink.reset()
  let failure: string | undefined
  for (let i = 0; i < REQUESTS && failure === undefined; i++) {
    const body = method === 'POST' || method === 'PUT' ? 'value' : null
    const headers = { authorization: `digest ${SUPER}` }
    const answer = await fetch(`http://${address}${path(i)}`, { method, body, headers })
    const text = await answer.text()
    if (!answer.ok) failure = `status ${answer.status}: ${text.slice(0, 200)}`
  }
  return {
    cpuMs: (workOfMainThread(pid) - workMs) / REQUESTS,
    wallMs: (performance.now() - beganMs) / REQUESTS,
    peakMib: processTimes(pid).rssBytes / 2 ** 20,
    roundTrips: traffic.roundTrips / REQUESTS,
    ...(failure !== undefined && { failure }),
  }
}

export const ROUTE_CASES: readonly Case[] = [...REST_ROUTES, ...ADMIN_ROUTES].map(route => ({
  name: `${route.method} ${route.name}`,
  varies: route.varies,
  usesLink: true,
  run: (scene, { isFar }) => send(route, scene, isFar),
}))
