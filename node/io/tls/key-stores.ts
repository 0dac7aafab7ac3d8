/**
 * Reads key and trust stores as PEM. We detect the format from the first bytes, not from the file
 * name. Since Java 9, keytool writes PKCS12 whatever the file is called, and Java reads such a file
 * even if its type is configured as JKS.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto'
import { readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import type { pkcs12 } from 'node-forge'
import { errorMessageOf } from '../../../lib/base/error-message.ts'
import { fileErrorKind } from '../../../lib/base/file-errors.ts'
import { nameSystemError } from '../../../lib/base/io/system-errors.ts'
import { explainTlsError } from '../../../lib/base/tls-failure.ts'
import type { KeyStoreConfig } from '../../config/config.ts'
import { encodingProblem } from '../../config/encoding.ts'
import { quotableValue } from '../../config/secret-typos.ts'
import { readText } from '../disk/text-file.ts'
import { isIssuedBy, isSameCertificate, isWithinValidity } from './certificate-path.ts'

/**
 * A member's private key and its certificate chain. The chain starts with the member's own
 * certificate, followed by the CA certificates.
 */
export interface TlsIdentity {
  readonly key: string
  readonly certificates: readonly string[]
}

/** Thrown for a store that cannot be used. The message names the file and the problem. */
export class KeyStoreError extends Error {
  override readonly name = 'KeyStoreError'

  /**
   * Whether the file couldn't be read at all. Such a failure may go away without any change to the
   * file.
   */
  get isUnread(): boolean {
    return this.cause instanceof Error && 'syscall' in this.cause
  }
}

type KeyStoreKind = 'keyStore' | 'trustStore'

/** Files in a mounted Kubernetes Secret, as cert-manager creates it. */
const SECRET_FILES: Readonly<Record<KeyStoreKind, readonly string[]>> = {
  keyStore: ['tls.key', 'tls.crt'],
  trustStore: ['ca.crt'],
}

/** The files of a store: the file itself, or those of a mounted Secret. */
export function storeFiles({ path }: KeyStoreConfig, kind: KeyStoreKind): readonly string[] {
  const isFolder = statSync(path, { throwIfNoEntry: false })?.isDirectory() === true
  return isFolder ? SECRET_FILES[kind].map(name => join(path, name)) : [path]
}

interface Contents {
  readonly keys: readonly string[]
  readonly certificates: readonly string[]
  /** The certificates that are trusted, without those that belong to a key. */
  readonly trusted: readonly string[]
}

/**
 * Reads every certificate in the store that has a private key, together with that key. A store may
 * hold several keys. A key may have several certificates, if an old one was kept next to the
 * renewed one. Rejects with KeyStoreError if no certificate has a key.
 */
export async function readKeyStore(store: KeyStoreConfig): Promise<readonly TlsIdentity[]> {
  const { keys, certificates } = await readStore(store, 'keyStore')
  const identities = [...new Set(keys)].flatMap(key => identitiesOf(key, certificates))
  if (identities.length > 0) return identities
  const what = keys.length === 0 ? 'private key' : 'certificate of its private key'
  throw new KeyStoreError(`${store.path}: no ${what}; expected a file with both`)
}

/**
 * Reads the trusted certificates. In a PEM file, all certificates are trusted. In other formats,
 * the trusted ones are the entries that keytool calls trustedCertEntry. A certificate that was
 * signed by a trusted one is trusted too. Rejects with KeyStoreError.
 */
export async function readTrustStore(store: KeyStoreConfig): Promise<readonly string[]> {
  const { trusted } = await readStore(store, 'trustStore')
  if (trusted.length > 0) return trusted
  throw new KeyStoreError(
    `${store.path}: no certificate of an authority; expected PEM, or what keytool -importcert makes`,
  )
}

const JKS_MAGIC = 0xfeedfeed
/** The first byte of a PKCS12 file, which is a DER sequence. */
const DER_SEQUENCE = 0x30

async function readStore(store: KeyStoreConfig, kind: KeyStoreKind): Promise<Contents> {
  const { keys = kind, path } = store
  const secret = passwordOf(store, keys)
  let bytes: Buffer | undefined
  try {
    bytes = Buffer.concat(storeFiles(store, kind).map(file => readFileSync(file)))
    const contents = await readBytes(bytes, secret, kind)
    for (const [at, pem] of contents.certificates.entries()) checkCertificate(pem, at + 1)
    return contents
  } catch (error) {
    // A value that names no file may be a password in the wrong line.
    const isQuotable = bytes !== undefined || quotableValue(`${keys}.location`, path) === path
    if (!isQuotable) throw unreadable(`${keys}.location`, error)
    const failure = explainTlsError(error)
    const text = failure
      ? `${failure.text} (${failure.raw})`
      : errorMessageOf(nameSystemError(error))
    throw new KeyStoreError(`${path}: ${text}`, { cause: error })
  }
}

function passwordOf({ password, passwordPath }: KeyStoreConfig, keys: string): string {
  if (passwordPath === undefined) return password?.reveal() ?? ''
  let text: string
  try {
    text = readText(passwordPath)
  } catch (error) {
    const advice = `. It must be the path of a file. The password itself belongs in ${keys}.password`
    throw unreadable(`${keys}.passwordPath`, error, advice)
  }
  const problem = encodingProblem(text)
  if (problem !== undefined) throw new KeyStoreError(`${keys}.passwordPath: ${problem}`)
  return text.replace(/\r?\n$/, '')
}

/** Leaves out the system's message, because that quotes the path. */
function unreadable(key: string, cause: unknown, advice: string = ''): KeyStoreError {
  const { code = 'invalid name' } = nameSystemError(cause as NodeJS.ErrnoException)
  const isMissing = fileErrorKind(cause) === 'missing'
  const text = isMissing ? `does not exist (${code})${advice}` : `cannot be read (${code})`
  return new KeyStoreError(`the file named by ${key} ${text}`, { cause })
}

async function readBytes(bytes: Buffer, secret: string, kind: KeyStoreKind): Promise<Contents> {
  if (bytes.length > 4 && bytes.readUInt32BE() === JKS_MAGIC) return readJks(bytes, secret)
  if (bytes[0] === DER_SEQUENCE) return readPkcs12(bytes, secret)
  return readPem(bytes.toString('latin1'), kind === 'keyStore' ? secret : undefined)
}

function checkCertificate(pem: string, number: number): void {
  try {
    void new X509Certificate(pem)
  } catch (error) {
    const raw = explainTlsError(error)?.raw ?? errorMessageOf(error)
    throw new Error(`certificate ${number} is damaged or incomplete (${raw})`, { cause: error })
  }
}

const PEM_BLOCK = /-----BEGIN ([A-Z0-9 ]+)-----[\s\S]+?-----END \1-----/g

/** Parses a PEM file. Without `password`, keys are left out. */
function readPem(text: string, password: string | undefined): Contents {
  const blocks = [...text.matchAll(PEM_BLOCK)]
  const endingIn = (ending: string): string[] =>
    blocks.filter(([, kind = '']) => kind.endsWith(ending)).map(([block]) => block)
  const [locked, certificates] = [endingIn('PRIVATE KEY'), endingIn('CERTIFICATE')]
  if (locked.length + certificates.length === 0) {
    throw new Error('neither PEM, PKCS12 nor JKS (BCFKS is not read here)')
  }
  const keys = password === undefined ? [] : locked.map(key => openKey(key, password))
  return { keys, certificates, trusted: certificates }
}

function openKey(pem: string, passphrase: string): string {
  return createPrivateKey({ key: pem, passphrase }).export({ type: 'pkcs8', format: 'pem' })
}

async function readJks(bytes: Buffer, password: string): Promise<Contents> {
  const { default: jks } = await import('jks-js')
  const keys: string[] = []
  const certificates: string[] = []
  const trusted: string[] = []
  for (const { key, cert = '', ca = '' } of Object.values(jks.toPem(bytes, password))) {
    const own = readPem(cert + ca, '').certificates
    certificates.push(...own)
    if (key === undefined) trusted.push(...own)
    else keys.push(key)
  }
  return { keys, certificates, trusted }
}

type Bag = pkcs12.Bag
/** The attribute with which Java marks a trusted certificate. */
const TRUSTED_KEY_USAGE = '2.16.840.1.113894.746875.1.1'

async function readPkcs12(bytes: Buffer, password: string): Promise<Contents> {
  const { default: forge } = await import('node-forge')
  const { asn1, pki, pkcs12, util } = forge
  // Register a name for this attribute, because the library drops attributes that have no name.
  pki.oids[TRUSTED_KEY_USAGE] = TRUSTED_KEY_USAGE
  const store = pkcs12.pkcs12FromAsn1(
    asn1.fromDer(util.createBuffer(bytes.toString('latin1'))),
    password,
  )
  const keys: string[] = []
  const certificates: string[] = []
  const marked: string[] = []
  // node-forge parses only RSA keys and certificates. For other key types, use the raw bytes.
  const raw = (bag: Bag): Buffer => Buffer.from(asn1.toDer(bag.asn1).getBytes(), 'latin1')
  for (const bag of store.safeContents.flatMap(({ safeBags }) => safeBags)) {
    const { type, key, cert, attributes } = bag
    if (type === pki.oids['certBag']) {
      const pem = cert ? pki.certificateToPem(cert) : new X509Certificate(raw(bag)).toString()
      certificates.push(pem)
      if (TRUSTED_KEY_USAGE in attributes) marked.push(pem)
    } else if (type === pki.oids['keyBag'] || type === pki.oids['pkcs8ShroudedKeyBag']) {
      keys.push(key ? pki.privateKeyToPem(key) : pkcs8Pem(raw(bag)))
    }
  }
  // PKCS12 files from OpenSSL don't mark trusted certificates. So trust all certificates in a file
  // that has no marks and no keys.
  const isUnmarked = marked.length === 0 && keys.length === 0
  return { keys, certificates, trusted: isUnmarked ? certificates : marked }
}

function pkcs8Pem(der: Buffer): string {
  return createPrivateKey({ key: der, format: 'der', type: 'pkcs8' }).export({
    type: 'pkcs8',
    format: 'pem',
  })
}

/**
 * Returns an `TlsIdentity` for each certificate that matches the private key. Each includes the
 * certificate's chain of issuers.
 */
function identitiesOf(key: string, pems: readonly string[]): readonly TlsIdentity[] {
  const privateKey = createPrivateKey(key)
  const known = [...new Set(pems)].map(pem => new X509Certificate(pem))
  return known
    .filter(each => each.checkPrivateKey(privateKey))
    .map(own => ({ key, certificates: chainOf(own, known).map(String) }))
}

function chainOf(own: X509Certificate, known: readonly X509Certificate[]): X509Certificate[] {
  const chain: X509Certificate[] = []
  let next: X509Certificate | undefined = own
  while (next !== undefined) {
    const last: X509Certificate = next
    chain.push(last)
    const issuers = known.filter(
      each => !chain.some(one => isSameCertificate(one, each)) && isIssuedBy(last, each),
    )
    // Several certificates may match as the issuer, because a renewed CA may have the same key as
    // the old one. Prefer one that is valid now.
    next = issuers.find(isWithinValidity) ?? issuers[0]
  }
  return chain
}
