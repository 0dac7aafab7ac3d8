/** Provides passwords, either from users' Secrets or by generating them. */

import type { Random } from '../../lib/base/ports.ts'
import { encodeBase64 } from '../../lib/wire/base64.ts'
import { hasReplacementCharacter, plainUtf8Bytes } from '../../lib/wire/utf8.ts'
import { newPassword, reportNewPassword } from '../act/credentials.ts'
import { missingGuardLabels } from '../api/guard-labels.ts'
import { KINDS } from '../api/kinds.ts'
import type { Labels } from '../api/manifest.ts'
import type { ObjectMeta, ZkCluster } from '../api/objects.ts'
import { annotationOf } from '../api/read.ts'
import type { PasswordSource } from '../api/types.ts'
import { jaasSection } from '../desired/auth.ts'
import { Annotation } from '../desired/labels.ts'
import { secretText } from '../observe/stored-logins.ts'
import { conditionFalse } from '../plan/status/finding.ts'
import type { KubeApi } from '../ports/kube-api.ts'
import { NotReadyError } from './not-ready.ts'
import type { ZkUser } from './objects.ts'
import { applyIfChanged, getOwnedObject, ownedObjectMetadata } from './owned-objects.ts'
import type { UserCertificate, UserCertificates } from './user-certificates.ts'

export interface PasswordPorts {
  readonly kube: KubeApi
  readonly random: Random
}

const PASSWORD_BYTES_MAX = 128

/** Builds the data of a Secret from plain texts. */
export function secretData(texts: Labels): Labels {
  const entries = Object.entries(texts).map(([key, text]) => [
    key,
    encodeBase64(plainUtf8Bytes(text)),
  ])
  return Object.fromEntries(entries) as Labels
}

/**
 * Returns what is wrong with a password. All passwords share one JAAS file, so a single one that
 * members can't parse would keep every member from starting.
 */
function faultOf(password: string): string | undefined {
  if (password === '') return 'is empty'
  if (hasReplacementCharacter(password) || password.includes('\0')) return 'is not text in UTF-8'
  if (password.startsWith('\ufeff')) return 'begins with a byte order mark'
  if (/[\r\n]$/.test(password)) return 'ends with a line break, as echo and editors add one'
  if (/\p{Cc}/u.test(password)) return 'has a control character'
  if (password.includes('${')) return 'has ${, which JAAS files replace'
  const isLong = plainUtf8Bytes(password).length > PASSWORD_BYTES_MAX
  return isLong ? `has more than ${PASSWORD_BYTES_MAX} bytes` : undefined
}

function checked(password: string, where: string): string {
  const fault = faultOf(password)
  if (fault === undefined) return password
  throw new NotReadyError(conditionFalse('PasswordInvalid', `the password at ${where} ${fault}`))
}

/** Reads a password from the user's Secret. Throws NotReadyError or KubeError. */
export async function givenPassword(
  { kube }: PasswordPorts,
  namespace: string,
  cluster: ObjectMeta,
  { secretName: name, key, index }: PasswordSource,
): Promise<string> {
  const secret = await kube.get({ ...KINDS.secret, namespace, name })
  if (secret === undefined)
    throw new NotReadyError(conditionFalse('SecretMissing', `Secret ${name} does not exist`))
  const missing = kube.guardsPods === true && missingGuardLabels(secret.metadata, cluster)
  if (missing) {
    const expected = `expected ${missing} on Secret ${name}`
    throw new NotReadyError(
      conditionFalse('SecretNotAllowed', `this operator guards pods (guardPods): ${expected}`),
    )
  }
  const value = secretText(secret, key)
  const password = index === undefined ? value : value?.trim().split(/[,; ]+/)[index]
  const where = index === undefined ? `the key ${key}` : `position ${index} of the key ${key}`
  if (password !== undefined) return checked(password, `${where} of Secret ${name}`)
  throw new NotReadyError(conditionFalse('SecretMissing', `Secret ${name} has nothing at ${where}`))
}

/**
 * Returns the generated password and certificate, and maintains the Secret that is named after the
 * ZkUser. Throws NotReadyError or KubeError.
 */
export async function generatedCredentials(
  { kube, random }: PasswordPorts,
  cluster: ZkCluster,
  user: ZkUser,
  username: string,
  certificates: UserCertificates,
): Promise<UserCertificate & { readonly password: string }> {
  const found = await getOwnedObject(kube, KINDS.secret, user)
  const known = found && annotationOf(found, Annotation.rotatedAt)
  // Removing `spec.rotatedAt` doesn't rotate the password.
  const rotatedAt = user.spec.rotatedAt ?? known ?? ''
  const kept = rotatedAt === (known ?? '') ? secretText(found, 'password') : undefined
  const where = `the key password of Secret ${user.meta.name}`
  const password = kept === undefined ? newPassword(random) : checked(kept, where)
  const login = { username, password }
  const certificate = await certificates.of(user, kept === undefined ? undefined : found)
  const wanted = {
    ...KINDS.secret,
    metadata: {
      ...ownedObjectMetadata(user, found),
      annotations: { [Annotation.rotatedAt]: rotatedAt, ...certificate.annotations },
    },
    type: 'Opaque',
    data: secretData({
      ...login,
      'jaas.conf': jaasSection('Client', Object.entries(login)),
      ...certificate.files,
    }),
  }
  await applyIfChanged(kube, cluster, wanted, found)
  const { kind, meta, status } = user
  if (status.secretName === meta.name && secretText(found, 'password') === undefined) {
    await reportNewPassword(kube, kind, meta, meta.name, 'clients must read the Secret again')
  }
  return { ...certificate, password }
}
