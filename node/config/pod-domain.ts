/**
 * The host names of members in pods: `zk-0.zk-headless.apps.svc.cluster.local`. A backup tool
 * copies disks, ConfigMaps and even pods into another namespace unchanged. The host names in those
 * copies still point to the members of the original.
 */

/**
 * Returns the real domain of this pod. `given` comes from the pod's template, which may have been
 * copied from another namespace. So the namespace is taken from `hosts`, the content of /etc/hosts,
 * where the kubelet writes the pod's full name.
 */
export function ownDomain(given: string, podName: string, hosts: string): string {
  const [service, , ...rest] = given.split('.')
  const own = hosts.split(/\s+/).find(name => name.startsWith(`${podName}.${service}.`))
  const [, , namespace, kind] = own?.split('.') ?? []
  return kind === 'svc' && rest[0] === 'svc' ? [service, namespace, ...rest].join('.') : given
}

/**
 * Checks whether these `server.N` lines name pods behind a Service of the same name as in `domain`,
 * but none in `domain` itself. If so, returns their domain.
 */
export function otherDomain(lines: string, domain: string): string | undefined {
  const [service] = domain.split('.')
  const found = [...lines.matchAll(/^server\.\d+=[^.:\s]+\.([^:\\\s]+)/gm)]
    .map(([, each = '']) => each)
    .filter(each => each.startsWith(`${service}.`))
  return found.includes(domain) ? undefined : found[0]
}

/**
 * Like `otherDomain`, but compares only the namespace, because a Kubernetes cluster may have
 * several DNS domains.
 */
export function otherNamespace(lines: string, domain: string): string | undefined {
  const other = otherDomain(lines, domain)?.split('.')[1]
  return other === domain.split('.')[1] ? undefined : other
}
