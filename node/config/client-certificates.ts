import type { Config } from './config.ts'

/** Whether the client ports serve nobody who lacks a trusted certificate. */
export function clientsNeedCertificate({ client, tls }: Config): boolean {
  const hasTls = client.secure !== undefined || client.portUnification
  const hasPlaintext = client.plain !== undefined && !client.tlsRequired
  return hasTls && !hasPlaintext && tls.client.clientAuth === 'need'
}
