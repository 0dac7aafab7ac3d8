/**
 * The stages from plaintext to TLS between members (docs/servers/tls.md). Two members can connect
 * only if their stages are equal or adjacent.
 */
export const MEMBER_TLS_STAGES = ['accepted', 'spoken', 'required'] as const

export interface MemberTls {
  readonly stage: (typeof MEMBER_TLS_STAGES)[number]
  /** Secret with the certificate that members present to each other. */
  readonly secretName: string
}
