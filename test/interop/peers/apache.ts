/** Apache ZooKeeper, its command line and its disk tools, from Maven. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { installOnce } from './cache.ts'
import { copyLibraries, logTo, maven } from './maven.ts'

export const APACHE_VERSION = '3.9.7'

/** The newest available Prometheus provider. It works with 3.9.7. */
const PROMETHEUS_VERSION = '3.9.4'
const SLF4J_VERSION = '2.0.13'
const LEFT_OUT = 'zookeeper,zookeeper-jute,logback-classic,logback-core'

const MANAGED = [
  'commons-cli:commons-cli',
  'io.dropwizard.metrics:metrics-core',
  'org.xerial.snappy:snappy-java',
  'org.eclipse.jetty:jetty-server',
  'org.eclipse.jetty:jetty-servlet',
  'com.fasterxml.jackson.core:jackson-databind',
]

/** The class path for `java -cp`. `log4j.properties` is in the folder itself. */
interface ApachePeer {
  readonly folder: string
  readonly classPath: string
}

/** Installs on first use. Throws when Maven cannot deliver. */
export async function apachePeer(): Promise<ApachePeer> {
  const folder = await installOnce(`apache-zookeeper-${APACHE_VERSION}`, build)
  // The folder comes last, because Java can't archive classes from jars that follow a folder.
  return { folder, classPath: `${join(folder, 'lib', '*')}:${folder}` }
}

async function build(folder: string): Promise<void> {
  await copyLibraries(folder, {
    wanted: [
      `org.apache.zookeeper:zookeeper:${APACHE_VERSION}`,
      `org.apache.zookeeper:zookeeper-prometheus-metrics:${PROMETHEUS_VERSION}`,
      `org.slf4j:slf4j-reload4j:${SLF4J_VERSION}`,
      ...MANAGED,
    ],
    versionsOf: `org.apache.zookeeper:parent:${APACHE_VERSION}`,
    options: [`-DexcludeArtifactIds=${LEFT_OUT}`],
  })
  await copyRelease(folder, APACHE_VERSION)
  await writeFile(join(folder, 'log4j.properties'), logTo('System.err'))
}

async function copyRelease(folder: string, version: string): Promise<void> {
  for (const artifact of ['zookeeper', 'zookeeper-jute']) {
    await maven(folder, [
      'dependency:copy',
      `-Dartifact=org.apache.zookeeper:${artifact}:${version}`,
      `-DoutputDirectory=${join(folder, 'lib')}`,
    ])
  }
}

/** Releases before 3.9 against which our client is tested. */
export const OLD_VERSIONS: readonly string[] = ['3.5.10', '3.6.4', '3.8.4']

/** An old release before the libraries of `apachePeer` in the class path. Installs on first use. */
export async function oldApachePeer(version: string): Promise<ApachePeer> {
  const { classPath } = await apachePeer()
  const folder = await installOnce(`apache-zookeeper-only-${version}`, staging => {
    return copyRelease(staging, version)
  })
  return { folder, classPath: `${join(folder, 'lib', '*')}:${classPath}` }
}
