/**
 * The stages that members go through when they switch to Kerberos for their connections to each
 * other (docs/servers/sasl.md). Two members can connect only if their stages are equal or adjacent.
 */
export const KERBEROS_STAGES = ['accepted', 'spoken', 'required'] as const

/** How a pod uses Kerberos. */
export interface KerberosSetup {
  readonly secretName: string
  readonly krb5Conf: string
  /** The settings for Kerberos between members, or undefined if only clients use Kerberos. */
  readonly members:
    | { readonly stage: (typeof KERBEROS_STAGES)[number]; readonly principal: string }
    | undefined
}
