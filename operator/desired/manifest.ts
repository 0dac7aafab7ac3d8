/** Common metadata of all objects. */

import { API_VERSION } from '../../lib/kubernetes/zk-cluster.ts'
import type { Kind } from '../api/kinds.ts'
import {
  contentHash,
  type Labels,
  type Manifest,
  type ManifestPart,
  type OwnerReference,
} from '../api/manifest.ts'
import type { ObjectMeta } from '../api/objects.ts'
import { Annotation, commonLabels, givenLabels } from './labels.ts'
import type { DesiredInput } from './settings.ts'

export function ownerReferenceTo(
  kind: 'ZkCluster' | 'ZkObservers',
  meta: ObjectMeta,
): OwnerReference {
  return {
    apiVersion: API_VERSION,
    kind,
    name: meta.name,
    uid: meta.uid,
    controller: true,
    blockOwnerDeletion: true,
  }
}

export interface ExtraMetadata {
  readonly labels?: Labels
  readonly annotations?: Labels | undefined
  readonly owner?: OwnerReference | undefined
}

/**
 * Builds an object that the cluster owns. An annotation holds its hash, which shows whether it must
 * be applied again. Comparing specs would not work, since the API server fills in defaults.
 */
export function ownedManifest(
  input: DesiredInput,
  kind: Kind,
  name: string,
  body: ManifestPart,
  extra: ExtraMetadata = {},
): Manifest {
  const { meta, spec } = input.cluster
  const draft: Manifest = {
    ...kind,
    metadata: {
      name,
      namespace: meta.namespace,
      labels: { ...givenLabels(spec), ...commonLabels(meta.name), ...extra.labels },
      annotations: { ...extra.annotations },
      ownerReferences: [extra.owner ?? ownerReferenceTo('ZkCluster', meta)],
    },
    ...body,
  }
  return withContentHash(draft)
}

/** Returns a copy of the object with an annotation that holds the hash of its content. */
export function withContentHash(draft: Manifest): Manifest {
  const { [Annotation.applied]: _old, ...annotations } = draft.metadata.annotations ?? {}
  const plain = { ...draft, metadata: { ...draft.metadata, annotations } }
  return {
    ...plain,
    metadata: {
      ...plain.metadata,
      annotations: { ...annotations, [Annotation.applied]: contentHash(plain) },
    },
  }
}
