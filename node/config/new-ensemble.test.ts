import { deepEqual, equal, ok } from 'node:assert/strict'
import { test } from 'node:test'
import { configFromEnvironment } from './env.ts'
import { findKey } from './keys.ts'
import { ENSEMBLE_DEFAULTS_FILE, NEW_ENSEMBLE_SETTINGS } from './new-ensemble.ts'

/** Starts a container on `volume`, which keeps the files below /data and /datalog. */
function enforcesQuotas(volume: Map<string, string>, variables: object = {}): boolean {
  const { config, files } = configFromEnvironment({
    environment: new Map(Object.entries(variables)),
    javaProperties: new Map(),
    readFile: path => volume.get(path),
    list: folder => [...volume.keys()].filter(path => path.startsWith(`${folder}/`)),
  })
  for (const { path, text } of files) if (path.startsWith('/data')) volume.set(path, text)
  volume.set('/data/version-2/snapshot.0', '')
  deepEqual(
    config.warnings.filter(warning => warning.includes('enforceQuota')),
    [],
  )
  equal(config.sessions.passwords === 'secret', volume.has(`/data/${ENSEMBLE_DEFAULTS_FILE}`))
  return config.limits.enforceQuota
}

test('an ensemble that began on an empty volume enforces quotas, also in later containers', () => {
  const volume = new Map<string, string>()
  deepEqual([enforcesQuotas(volume), enforcesQuotas(volume)], [true, true])
  equal(enforcesQuotas(volume, { ZOO_CFG_EXTRA: 'enforceQuota=false' }), false)
  equal(enforcesQuotas(volume, { JVMFLAGS: '-Dzookeeper.enforceQuota=false' }), false)
})

test('existing data, a mounted zoo.cfg and the stand-in images keep the default', () => {
  const cases: readonly (readonly [Record<string, string>, object?])[] = [
    [{ '/data/version-2/snapshot.5': '' }],
    [{ '/datalog/version-2/log.1': '' }],
    [{ '/other/version-2/snapshot.5': '' }, { ZOO_CFG_EXTRA: 'dataDir=/other' }],
    [{ '/conf/zoo.cfg': 'dataDir=/data\nclientPort=2181\n' }],
    [{}, { ZK_STANDS_IN_FOR: 'official' }],
    [{}, { ZK_STANDS_IN_FOR: 'bitnami' }],
  ]
  for (const [files, variables] of cases) {
    const volume = new Map(Object.entries(files))
    const starts = [enforcesQuotas(volume, variables), enforcesQuotas(volume, variables)]
    deepEqual(starts, [false, false], JSON.stringify([files, variables]))
  }
})

test('each setting for new ensembles also works as a system property', () => {
  for (const name of Object.keys(NEW_ENSEMBLE_SETTINGS)) {
    ok(['property', 'both'].includes(findKey(name)?.source ?? ''), name)
  }
})
