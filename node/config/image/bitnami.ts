/** The folders and variables of Bitnami's image (bitnami/containers, `libzookeeper.sh`). */
import { dataDirOn } from '../adopted-disk.ts'
import type { ReadFile } from '../ensemble.ts'
import { systemPropertiesOf } from '../jvm-flags.ts'
import type { ConfigFindings } from '../problems.ts'
import { JAAS_KEY } from '../sasl-users.ts'
import { hasSasl } from './bitnami-generation.ts'
import { bitnamiJaas } from './bitnami-jaas.ts'
import { BitnamiVariables } from './bitnami-variables.ts'
import { bitnamiZooCfg, SASL_PROVIDER } from './bitnami-zoo-cfg.ts'
import { confDirOf, type Environment, type ImageLayout, type NewFile } from './layout.ts'

/**
 * Variables that Helm charts always set, but that correspond to no zoo.cfg key. ZOO_HEAP_SIZE
 * doesn't apply to zkcluster, and the other two are read elsewhere.
 */
const WITHOUT_KEY = /^ZOO_(LOG_LEVEL|HC_TIMEOUT|HEAP_SIZE)(_FILE)?$/
/**
 * Variables that affect the generated zoo.cfg, but that still take effect if the user mounts their
 * own zoo.cfg.
 */
const ALWAYS_APPLIED = /^(ZOO_ENABLE_AUTH|ZOO_FIPS_MODE|ALLOW_EMPTY_PASSWORD)(_FILE)?$/

export function bitnamiVolumeOf(environment: Environment): string {
  return `${environment.get('BITNAMI_VOLUME_DIR') || '/bitnami'}/zookeeper`
}

export function bitnamiLayout(
  environment: Environment,
  readFile: ReadFile,
  findings: ConfigFindings,
): ImageLayout {
  const variables = new BitnamiVariables(environment, readFile, findings)
  const confDir = confDirOf(environment)
  const dataDir = dataDirOn(bitnamiVolumeOf(environment), 'Bitnami')
  const text = bitnamiZooCfg(variables, dataDir, findings)
  const zooCfg = { path: `${confDir}/zoo.cfg`, text, isSecret: true }
  const written = [...variables.asked].filter(name => !ALWAYS_APPLIED.test(name))
  const withFlags = new Map(environment).set('JVMFLAGS', variables.text('JVMFLAGS'))
  const systemProperties = new Map([
    ['zookeeper.electionPortBindRetry', '0'],
    ...accessProperties(variables, findings),
    ...systemPropertiesOf(withFlags, findings),
  ])
  const jaasPath = `${confDir}/zoo_jaas.conf`
  // Decide whether the user has supplied their own JAAS file. A file at `jaasPath` isn't the user's
  // own if the environment variables define SASL users. In that case, the file was generated during
  // an earlier start of the container.
  const hasUsers = (): boolean =>
    ['ZOO_SERVER_USERS', 'ZOO_QUORUM_SERVER_USERS'].some(name => variables.text(name) !== '')
  const bringsOwnJaas =
    systemProperties.has(JAAS_KEY) &&
    readFile(zooCfg.path) !== undefined &&
    (readFile(jaasPath) === undefined || !hasUsers())
  const files: NewFile[] = []
  if (hasSasl(variables) && !bringsOwnJaas) {
    systemProperties.set(JAAS_KEY, jaasPath)
    // Write the path of the JAAS file to java.env, where zkCli.sh looks for it. Bitnami's image
    // also looks there, which matters if the user later goes back to that image with the same
    // volume.
    const flags = `export JVMFLAGS="$JVMFLAGS -D${JAAS_KEY}=${jaasPath} -Dzookeeper.fips-mode=false"\n`
    files.push(
      { path: jaasPath, text: bitnamiJaas(variables, findings), isSecret: true },
      { path: `${confDir}/java.env`, text: flags },
    )
  }
  return {
    dataDir,
    directories: [confDir, dataDir],
    zooCfg,
    files,
    systemProperties,
    ids: [['ZOO_SERVER_ID', variables.text('ZOO_SERVER_ID')]],
    written,
    isRead: name => variables.asked.has(name) || WITHOUT_KEY.test(name),
    title: "Bitnami's image",
  }
}

/**
 * The settings that protect access. They are system properties, so that they also apply with a
 * mounted zoo.cfg.
 */
function accessProperties(
  variables: BitnamiVariables,
  findings: ConfigFindings,
): ReadonlyMap<string, string> {
  const properties = new Map<string, string>()
  const isFips = variables.flag('ZOO_FIPS_MODE')
  if (isFips !== undefined) properties.set('zookeeper.fips-mode', String(isFips))
  if (isFips && hasSasl(variables)) {
    findings.problem('ZOO_FIPS_MODE=yes refuses the passwords of SASL: expected ZOO_FIPS_MODE=no')
  }
  if (variables.flag('ZOO_ENABLE_AUTH')) {
    properties.set('zookeeper.authProvider.sasl', SASL_PROVIDER)
    properties.set('zookeeper.sasl.rootUsers', variables.list('ZOO_SERVER_USERS').join(','))
  } else if (!variables.flag('ALLOW_ANONYMOUS_LOGIN') && !variables.flag('ALLOW_EMPTY_PASSWORD')) {
    // Warn instead of refusing to start. Some of Bitnami's images start even if none of these three
    // variables is set, and zkcluster must be able to replace those images.
    findings.warn(
      'Clients can connect without authentication. Set ZOO_ENABLE_AUTH=yes to enable it, or ' +
        'ALLOW_ANONYMOUS_LOGIN=yes to silence this warning.',
    )
  }
  return properties
}
