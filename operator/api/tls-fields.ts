/** The TLS part of the ZkCluster spec. */
import { type Field, integer, OBJECT_NAME } from './schema.ts'

/** Whether clients must present a certificate. */
export const CLIENT_AUTHS = ['need', 'want', 'none'] as const

/** The default lifetime of the certificates that the operator issues. */
export const CERTIFICATE_SECONDS: number = 365 * 86_400

export const TLS: Field = {
  kind: 'object',
  name: 'Tls',
  description:
    'Your own keys and certificates come from Secrets in the same namespace, in the format ' +
    'of cert-manager: `tls.key`, `tls.crt`, `ca.crt`. Members load renewed ones without a restart.',
  rules: [
    {
      rule:
        '!has(self.clients) || !has(self.members) || self.clients.clientAuth == "none" || ' +
        '!has(self.members.secretName) || self.clients.secretName != self.members.secretName',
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
        secretName: {
          ...OBJECT_NAME,
          required: true,
          description:
            "Secret with the members' certificate, and the CA that signs the clients' certificates.",
        },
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
        'TLS between members. With `{}`, the operator creates a CA for this ensemble, and issues ' +
        'and renews the certificates. In a running ensemble, TLS is enabled and disabled in ' +
        'three rounds of restarts, so members can always communicate.',
      rules: [
        {
          rule: '!has(self.secretName) || (!has(self.rotatedAt) && !has(self.lifetimeSeconds))',
          message:
            'rotatedAt and lifetimeSeconds apply only to certificates that the operator ' +
            'issues. Remove them, or remove secretName',
        },
        {
          // Naming the operator's own Secret prepares a rollback to a version before 0.4.0.
          rule:
            'has(self.secretName) == has(oldSelf.secretName) || ' +
            "(has(self.secretName) && self.secretName.endsWith('-managed-tls')) || " +
            "(has(oldSelf.secretName) && oldSelf.secretName.endsWith('-managed-tls'))",
          message:
            'secretName: cannot be added or removed, because members with the old and the new ' +
            'certificates would not trust each other; remove tls.members first',
        },
      ],
      fields: {
        secretName: {
          ...OBJECT_NAME,
          description:
            'Secret with your own certificate for connections between members. Every program ' +
            'with a certificate from `ca.crt` can join, so use a separate CA. Cannot ' +
            'be changed.',
          rules: [
            {
              rule: 'self == oldSelf',
              message:
                'secretName: cannot be changed, because members with the old and the new one ' +
                'might not trust each other; renew the content of the Secret, or remove ' +
                'tls.members first',
            },
          ],
        },
        rotatedAt: {
          kind: 'string',
          format: 'date-time',
          description:
            'A time such as `2026-11-25T14:05:59Z`. Whenever you set a new value, the operator ' +
            'replaces its CA and the certificates.',
        },
        lifetimeSeconds: {
          ...integer(120, 2 * CERTIFICATE_SECONDS),
          description:
            "How long the operator's certificates are valid. The default is one year. They are " +
            'renewed after a third of this time, so the operator must never be down or paused ' +
            'for the other two thirds. The CA lasts ten times as long.',
        },
      },
    },
  },
}
