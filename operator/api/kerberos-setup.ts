/**
 * The stages of switching to Kerberos between members (docs/servers/sasl.md). Two members can
 * connect only if their stages are equal or adjacent.
 */
export const KERBEROS_STAGES = ['accepted', 'spoken', 'required'] as const

/** How a pod uses Kerberos. */
export interface KerberosSetup {
  readonly secretName: string
  readonly krb5Conf: string
  /** Kerberos between members, or undefined if only clients use it. */
  readonly members:
    | { readonly stage: (typeof KERBEROS_STAGES)[number]; readonly principal: string }
    | undefined
}
