/** The Kerberos part of the ZkCluster spec. */
import { type Field, OBJECT_NAME } from './schema.ts'

export const KERBEROS: Field = {
  kind: 'object',
  name: 'Kerberos',
  description:
    'Clients may log in with Kerberos, and ACLs may have the scheme `sasl`. Members need ' +
    "an image of the Dockerfile's target `kerberos`. Kerberos is off by default.",
  fields: {
    secretName: {
      ...OBJECT_NAME,
      required: true,
      description:
        'Secret with the key `keytab`. Clients may ask for every principal in it, usually ' +
        '`zookeeper/<name>.<namespace>.svc.cluster.local`. A renewed keytab needs no restart.',
    },
    krb5Conf: {
      kind: 'string',
      required: true,
      minLength: 1,
      maxLength: 32_768,
      description:
        'The text of krb5.conf, with the default realm and its KDCs. A change restarts members ' +
        'one by one.',
    },
    members: {
      kind: 'object',
      name: 'MemberKerberos',
      description:
        'Members authenticate each other with Kerberos. In a running ensemble it is enabled and ' +
        'disabled in three rounds of restarts, so members can always communicate.',
      fields: {
        principal: {
          kind: 'string',
          required: true,
          maxLength: 512,
          pattern: '^[-\\w.]+/[-a-z0-9.]+(@[-\\w.]+)?$',
          description:
            'The principal that all members share, such as `zkquorum/zk.apps`. Its keys must be ' +
            'in the keytab. Cannot be changed.',
          rules: [
            {
              rule: 'self == oldSelf',
              message:
                'principal: cannot be changed, because members with the old and the new one ' +
                'would refuse each other; remove kerberos.members first',
            },
          ],
        },
      },
    },
  },
}
