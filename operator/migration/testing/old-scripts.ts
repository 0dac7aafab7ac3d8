/**
 * What the start scripts and probes of the old pods do to the ensemble. The sources are
 * `docker/bin` of pravega/zookeeper-operator 0.2.15, and `libzookeeper.sh` of Bitnami's image.
 */
import { findMember, parseMembership, votersOf } from '../../../lib/wire/config-string.ts'
import type { TestWorld } from '../../controller/testing/simulated-cluster.ts'
import { quorumSize } from '../../plan/gate.ts'

/**
 * Bitnami's image writes its zoo.cfg from ZOO_SERVERS in every new pod, so the server forgets all
 * reconfigurations. With an empty volume, it votes like a member of a new ensemble.
 */
export function startBitnami({ old, ensemble }: TestWorld, id: number, servers: string): true {
  const lines = servers.split(' ').map(entry => entry.replace(/^(.*)::(\d+)$/, 'server.$2=$1'))
  const config = parseMembership(lines.join('\n'), true)
  const disk = old.diskOf(id)
  Object.assign(disk, { config, hasData: true, zxid: disk.hasData ? disk.zxid : 0n })
  old.start(id)
  const forgetful = [...ensemble.processes.values()].filter(
    each => each.state === 'looking' && each.disk.config?.version === 0n,
  )
  if (forgetful.length >= quorumSize(votersOf(config).length))
    old.forget(forgetful.map(each => each.pod))
  return true
}

/**
 * Pravega's script starts a server that has its files as it is. Otherwise it first registers the
 * server as an observer, even if the ensemble lists it as a voter, and exits if that fails. If no
 * pod is ready, the headless Service doesn't resolve, and the first pod starts a new ensemble.
 */
export function startPravega(world: TestWorld, id: number, isAnyReady: boolean): boolean {
  const { old, ensemble } = world
  const disk = old.diskOf(id)
  if (disk.config === undefined) {
    if (!isAnyReady && id === 1) ensemble.violations.push('old-0 starts a new, empty ensemble')
    if (!isAnyReady || !reconfigure(world, id, 'observer')) return false
    disk.config = ensemble.leader?.disk.config
  }
  old.start(id)
  return true
}

/**
 * Pravega's readiness probe fails if the server isn't in its own configuration. It removes an
 * observer and adds it again as a voter, and then passes whether that has worked or not.
 */
export function probePravega(world: TestWorld, id: number): boolean {
  const { config } = world.old.diskOf(id)
  const role = config && findMember(config, id)?.role
  if (role === 'observer' && reconfigure(world, id, undefined))
    reconfigure(world, id, 'participant')
  return role !== undefined
}

/** The scripts don't log in. So only an old leader, which has `skipACL=yes`, accepts their reconfig. */
function reconfigure({ old, ensemble }: TestWorld, id: number, role: string | undefined): boolean {
  const { leader } = ensemble
  const config = leader?.disk.config
  if (leader?.operator === undefined || config === undefined) return false
  if (leader.address !== old.hostOf(leader.id)) return false
  const change =
    role === undefined
      ? { joining: [], leaving: [id] }
      : { joining: [`server.${id}=${old.hostOf(id)}:2888:3888:${role};2181`], leaving: [] }
  // The model applies a reconfig before it returns the promise.
  void ensemble.reconfig(leader.address, leader.operator, { ...change, ifVersion: config.version })
  return leader.disk.config !== config
}
