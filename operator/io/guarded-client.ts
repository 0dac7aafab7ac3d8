/**
 * A Kubernetes client that enforces `guardPods`. It rejects a forbidden pod with the same error as
 * an admission webhook would, so that the operator can handle both cases alike.
 */

import { KubeError } from '../../lib/kubernetes/errors.ts'
import { missingGuardLabels } from '../api/guard-labels.ts'
import { KINDS } from '../api/kinds.ts'
import type { JsonObject, Manifest } from '../api/manifest.ts'
import { textAt } from '../api/read.ts'
import { Label } from '../desired/labels.ts'
import { podViolation, secretsUsedByPod, withoutClaims } from '../desired/pod-guard.ts'
import { KubeClient } from './kube-client.ts'

const WITH_PODS: readonly string[] = ['StatefulSet', 'Deployment', 'Job']

export class GuardedClient extends KubeClient {
  readonly guardsPods = true

  override async apply(manifest: Manifest): Promise<void> {
    if (WITH_PODS.includes(manifest.kind)) await this.#admit(manifest)
    await super.apply(manifest)
  }

  override async replaceTemplate(set: Manifest, resourceVersion: string): Promise<void> {
    await this.#admit(set)
    await super.replaceTemplate(set, resourceVersion)
  }

  async #admit({ kind, metadata, spec }: Manifest): Promise<void> {
    const { template } = spec as { readonly template: { readonly spec: JsonObject } }
    // Only the archiver's pods and the restore Job's pods may refer to PVCs by name. Members get
    // their PVCs from the StatefulSet's claim templates.
    const [pod, claims] =
      kind === 'StatefulSet' ? [template.spec, []] : withoutClaims(template.spec)
    const message = podViolation(pod) ?? (await this.#ownershipViolation(metadata, pod, claims))
    if (message === undefined) return
    throw new KubeError('Forbidden', `this operator guards pods (guardPods): ${message}`)
  }

  async #ownershipViolation(
    { namespace, labels }: Manifest['metadata'],
    pod: JsonObject,
    claims: readonly string[],
  ): Promise<string | undefined> {
    const cluster = { namespace, name: labels?.[Label.cluster] ?? '' }
    const account = textAt(pod, 'serviceAccountName')
    const used = [
      ...(account === undefined ? [] : [{ ...KINDS.account, namespace, name: account }]),
      ...[...secretsUsedByPod(pod)].map(name => ({ ...KINDS.secret, namespace, name })),
      ...claims.map(name => ({ ...KINDS.claim, namespace, name })),
    ]
    for (const key of used) {
      const found = (await this.get(key))?.metadata
      const missing = missingGuardLabels({ namespace, ...found }, cluster)
      if (missing === undefined) continue
      // The archive's PVC names its cluster in a special label, instead of the usual cluster label.
      // Users delete the members' PVCs by the usual label, and would otherwise delete the archive
      // too.
      const isArchive = key.kind === KINDS.claim.kind
      if (isArchive && found?.labels?.[Label.backupOf] === cluster.name) continue
      const expected = isArchive ? `the label ${Label.backupOf}: ${cluster.name}` : missing
      return `${key.kind} ${key.name} does not say that it is for this cluster; expected ${expected}`
    }
    return undefined
  }
}
