/**
 * The Kerberos part of the pods and their configuration. krb5.conf and the JAAS file are stored in
 * the pod's annotations. This keeps both files in the pod template after the user has removed
 * Kerberos from the spec. They are still needed then, because turning Kerberos off takes several
 * rolling restarts.
 */
import type { KerberosSetup } from '../api/kerberos-setup.ts'
import type { Labels, ManifestPart } from '../api/manifest.ts'
import { Annotation } from './labels.ts'

/** The name of the volume that mounts the Secret with the keytab. */
export const KEYTAB_VOLUME = 'kerberos'
export const KEYTAB_KEY = 'keytab'
const KEYTAB_MOUNT = '/etc/zkcluster/kerberos'
const FILES_VOLUME = 'kerberos-files'
const FILES_MOUNT = '/etc/zkcluster/kerberos-files'

export const JAAS_PATH: string = `${FILES_MOUNT}/jaas.conf`

export function jaasText({ members }: KerberosSetup): string {
  const section = (name: string, principal: string): string =>
    `${name} {\n  com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true\n` +
    `  keyTab="${KEYTAB_MOUNT}/${KEYTAB_KEY}" principal="${principal}";\n};\n`
  const forMembers = members === undefined ? [] : ['QuorumServer', 'QuorumLearner']
  return (
    section('Server', '*') +
    forMembers.map(name => section(name, members?.principal ?? '')).join('')
  )
}

/** The zoo.cfg keys for Kerberos. */
export function kerberosConfig(setup: KerberosSetup | undefined): Readonly<Record<string, string>> {
  if (setup === undefined) return {}
  const { members } = setup
  return {
    'authProvider.sasl': 'org.apache.zookeeper.server.auth.SASLAuthenticationProvider',
    ...(members && {
      'quorum.auth.enableSasl': 'true',
      'quorum.auth.learnerRequireSasl': String(members.stage !== 'accepted'),
      'quorum.auth.serverRequireSasl': String(members.stage === 'required'),
      'quorum.auth.kerberos.servicePrincipal': members.principal,
    }),
  }
}

/**
 * Returns the `-D` flags for system properties that can't be set in zoo.cfg. Each flag is preceded
 * by a space.
 */
export function kerberosFlags(setup: KerberosSetup | undefined): string {
  return setup === undefined ? '' : ` -Djava.security.auth.login.config=${JAAS_PATH}`
}

/**
 * Points to krb5.conf with a variable rather than a property, so that `zk` in the pod finds it too.
 */
export function kerberosVariables(setup: KerberosSetup | undefined): readonly ManifestPart[] {
  return setup === undefined ? [] : [{ name: 'KRB5_CONFIG', value: `${FILES_MOUNT}/krb5.conf` }]
}

export function kerberosAnnotations(setup: KerberosSetup | undefined): Labels {
  if (setup === undefined) return {}
  const { members } = setup
  return {
    [Annotation.krb5Conf]: setup.krb5Conf,
    [Annotation.jaas]: jaasText(setup),
    ...(members && { [Annotation.memberKerberos]: `${members.stage} ${members.principal}` }),
  }
}

export function kerberosVolumes(setup: KerberosSetup | undefined): readonly ManifestPart[] {
  if (setup === undefined) return []
  const items = Object.entries({ 'krb5.conf': Annotation.krb5Conf, 'jaas.conf': Annotation.jaas })
  return [
    { name: KEYTAB_VOLUME, secret: { secretName: setup.secretName } },
    {
      name: FILES_VOLUME,
      downwardAPI: {
        items: items.map(([path, annotation]) => ({
          path,
          fieldRef: { apiVersion: 'v1', fieldPath: `metadata.annotations['${annotation}']` },
        })),
      },
    },
  ]
}

export function kerberosMounts(setup: KerberosSetup | undefined): readonly ManifestPart[] {
  if (setup === undefined) return []
  return [
    { name: KEYTAB_VOLUME, mountPath: KEYTAB_MOUNT, readOnly: true },
    { name: FILES_VOLUME, mountPath: FILES_MOUNT, readOnly: true },
  ]
}
