/** The Kerberos part of the ZkCluster spec. */
import { type Field, OBJECT_NAME_SCHEMA } from './schema.ts'

export const KERBEROS_SCHEMA: Field = {
  kind: 'object',
  name: 'Kerberos',
  description:
    'Lets clients log in with Kerberos, so that you can use their principals in `sasl` ACLs. ' +
    'The members need an image that was built from the `kerberos` target of the Dockerfile. ' +
    'Kerberos is off by default.',
  fields: {
    secretName: {
      ...OBJECT_NAME_SCHEMA,
      required: true,
      description:
        'Name of a Secret that holds the keytab in the key `keytab`. Clients can use any ' +
        'service principal in the keytab, usually ' +
        '`zookeeper/<name>.<namespace>.svc.cluster.local`. You can renew the keytab without a ' +
        'restart.',
    },
    krb5Conf: {
      kind: 'string',
      required: true,
      minLength: 1,
      maxLength: 32_768,
      description:
        'The contents of krb5.conf, including the default realm and its KDCs. Changing this ' +
        'field causes a rolling restart.',
    },
    members: {
      kind: 'object',
      name: 'MemberKerberos',
      description:
        'Makes the members authenticate each other with Kerberos. Enabling or disabling this ' +
        'in a running ensemble takes three rolling restarts, so that the members can ' +
        'communicate throughout.',
      fields: {
        principal: {
          kind: 'string',
          required: true,
          maxLength: 512,
          pattern: '^[-\\w.]+/[-a-z0-9.]+(@[-\\w.]+)?$',
          description:
            'The Kerberos principal that all members share, such as `zkquorum/zk.apps`. The ' +
            "keytab must contain its keys. You can't change this field later.",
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
