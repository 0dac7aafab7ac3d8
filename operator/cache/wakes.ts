/** Decides which clusters need a pass after a change. */
import { API_VERSION } from '../../lib/kubernetes/zk-cluster.ts'
import { canonicalJson } from '../api/manifest.ts'
import type { LiveObject } from '../ports/kube-api.ts'
import type { Loop, Source } from './sources.ts'
import type { Change } from './watched-objects.ts'

export interface Wake {
  readonly loop: Loop
  /** `namespace/name` */
  readonly cluster: string
  /** True if a user has edited or deleted one of our resources, and is probably waiting. */
  readonly isEdit: boolean
}

export function wakesOf(source: Source, { before, after }: Change): readonly Wake[] {
  const isEdit = source.apiVersion === API_VERSION && before !== undefined
  // Otherwise each of the operator's own status updates would trigger another pass.
  if (isEdit && after !== undefined && editable(before) === editable(after)) return []
  // A deleted cluster needs a pass too. One that is in progress may have missed the deletion.
  const clusters = new Set([before, after].flatMap(each => (each && source.clusterOf(each)) ?? []))
  return [...clusters].flatMap(cluster => source.wakes.map(loop => ({ loop, cluster, isEdit })))
}

function editable({ metadata }: LiveObject): string {
  const { uid, generation, deletionTimestamp, labels, annotations } = metadata
  return canonicalJson({ uid, generation, deletionTimestamp, labels, annotations })
}
