/** The client libraries, and the command of the program that drives each. */
import { join } from 'node:path'
import { cClient } from '../peers/c-client.ts'
import { goProgram, javaProgram } from '../peers/compiled.ts'
import { curatorClassPath } from '../peers/curator.ts'
import { kazooPython } from '../peers/kazoo.ts'
import { nodeClientEntry } from '../peers/node-client.ts'

export const PROGRAMS: string = join(import.meta.dirname, 'programs')

/** `own` is our client with a plain ephemeral, and `hold` is our client with its Lock. */
export const LIBRARIES = ['curator', 'kazoo', 'go', 'c', 'node', 'own', 'hold'] as const
export type Library = (typeof LIBRARIES)[number]

/** Their programs contend with the library's lock recipe, report versions, and know all verbs. */
export const CONTENDERS: readonly Library[] = ['curator', 'kazoo', 'go']

/** Installs the library on first use. */
export async function commandOf(library: Library): Promise<readonly string[]> {
  switch (library) {
    case 'curator': {
      const source = join(PROGRAMS, 'CuratorClient.java')
      const classPath = await javaProgram(source, await curatorClassPath())
      const flags = ['-Xmx128m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1']
      // Otherwise the client looks up the name of each address, and the namespace has no DNS.
      return ['java', ...flags, '-Dzookeeper.sasl.client=false', '-cp', classPath, 'CuratorClient']
    }
    case 'kazoo':
      return [await kazooPython(), '-B', join(PROGRAMS, 'kazoo_client.py')]
    case 'go':
      return [await goProgram(PROGRAMS, 'go-client')]
    case 'c': {
      const shared = join((await cClient()).libraryPath, 'libzookeeper_mt.so.2')
      return [await kazooPython(), '-B', join(PROGRAMS, 'c_client.py'), shared]
    }
    case 'node':
      return [process.execPath, join(PROGRAMS, 'node-client.ts'), await nodeClientEntry()]
    case 'own':
    case 'hold':
      return [process.execPath, join(PROGRAMS, 'own-client.ts'), library]
  }
}
