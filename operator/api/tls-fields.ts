/** The TLS part of the ZkCluster spec. */
import { type Field, integerSchema, OBJECT_NAME_SCHEMA } from './schema.ts'

/** Whether clients must present a certificate. */
export const CLIENT_AUTH_MODES = ['need', 'want', 'none'] as const

/** The default lifetime of the certificates that the operator issues. */
export const CERTIFICATE_LIFETIME_SECONDS: number = 365 * 86_400

const LIFETIME = integerSchema(120, 2 * CERTIFICATE_LIFETIME_SECONDS)

export const TLS_SCHEMA: Field = {
  kind: 'object',
  name: 'Tls',
  description:
    'Enables TLS for clients, between members, or both. If you provide your own certificates, ' +
    'put them in Secrets in the same namespace, with the keys `tls.key`, `tls.crt` and ' +
    '`ca.crt` that cert-manager uses. Members load renewed certificates without a restart.',
  rules: [
    {
      rule:
        '!has(self.clients) || !has(self.members) || self.clients.clientAuth == "none" || ' +
        '!has(self.clients.secretName) || ' +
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
      description:
        'Enables TLS for clients on port 2281. If you set it to `{}`, the operator creates a CA ' +
        "for clients, and issues and renews the members' certificate. ZkUsers can then ask for " +
        'certificates of their own.',
      rules: [
        {
          rule: '!has(self.secretName) || (!has(self.dnsNames) && !has(self.lifetimeSeconds))',
          message:
            'dnsNames and lifetimeSeconds apply only to certificates that the operator issues. ' +
            'Remove them, or remove secretName',
        },
      ],
      fields: {
        secretName: {
          ...OBJECT_NAME_SCHEMA,
          description:
            'Name of a Secret with your own server certificate, its key, and the CA that signs ' +
            'client certificates.',
        },
        dnsNames: {
          kind: 'list',
          listType: 'set',
          maxItems: 64,
          description:
            'Further host names for the certificate that the operator issues, such as that of a ' +
            'load balancer. It always has `localhost`, and the names of the Services and pods.',
          items: {
            kind: 'string',
            maxLength: 253,
            pattern: '^([*][.])?[a-z0-9]([-a-z0-9.]*[a-z0-9])?$',
            description: 'A host name, which may begin with `*.`.',
          },
        },
        lifetimeSeconds: {
          ...LIFETIME,
          description:
            'How long the certificates that the operator issues for the members and for ZkUsers ' +
            'are valid. The default is one year. They are renewed after a third of that time.',
        },
        clientAuth: {
          kind: 'string',
          enum: [...CLIENT_AUTH_MODES, 'auto'],
          default: 'need',
          description:
            'Whether a client certificate is required (`need`), optional (`want`) or not ' +
            "requested (`none`). `auto` is the Helm chart's default. It means `need`, except in " +
            'an ensemble that was adopted, migrated or created before 0.9.0, where it means `none`.',
        },
        plaintext: {
          kind: 'boolean',
          default: true,
          description:
            'Whether clients may also connect without TLS, on port 2181. If it is false, only ' +
            "the operator's super user can use that port.",
        },
      },
    },
    members: {
      kind: 'object',
      name: 'MemberTls',
      description:
        'TLS between members. Without `secretName`, the operator creates a CA for this ' +
        'ensemble, and issues and renews the certificates. A new ensemble gets that even ' +
        'without this field, unless it is adopted or migrated. For other ensembles, set the ' +
        'field to `{}`. Enabling or disabling TLS in a running ensemble takes three rolling ' +
        'restarts, so that the members can communicate throughout.',
      rules: [
        {
          rule: '!has(self.secretName) || (!has(self.rotatedAt) && !has(self.lifetimeSeconds))',
          message:
            'rotatedAt and lifetimeSeconds apply only to certificates that the operator ' +
            'issues. Remove them, or remove secretName',
        },
        {
          // A stored spec may name the Secret that the operator manages, to prepare a rollback to
          // 0.3.0. Its certificate is only renewed again once that name is removed.
          rule:
            'has(self.secretName) == has(oldSelf.secretName) || ' +
            '(has(self.enabled) && !self.enabled) || (has(oldSelf.enabled) && !oldSelf.enabled) || ' +
            "(has(oldSelf.secretName) && oldSelf.secretName.endsWith('-managed-tls'))",
          message:
            'secretName: cannot be added or removed, because members with the old and the new ' +
            'certificates would not trust each other; first set enabled: false',
        },
      ],
      fields: {
        enabled: {
          kind: 'boolean',
          description:
            'Set this to false to turn TLS between members off. Any pod that can reach the ' +
            'quorum ports can then join the ensemble.',
        },
        secretName: {
          ...OBJECT_NAME_SCHEMA,
          description:
            'Name of a Secret with your own certificate for connections between members. Any ' +
            'program with a certificate from the CA in `ca.crt` can join the ensemble. Use a ' +
            "dedicated CA, and don't reuse the Secret for clients. To add, change or remove " +
            'this field, you first have to turn off TLS between members.',
          rules: [
            {
              rule: 'self == oldSelf',
              message:
                'secretName: cannot be changed, because members with the old and the new one ' +
                'might not trust each other; renew the content of the Secret, or first ' +
                'remove it and set enabled: false',
            },
          ],
        },
        rotatedAt: {
          kind: 'string',
          format: 'date-time',
          description:
            'To rotate the CA and the certificates that the operator has issued, set this ' +
            'field to a new timestamp, such as `2026-11-25T14:05:59Z`.',
        },
        lifetimeSeconds: {
          ...LIFETIME,
          description:
            'How long the certificates that the operator issues are valid. The default is one ' +
            'year. The operator renews them after a third of their lifetime. They can therefore ' +
            'only expire if the operator is down or paused for all of the remaining time. The ' +
            'CA is valid ten times as long as the certificates.',
        },
      },
    },
  },
}
