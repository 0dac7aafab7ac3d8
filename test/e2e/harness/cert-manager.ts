/** The test cluster has no cert-manager, so this writes the Secrets in its place. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { parseAllDocuments } from 'yaml'
import { Authority } from '../../../tools/test-helpers/certificates.ts'
import { apply } from './kube.ts'

interface Resource {
  readonly kind: string
  readonly metadata: { readonly name: string }
}

interface Certificate extends Resource {
  readonly spec: {
    readonly secretName: string
    readonly commonName: string
    readonly dnsNames?: readonly string[]
    readonly issuerRef: { readonly name: string }
    readonly additionalOutputFormats?: readonly { readonly type: string }[]
  }
}

/** Writes a Secret for each Certificate in `file`, and returns the Secrets' names. */
export async function issueCertificates(file: string): Promise<readonly string[]> {
  const all = parseAllDocuments(readFileSync(file, 'utf8')).map(each => each.toJSON() as Resource)
  const issuers = all.filter(({ kind }) => kind === 'Issuer').map(({ metadata }) => metadata.name)
  const authorities = new Map(issuers.map(name => [name, new Authority(name)]))
  const certificates = all.filter((each): each is Certificate => each.kind === 'Certificate')
  for (const { spec } of certificates) {
    const authority = authorities.get(spec.issuerRef.name)
    assert.ok(authority !== undefined, `${file} has the Issuer ${spec.issuerRef.name}`)
    const { key, certificate } = authority.issue({
      name: spec.commonName,
      hosts: spec.dnsNames ?? [],
    })
    const isCombined = spec.additionalOutputFormats?.some(({ type }) => type === 'CombinedPEM')
    await apply({
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name: spec.secretName, namespace: 'default' },
      stringData: {
        'tls.key': key,
        'tls.crt': certificate,
        'ca.crt': authority.certificate,
        ...(isCombined === true && { 'tls-combined.pem': `${key}\n${certificate}` }),
      },
    })
  }
  return certificates.map(({ spec }) => spec.secretName)
}
