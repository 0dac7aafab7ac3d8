/** The dashboard part of the ZkCluster spec. */

import { type Field, OBJECT_NAME_SCHEMA } from './schema.ts'
import { SERVICE_SCHEMA } from './service-fields.ts'

export const DASHBOARD_SCHEMA: Field = {
  kind: 'object',
  name: 'Dashboard',
  description:
    'Enables the web dashboard, which shows the ensemble and its znodes. It is protected by a ' +
    'password, and available through the Service `<name>-dashboard`. The dashboard is off by ' +
    'default.',
  fields: {
    secretName: {
      ...OBJECT_NAME_SCHEMA,
      required: true,

      description:
        'Name of a Secret of type `kubernetes.io/basic-auth`, with the `username` and ' +
        '`password` for the dashboard. You can change the credentials without a restart.',
    },
    writable: {
      kind: 'boolean',
      default: false,
      description: 'Lets dashboard users create, edit and delete znodes. ACLs still apply.',
    },
    service: {
      ...SERVICE_SCHEMA,
      description: "Settings for the dashboard's Service, which listens on port 80.",
    },
  },
}
