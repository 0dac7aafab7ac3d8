/** The dashboard part of the ZkCluster spec. */

import { type Field, OBJECT_NAME } from './schema.ts'
import { SERVICE } from './service-fields.ts'

export const DASHBOARD: Field = {
  kind: 'object',
  name: 'Dashboard',
  description:
    'A page with the live ensemble and its znodes, protected by a password, at the ' +
    'Service `<name>-dashboard`. The dashboard is off by default.',
  fields: {
    secretName: {
      ...OBJECT_NAME,
      required: true,

      description:
        'Secret of the type `kubernetes.io/basic-auth` with the `username` and ' +
        '`password` for the page. Changes need no restart.',
    },
    writable: {
      kind: 'boolean',
      default: false,
      description: 'Allow changes of znodes. ACLs still apply.',
    },
    service: {
      ...SERVICE,
      description: 'The Service of the page, on port 80.',
    },
  },
}
