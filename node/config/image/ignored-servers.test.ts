import { doesNotThrow, throws } from 'node:assert/strict'
import { test } from 'node:test'
import { checkContainerStart, configFromEnvironment } from '../env.ts'

const THREE = 'server.1=a:2888:3888;2181 server.2=b:2888:3888;2181 server.3=c:2888:3888;2181'
const MOUNTED = 'dataDir=/data\nclientPort=2181\ninitLimit=5\nsyncLimit=2\n'

function start(
  variables: Record<string, string>,
  zooCfg: string | undefined,
  files: string[] = [],
) {
  const environment = new Map(Object.entries({ ZOO_SERVERS: THREE, ...variables }))
  const readFile = (path: string) => (path === '/conf/zoo.cfg' ? zooCfg : undefined)
  const list = (folder: string) => (folder === '/data/version-2' ? files : [])
  const { config } = configFromEnvironment({ environment, javaProperties: new Map(), readFile })
  return () => checkContainerStart(config, environment, readFile, list)
}

test('a container with three ZOO_SERVERS does not serve alone because of a mounted zoo.cfg', () => {
  for (const files of [[], ['snapshot.0', 'log.100000001', 'currentEpoch']]) {
    throws(start({}, MOUNTED, files), /ZOO_SERVERS lists 3 servers.*allowSingleServer=true/)
  }
})

test('it starts with the server lines, with one server, or if it is confirmed or was standalone', () => {
  for (const [what, attempt] of Object.entries({
    'no mounted file': start({}, undefined),
    'server lines': start({}, MOUNTED + THREE.replaceAll(' ', '\n')),
    'one server': start({ ZOO_SERVERS: 'server.1=a:2888:3888;0.0.0.0:2181' }, MOUNTED),
    confirmed: start({ SERVER_JVMFLAGS: '-Dzookeeper.allowSingleServer=true' }, MOUNTED),
    'our standalone data': start({}, MOUNTED, ['snapshot.0', 'currentEpoch', 'lastLogged']),
    "Apache's standalone data": start({}, MOUNTED, ['snapshot.0']),
  })) {
    doesNotThrow(attempt, what)
  }
})
