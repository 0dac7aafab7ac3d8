import { type Field, integerSchema, type ObjectSchema } from './schema.ts'

const IP_FAMILIES: Readonly<Record<string, Field>> = {
  ipFamilyPolicy: {
    kind: 'string',
    enum: ['SingleStack', 'PreferDualStack', 'RequireDualStack'],
    description:
      'Whether the Service is single-stack or dual-stack (IPv4 and IPv6). It is single-stack ' +
      'by default.',
  },
  ipFamilies: {
    kind: 'list',
    listType: 'atomic',
    maxItems: 2,
    items: { kind: 'string', enum: ['IPv4', 'IPv6'], description: 'An IP family.' },
    description:
      'The IP families of the Service. If you change the first entry, also delete the ' +
      'Service, so that the operator recreates it.',
  },
}

export const HEADLESS_SERVICE_SCHEMA: ObjectSchema = {
  kind: 'object',
  name: 'HeadlessService',
  description: 'Settings for the headless Service, which gives the pods their DNS names.',
  fields: IP_FAMILIES,
}

export const SERVICE_SCHEMA: ObjectSchema = {
  kind: 'object',
  name: 'ClientService',
  description: 'Settings for the Service that clients connect to.',
  default: {},
  fields: {
    type: {
      kind: 'string',
      enum: ['ClusterIP', 'NodePort', 'LoadBalancer'],
      default: 'ClusterIP',
      description:
        'Type of the Service. Clients outside Kubernetes must not read their server list from ' +
        '/zookeeper/config, because the host names in that znode only resolve inside ' +
        'Kubernetes.',
    },
    annotations: {
      kind: 'map',
      maxProperties: 64,
      maxLength: 4096,
      description:
        'Annotations for the Service, for example for external-dns or a cloud load balancer.',
    },
    nodePort: {
      ...integerSchema(1, 65535),
      description: 'The node port of the Service. By default, Kubernetes chooses one.',
    },
    loadBalancerSourceRanges: {
      kind: 'list',
      items: { kind: 'string', maxLength: 64, description: 'A CIDR range, such as 10.0.0.0/8.' },
      maxItems: 64,
      listType: 'set',
      description: 'The client IP ranges that may connect to the load balancer.',
    },
    externalTrafficPolicy: {
      kind: 'string',
      enum: ['Cluster', 'Local'],
      description:
        'Whether a node forwards external traffic to pods on other nodes (`Cluster`), or only ' +
        'to its own pods (`Local`).',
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

export const MEMBER_SERVICES_SCHEMA: ObjectSchema = {
  kind: 'object',
  name: 'MemberServices',
  description:
    'Creates a separate Service for each member, so that clients outside Kubernetes can ' +
    'connect to individual members. The addresses appear in `status.externalEndpoint`. These ' +
    'clients must not read their server list from /zookeeper/config, because the host names ' +
    'in that znode only resolve inside Kubernetes.',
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
        'The host name that external clients use for each member, such as ' +
        "`$(POD).zk.example.com`. $(POD) is replaced by the pod's name, and $(ID) by the " +
        "member's server ID. The status then shows these names instead of IP addresses.",
    },
    annotations: {
      kind: 'map',
      maxProperties: 64,
      maxLength: 4096,
      description:
        'Annotations for each Service, for example for external-dns or a cloud load balancer. ' +
        "You can use $(POD) for the pod's name, and $(ID) for the member's server ID.",
    },
    firstNodePort: {
      ...integerSchema(1, 65_535),
      description:
        'The node port of the first member. The other members get consecutive ports. By ' +
        'default, Kubernetes chooses the ports.',
    },
    loadBalancerClass: {
      kind: 'string',
      maxLength: 253,
      description:
        'The load balancer class of the Services. If it is unset, Kubernetes uses its ' +
        "default. You can't change this field later.",
    },
    loadBalancerSourceRanges: {
      kind: 'list',
      items: { kind: 'string', maxLength: 64, description: 'A CIDR range, such as 10.0.0.0/8.' },
      maxItems: 64,
      listType: 'set',
      description: 'The client IP ranges that may connect to the load balancers.',
    },
    externalTrafficPolicy: {
      kind: 'string',
      enum: ['Cluster', 'Local'],
      default: 'Cluster',
      description:
        'With `Local`, only the node that runs a member accepts its connections, and the ' +
        'member sees the real client addresses. With `Cluster`, every node accepts them.',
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
      // Kubernetes doesn't allow `loadBalancerClass` to change while the type is LoadBalancer.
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

export const EXTRA_SERVICES_SCHEMA: Field = {
  kind: 'list',
  listType: 'map',
  keys: ['name'],
  maxItems: 16,
  description:
    'Additional client Services, for example to keep the Service name of an ensemble ' +
    'that you have replaced. The operator takes over an existing Service if its label ' +
    '`zkcluster.dev/cluster` has the name of this ZkCluster, and no other controller ' +
    'owns it. Such a Service keeps its addresses. A Service is deleted ' +
    'when you remove its entry or delete the ZkCluster.',
  items: {
    kind: 'object',
    name: 'ExtraService',
    description: 'An additional Service in this namespace that routes clients to the members.',
    fields: {
      name: {
        kind: 'string',
        required: true,
        maxLength: 63,
        pattern: '^[a-z]([-a-z0-9]*[a-z0-9])?$',
        description: 'Name of the Service.',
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
      port: {
        ...integerSchema(1, 65_535),
        description: "The Service's port for plaintext connections. Defaults to 2181.",
      },
      securePort: {
        ...integerSchema(1, 65_535),
        description: "The Service's port for TLS connections. Defaults to 2281.",
      },
      annotations: SERVICE_SCHEMA.fields['annotations']!,
      ...IP_FAMILIES,
    },
  },
}
