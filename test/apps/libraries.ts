/** The applications' own jars from Maven Central, unmodified. */
import { join } from 'node:path'
import { installOnce } from '../interop/peers/cache.ts'
import { needJavaCompiler } from '../interop/peers/curator.ts'
import { copyLibraries } from '../interop/peers/maven.ts'

export const VERSIONS = {
  solr: '9.10.1',
  hbase: '2.6.4',
  hadoop: '3.4.2',
  helix: '1.4.3',
  spark: '4.0.1',
} as const

export type ApplicationName = keyof typeof VERSIONS

const WANTED: Readonly<Record<ApplicationName, readonly string[]>> = {
  solr: ['solr-core', 'solr-test-framework'].map(jar => `org.apache.solr:${jar}:${VERSIONS.solr}`),
  hbase: [
    `org.apache.hbase:hbase-server:${VERSIONS.hbase}-hadoop3`,
    'org.slf4j:slf4j-reload4j:1.7.36',
  ],
  hadoop: [
    'common',
    'hdfs',
    'hdfs-client',
    'yarn-client',
    'yarn-server-resourcemanager',
    // A ResourceManager loads classes of the timeline service even when that is switched off.
    'yarn-server-timelineservice',
  ].map(jar => `org.apache.hadoop:hadoop-${jar}:${VERSIONS.hadoop}`),
  helix: [`org.apache.helix:helix-core:${VERSIONS.helix}`],
  spark: [`org.apache.spark:spark-core_2.13:${VERSIONS.spark}`],
}

/** The class path of an application. Installs it on first use. */
export async function librariesOf(name: ApplicationName): Promise<string> {
  await needJavaCompiler()
  const folder = await installOnce(`${name}-${VERSIONS[name]}`, staging =>
    copyLibraries(staging, { wanted: WANTED[name] }),
  )
  return join(folder, 'lib', '*')
}
