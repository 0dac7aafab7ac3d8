/**
 * The stages from plaintext to TLS between members (docs/servers/tls.md). Members of adjacent
 * stages understand each other, others do not.
 */
export const MEMBER_TLS_STAGES = ['accepted', 'spoken', 'required'] as const

export interface MemberTls {
  readonly stage: (typeof MEMBER_TLS_STAGES)[number]
  /** Secret with the certificate that members present to each other. */
  readonly secretName: string
}
