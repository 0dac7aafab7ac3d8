/** The TLS part of the ZkCluster spec. */
import { type Field, OBJECT_NAME, type ValidationRule } from './schema.ts'

/** Whether clients must present a certificate. */
export const CLIENT_AUTHS = ['need', 'want', 'none'] as const

function secretName(description: string, rules: readonly ValidationRule[] = []): Field {
  return {
    ...OBJECT_NAME,
    required: true,

    description,
    rules,
  }
}

export const TLS: Field = {
  kind: 'object',
  name: 'Tls',
  description:
    'Keys and certificates come from Secrets in the same namespace, in the format ' +
    'of cert-manager: `tls.key`, `tls.crt`, `ca.crt`. Members load renewed ones without a restart.',
  rules: [
    {
      rule:
        '!has(self.clients) || !has(self.members) || self.clients.clientAuth == "none" || ' +
        'self.clients.secretName != self.members.secretName',
      message:
        'members: use a separate Secret, because every program with a certificate ' +
        'from its ca.crt can join the ensemble, and clients have such certificates',
    },
  ],
  fields: {
    clients: {
      kind: 'object',
      name: 'ClientTls',
      description: 'TLS for clients, on port 2281.',
      fields: {
        secretName: secretName(
          "Secret with the members' certificate, and the CA that signs the clients' certificates.",
        ),
        clientAuth: {
          kind: 'string',
          enum: CLIENT_AUTHS,
          default: 'need',
          description: 'Whether clients must present a certificate.',
        },
        plaintext: {
          kind: 'boolean',
          default: true,
          description: 'Whether clients may also use port 2181. `false`: only the super user may.',
        },
      },
    },
    members: {
      kind: 'object',
      name: 'MemberTls',
      description:
        'TLS between members. In a running ensemble it is enabled and disabled in three ' +
        'rounds of restarts, so members can always communicate.',
      fields: {
        secretName: secretName(
          'Secret with the certificate for connections between members. Every program ' +
            'with a certificate from `ca.crt` can join, so use a separate CA. Cannot ' +
            'be changed.',
          [
            {
              rule: 'self == oldSelf',
              message:
                'secretName: cannot be changed, because members with the old and the new one ' +
                'might not trust each other; renew the content of the Secret, or remove ' +
                'tls.members first',
            },
          ],
        ),
      },
    },
  },
}
