/**
 * Members in pods have host names such as `zk-0.zk-headless.apps.svc.cluster.local`. A backup tool
 * may copy disks, ConfigMaps and even pods unchanged into another namespace. The host names in
 * those copies still point to the members of the original cluster.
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
 * Checks whether the `server.N` lines were copied from a domain other than `domain`, and returns
 * that other domain. Only hosts of the same Service are considered, which means that their domain
 * starts with the same label as `domain`. Returns undefined if any of those hosts is in `domain`
 * itself.
 */
export function findForeignDomain(lines: string, domain: string): string | undefined {
  const [service] = domain.split('.')
  const found = [...lines.matchAll(/^server\.\d+=[^.:\s]+\.([^:\\\s]+)/gm)]
    .map(([, each = '']) => each)
    .filter(each => each.startsWith(`${service}.`))
  return found.includes(domain) ? undefined : found[0]
}

/**
 * Like `findForeignDomain`, but compares only the namespace, because a Kubernetes cluster may have
 * several DNS domains.
 */
export function findForeignNamespace(lines: string, domain: string): string | undefined {
  const other = findForeignDomain(lines, domain)?.split('.')[1]
  return other === domain.split('.')[1] ? undefined : other
}
