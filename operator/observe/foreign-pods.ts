/** Reads the pods and templates of other ZooKeeper installations. */
import { sourceOfSetting } from '../../client/migration/settings.ts'
import { ignoreKubeError } from '../../lib/kubernetes/errors.ts'
import type { Json } from '../api/crd.ts'
import { KINDS } from '../api/kinds.ts'
import type { OldServerSettings } from '../api/old-server-settings.ts'
import { listAt, objectAt, textAt } from '../api/read.ts'
import { JVM_FLAG_VARIABLES, jvmFlagsIn, readOldSettings } from '../desired/old-settings.ts'
import { type KubeApi, secretText } from '../ports/kube-api.ts'

export function serverContainer(pod: unknown): Json | undefined {
  const containers = listAt(pod, 'spec', 'containers')
  return containers.find(each => textAt(each, 'name') === 'zookeeper') ?? containers[0]
}

/**
 * Reads the server container's variables. A value that comes from a reference is returned as empty.
 */
export function serverVariables(pod: unknown): ReadonlyMap<string, string> {
  const variables = listAt(serverContainer(pod), 'env')
  return new Map(variables.map(each => [textAt(each, 'name') ?? '', textAt(each, 'value') ?? '']))
}

type Entries = readonly (readonly [name: string, value: string | undefined])[]
type Reader = (kind: 'configMap' | 'secret', name: string | undefined) => Promise<Entries>

/** The files that zkServer.sh runs before it starts the server. */
const SCRIPTS: readonly string[] = ['java.env', 'zookeeper-env.sh']

/** Reads the servers' settings from their variables, their command and the files that they mount. */
export async function observeOldSettings(
  kube: KubeApi,
  namespace: string,
  pod: unknown,
): Promise<OldServerSettings> {
  const read: Reader = async (kind, name) => {
    if (name === undefined) return []
    const found = await ignoreKubeError('Forbidden', kube.get({ ...KINDS[kind], namespace, name }))
    return Object.keys(objectAt(found, 'data')).map(key => [
      key,
      kind === 'secret' ? harmlessFlags(secretText(found, key)) : textAt(found, 'data', key),
    ])
  }
  const container = serverContainer(pod)
  const files = new Map(await mountedFiles(read, pod))
  const command = [...listAt(container, 'command'), ...listAt(container, 'args')]
  return readOldSettings({
    variables: new Map(await allVariables(read, container)),
    zooCfg: files.get('zoo.cfg'),
    scripts: [...SCRIPTS.map(name => files.get(name)), ...command].filter(
      each => typeof each === 'string',
    ),
  })
}

/**
 * Reduces a Secret's value to the flags that matter to applications, or to undefined. The settings
 * end up in a status, which more people can read than the Secret.
 */
function harmlessFlags(text: string): string | undefined {
  const flags = jvmFlagsIn(text).filter(([name]) =>
    sourceOfSetting(name.replace(/^zookeeper\./, '')),
  )
  return flags.map(([name, value]) => `-D${name}=${value}`).join(' ') || undefined
}

/** The container's variables. As in Kubernetes, those of `env` come last, and so override the others. */
async function allVariables(read: Reader, container: unknown): Promise<Entries> {
  const found: Entries[number][] = []
  for (const source of listAt(container, 'envFrom')) {
    for (const kind of ['configMap', 'secret'] as const) {
      const entries = await read(kind, textAt(source, `${kind}Ref`, 'name'))
      for (const [key, value] of entries)
        found.push([(textAt(source, 'prefix') ?? '') + key, value])
    }
  }
  for (const variable of listAt(container, 'env')) {
    const name = textAt(variable, 'name') ?? ''
    const kind = 'secretKeyRef' in objectAt(variable, 'valueFrom') ? 'secret' : 'configMap'
    const reference = objectAt(variable, 'valueFrom', `${kind}KeyRef`)
    // Don't fetch the Secrets with the servers' passwords.
    const isWanted = kind === 'configMap' || JVM_FLAG_VARIABLES.includes(name)
    const entries = new Map(isWanted ? await read(kind, textAt(reference, 'name')) : [])
    found.push([name, textAt(variable, 'value') ?? entries.get(textAt(reference, 'key') ?? '')])
  }
  return found
}

/** The files of the ConfigMaps that the server's container mounts, by their names in the pod. */
async function mountedFiles(read: Reader, pod: unknown): Promise<Entries> {
  const volumes = listAt(pod, 'spec', 'volumes')
  const nameOf = (path: string = ''): string => path.slice(path.lastIndexOf('/') + 1)
  const found = listAt(serverContainer(pod), 'volumeMounts').map(
    async (mount): Promise<Entries> => {
      const volume = volumes.find(each => textAt(each, 'name') === textAt(mount, 'name'))
      const data = new Map(await read('configMap', textAt(volume, 'configMap', 'name')))
      const items = listAt(volume, 'configMap', 'items').map(
        item => [textAt(item, 'path') ?? '', data.get(textAt(item, 'key') ?? '')] as const,
      )
      const files = items.length > 0 ? items : [...data]
      const only = textAt(mount, 'subPath')
      return files
        .filter(([path]) => only === undefined || path === only)
        .map(([path, text]) => [
          nameOf(only === undefined ? path : textAt(mount, 'mountPath')),
          text,
        ])
    },
  )
  return (await Promise.all(found)).flat()
}
