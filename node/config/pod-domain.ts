/**
 * The host names of members in pods: `zk-0.zk-headless.apps.svc.cluster.local`. A backup tool copies
 * disks, ConfigMaps and even pods into another namespace unchanged. Their names then lead to the
 * members of the original.
 */

/**
 * The domain of this pod. `given` comes from its template, which may be a copy. The kubelet writes
 * the pod's full name into /etc/hosts (`hosts`), with the namespace in which it runs.
 */
export function ownDomain(given: string, podName: string, hosts: string): string {
  const [service, , ...rest] = given.split('.')
  const own = hosts.split(/\s+/).find(name => name.startsWith(`${podName}.${service}.`))
  const [, , namespace, kind] = own?.split('.') ?? []
  return kind === 'svc' && rest[0] === 'svc' ? [service, namespace, ...rest].join('.') : given
}

/**
 * Returns the domain of the pods in these server lines if they use the same Service as `domain`,
 * but none of them is in `domain`.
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
