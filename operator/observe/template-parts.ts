/**
 * Splits pod templates into the parts that users think in. Comparing two revisions then shows what
 * a restart would change, and so whether it can cure a fault.
 */
import type { Json } from '../api/crd.ts'
import { MEMBER_CONTAINER_NAME } from '../api/limits.ts'
import { canonicalJson, type JsonObject } from '../api/manifest.ts'
import { listAt, objectAt, textAt } from '../api/read.ts'
import { LOGINS_VOLUME } from '../desired/auth.ts'
import { settingsIn } from '../desired/config-keys.ts'
import { KEYTAB_VOLUME } from '../desired/kerberos.ts'
import { Annotation } from '../desired/labels.ts'
import { TlsVolume } from '../desired/tls.ts'
import type { LiveObject } from '../ports/kube-api.ts'
import type { ObservedPod, ObservedStatefulSet, TemplatePart } from '../ports/observed.ts'

type Heading = Omit<TemplatePart, 'content'>
type Entry = readonly [Heading, unknown]

const RESTART: Heading = { name: 'the time of the requested restart', topic: 'restart' }
const MEMBER_TLS: Heading = { name: 'TLS between members', topic: 'memberSecurity' }
const CLIENT_TLS: Heading = { name: 'TLS for clients', topic: 'clientSecurity' }
const KERBEROS: Heading = { name: 'Kerberos', topic: 'memberSecurity' }
const AUTH: Heading = { name: 'spec.auth', topic: 'memberSecurity' }
const PLACEMENT: Heading = { name: 'the placement', topic: 'network' }
const VOLUMES: Heading = { name: 'the volumes', topic: 'other' }
const OTHER: Heading = { name: 'other settings of the pod', topic: 'other' }

const BY_ANNOTATION: ReadonlyMap<string, Heading> = new Map([
  [Annotation.restartAsked, RESTART],
  [Annotation.restartedAt, RESTART],
  [Annotation.credentials, { name: "the operator's password", topic: 'other' }],
  [Annotation.memberTls, MEMBER_TLS],
  [Annotation.adminTls, MEMBER_TLS],
  [Annotation.clientTls, CLIENT_TLS],
  [Annotation.plaintext, CLIENT_TLS],
  [Annotation.krb5Conf, KERBEROS],
  [Annotation.jaas, KERBEROS],
  [Annotation.memberKerberos, KERBEROS],
  [Annotation.auth, AUTH],
])

const BY_VOLUME: ReadonlyMap<unknown, Heading> = new Map([
  [TlsVolume.members, MEMBER_TLS],
  [TlsVolume.clients, CLIENT_TLS],
  [KEYTAB_VOLUME, KERBEROS],
  [LOGINS_VOLUME, AUTH],
])

const BY_POD_FIELD: ReadonlyMap<string, Heading> = new Map([
  ['nodeSelector', PLACEMENT],
  ['tolerations', PLACEMENT],
  ['affinity', PLACEMENT],
  ['topologySpreadConstraints', PLACEMENT],
  ['priorityClassName', { name: 'the priority', topic: 'other' }],
  // The policies of service meshes select pods by their account.
  ['serviceAccountName', { name: 'the ServiceAccount', topic: 'network' }],
  ['serviceAccount', { name: 'the ServiceAccount', topic: 'network' }],
])

/** The domains of the annotations with which service meshes and network plugins are configured. */
const NETWORK_DOMAINS: readonly string[] = [
  'istio.io',
  'linkerd.io',
  'kuma.io',
  'consul.hashicorp.com',
  'cilium.io',
  'projectcalico.org',
  'cni.cncf.io',
  'ovn.org',
]

/** These match keys of zoo.cfg, and also system properties within a variable. */
const TOPICS_OF_SETTINGS: readonly (readonly [RegExp, TemplatePart['topic']])[] = [
  [
    /ssl\.quorum\.|sslQuorum|(?<!\.)portUnification|quorum\.auth\.|kerberos\.|krb5|login\.config/i,
    'memberSecurity',
  ],
  [/\bssl\.|secureClientPort|client\.(portUnification|tlsRequired)/, 'clientSecurity'],
  [/ZK_POD_DOMAIN|RES_OPTIONS|multiAddress\.|cnxTimeout|quorumCnxnTimeoutMs/, 'network'],
]

/** Returns `ObservedState.templateParts`. */
export function observeTemplateParts(
  revisions: readonly LiveObject[],
  objects: readonly LiveObject[],
  sets: ReadonlyMap<string, ObservedStatefulSet>,
  pods: readonly ObservedPod[],
): ReadonlyMap<string, readonly TemplatePart[]> {
  const compared = pods.flatMap(({ set, revision }) => {
    const next = sets.get(set)?.revision
    return next === revision ? [] : [revision, next]
  })
  return new Map(
    revisions
      .filter(({ metadata }) => compared.includes(metadata.name))
      .map(revision => {
        const template = objectAt(revision, 'data', 'spec', 'template')
        return [revision.metadata.name, templateParts(template, objects)]
      }),
  )
}

function templateParts(template: JsonObject, objects: readonly LiveObject[]): TemplatePart[] {
  const {
    containers: _all,
    initContainers: _init,
    volumes: _volumes,
    ...pod
  } = objectAt(template, 'spec')
  const entries: readonly Entry[] = [
    ...containerEntries(template),
    ...listAt(template, 'spec', 'volumes').flatMap(volume => volumeEntries(volume, objects)),
    [{ name: 'the labels', topic: 'network' }, objectAt(template, 'metadata', 'labels')],
    ...Object.entries(objectAt(template, 'metadata', 'annotations')).map(
      (entry): Entry => [headingOfAnnotation(entry[0]), entry],
    ),
    ...Object.entries(pod).map((entry): Entry => [BY_POD_FIELD.get(entry[0]) ?? OTHER, entry]),
  ]
  const groups = Map.groupBy(entries, ([{ name, topic }]) => `${topic} ${name}`)
  return [...groups.values()].map(group => {
    const contents = group.map(([, value]) => canonicalJson([value]))
    return { ...group[0]![0], content: contents.sort().join() }
  })
}

function headingOfAnnotation(key: string): Heading {
  const topic = NETWORK_DOMAINS.some(domain => key.includes(`${domain}/`)) ? 'network' : 'other'
  return BY_ANNOTATION.get(key) ?? { name: 'the annotations', topic }
}

function topicOfSetting(text: string): TemplatePart['topic'] {
  return TOPICS_OF_SETTINGS.find(([pattern]) => pattern.test(text))?.[1] ?? 'other'
}

function containerEntries(template: JsonObject): readonly Entry[] {
  const all = ['containers', 'initContainers'].flatMap(key => listAt(template, 'spec', key))
  return all.flatMap((container): Entry[] => {
    const { image, ...rest } = objectAt(container)
    if (rest['name'] !== MEMBER_CONTAINER_NAME) {
      return [
        [{ name: 'the image of a sidecar', topic: 'image' }, [rest['name'], image]],
        [{ name: 'the sidecars', topic: 'other' }, rest],
      ]
    }
    const { resources, env: _env, volumeMounts: _mounts, ports, ...others } = rest
    return [
      [{ name: 'the image', topic: 'image' }, image],
      [{ name: 'the resources', topic: 'other' }, resources],
      [{ name: 'the ports', topic: 'other' }, ports],
      ...listAt(container, 'env').flatMap(variableEntries),
      ...listAt(container, 'volumeMounts').map(
        (mount): Entry => [BY_VOLUME.get(textAt(mount, 'name')) ?? VOLUMES, mount],
      ),
      [OTHER, others],
    ]
  })
}

/** One variable may hold many flags, of which only some concern the connections. */
function variableEntries(variable: Json): readonly Entry[] {
  const [key = '', value] = [textAt(variable, 'name'), textAt(variable, 'value')]
  const name = 'the environment variables'
  const flags = (value?.split(/\s+/) ?? []).map(flag => `${key} ${flag}`)
  return [
    [{ name, topic: 'other' }, variable],
    ...flags.map((flag): Entry => [{ name, topic: topicOfSetting(flag) }, flag]),
  ]
}

function volumeEntries(volume: Json, objects: readonly LiveObject[]): readonly Entry[] {
  const name = textAt(volume, 'name')
  if (name !== 'config') return [[BY_VOLUME.get(name) ?? VOLUMES, volume]]
  const mapName = textAt(volume, 'configMap', 'name')
  const map = objects.find(each => each.kind === 'ConfigMap' && each.metadata.name === mapName)
  const text = textAt(map, 'data', 'zoo.cfg')
  if (text === undefined) return [[{ name: 'zoo.cfg', topic: 'unread' }, mapName]]
  return [...settingsIn(text)].map(([key, value]): Entry => {
    const topic = topicOfSetting(key)
    return [{ name: key, topic, isSetting: true }, value]
  })
}
