import { type Field, integer, type ObjectSchema } from './schema.ts'

const IP_FAMILIES: Readonly<Record<string, Field>> = {
  ipFamilyPolicy: {
    kind: 'string',
    enum: ['SingleStack', 'PreferDualStack', 'RequireDualStack'],
    description:
      'Whether the Service has addresses of both IP families. By default, it uses one family.',
  },
  ipFamilies: {
    kind: 'list',
    listType: 'atomic',
    maxItems: 2,
    items: { kind: 'string', enum: ['IPv4', 'IPv6'], description: 'A family.' },
    description: 'Its families. To change the first one, also delete the Service.',
  },
}

export const HEADLESS_SERVICE: ObjectSchema = {
  kind: 'object',
  name: 'HeadlessService',
  description: 'The Service that gives the pods their DNS names.',
  fields: IP_FAMILIES,
}

export const SERVICE: ObjectSchema = {
  kind: 'object',
  name: 'ClientService',
  description: 'The Service that clients connect to.',
  default: {},
  fields: {
    type: {
      kind: 'string',
      enum: ['ClusterIP', 'NodePort', 'LoadBalancer'],
      default: 'ClusterIP',
      description:
        'Type of the Service. Clients outside Kubernetes must not follow ' +
        '/zookeeper/config, because its names resolve only inside.',
    },
    annotations: {
      kind: 'map',
      maxProperties: 64,
      maxLength: 4096,
      description: 'Annotations, for external-dns or a cloud.',
    },
    nodePort: {
      ...integer(1, 65535),
      description: 'Port on the nodes. By default, Kubernetes chooses one.',
    },
    loadBalancerSourceRanges: {
      kind: 'list',
      items: { kind: 'string', maxLength: 64, description: 'A range such as 10.0.0.0/8.' },
      maxItems: 64,
      listType: 'set',
      description: 'Address ranges that may use the load balancer.',
    },
    externalTrafficPolicy: {
      kind: 'string',
      enum: ['Cluster', 'Local'],
      description: 'Whether nodes forward outside traffic to other nodes.',
    },
    ...IP_FAMILIES,
  },
  rules: [
    {
      rule: "!has(self.nodePort) || self.type != 'ClusterIP'",
      message: 'nodePort: only with type NodePort or LoadBalancer',
    },
    {
      rule: "!has(self.loadBalancerSourceRanges) || self.type == 'LoadBalancer'",
      message: 'loadBalancerSourceRanges: only with type LoadBalancer',
    },
    {
      rule: "!has(self.externalTrafficPolicy) || self.type != 'ClusterIP'",
      message: 'externalTrafficPolicy: only with type NodePort or LoadBalancer',
    },
  ],
}

export const MEMBER_SERVICES: ObjectSchema = {
  kind: 'object',
  name: 'MemberServices',
  description:
    'A Service for each member, for clients outside Kubernetes that choose a member ' +
    'themselves. `status` has the addresses. These clients must not follow ' +
    '/zookeeper/config, because its names resolve only inside.',
  fields: {
    type: {
      kind: 'string',
      enum: ['LoadBalancer', 'NodePort'],
      default: 'LoadBalancer',
      description: 'Type of the Services.',
    },
    host: {
      kind: 'string',
      maxLength: 253,
      pattern: '^[-a-z0-9.$()A-Z]+$',
      description:
        'Host name of a member for clients, such as `$(POD).zk.example.com`. $(POD) is ' +
        'the name of the pod, $(ID) the id. `status` shows it instead of an address.',
    },
    annotations: {
      kind: 'map',
      maxProperties: 64,
      maxLength: 4096,
      description: 'Annotations, for external-dns or a cloud, with $(POD) and $(ID) as in `host`.',
    },
    firstNodePort: {
      ...integer(1, 65_535),
      description:
        'Port on the nodes for the first member. The next members have the next ports. By ' +
        'default, Kubernetes chooses them.',
    },
    loadBalancerClass: {
      kind: 'string',
      maxLength: 253,
      description:
        'Class of the load balancers. If unset, the default class is used. Cannot be changed.',
    },
    loadBalancerSourceRanges: {
      kind: 'list',
      items: { kind: 'string', maxLength: 64, description: 'A range such as 10.0.0.0/8.' },
      maxItems: 64,
      listType: 'set',
      description: 'Address ranges that may use the load balancers.',
    },
    externalTrafficPolicy: {
      kind: 'string',
      enum: ['Cluster', 'Local'],
      default: 'Cluster',
      description:
        "`Local`: only the member's own node accepts connections, and the member sees " +
        "the clients' addresses.",
    },
    ...IP_FAMILIES,
  },
  rules: [
    {
      rule: "!has(self.loadBalancerSourceRanges) || self.type == 'LoadBalancer'",
      message: 'loadBalancerSourceRanges: only with type LoadBalancer',
    },
    {
      rule: "!has(self.loadBalancerClass) || self.type == 'LoadBalancer'",
      message: 'loadBalancerClass: only with type LoadBalancer',
    },
    {
      // Kubernetes does not allow this change while the type is LoadBalancer.
      rule:
        "self.type != 'LoadBalancer' || oldSelf.type != 'LoadBalancer' || " +
        '(has(self.loadBalancerClass) == has(oldSelf.loadBalancerClass) && ' +
        '(!has(self.loadBalancerClass) || self.loadBalancerClass == oldSelf.loadBalancerClass))',
      message:
        'loadBalancerClass: cannot be changed; remove memberServices first, and add it ' +
        'again when the Services are deleted',
    },
  ],
}

export const EXTRA_SERVICES: Field = {
  kind: 'list',
  listType: 'map',
  keys: ['name'],
  maxItems: 16,
  description:
    'Further Services for clients, such as those of a former ensemble. An existing one is taken ' +
    'over with its addresses, once it has the label `zkcluster.dev/cluster` and no controller. ' +
    'Each is deleted with its entry, and with the ZkCluster.',
  items: {
    kind: 'object',
    name: 'ExtraService',
    description: 'A Service in this namespace that leads to the members.',
    fields: {
      name: {
        kind: 'string',
        required: true,
        maxLength: 63,
        pattern: '^[a-z]([-a-z0-9]*[a-z0-9])?$',
        description: 'Its name.',
        rules: [
          {
            rule: "!self.matches('-(headless|dashboard|observers|[0-9]+-external)$')",
            message: 'the endings -headless, -dashboard, -observers and -N-external are reserved',
          },
        ],
      },
      type: {
        kind: 'string',
        enum: ['ClusterIP', 'NodePort', 'LoadBalancer'],
        description:
          'Type of the Service. If unset, an existing Service keeps its type, and a new one is ' +
          '`ClusterIP`.',
      },
      port: { ...integer(1, 65_535), description: 'Its port without TLS. Defaults to 2181.' },
      securePort: { ...integer(1, 65_535), description: 'Its port for TLS. Defaults to 2281.' },
      annotations: SERVICE.fields['annotations']!,
      ...IP_FAMILIES,
    },
  },
}
