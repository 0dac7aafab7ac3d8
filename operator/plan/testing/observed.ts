import type { JsonObject } from '../../api/manifest.ts'
import { settled } from '../../controller/testing/story.ts'
import { observe } from '../../observe/observe.ts'
import type { Observed } from '../../ports/observed.ts'

/** What the operator sees of a healthy cluster. Tests of a single rule change one detail of it. */
export async function observedWhenSettled(spec: JsonObject = {}): Promise<Observed> {
  const { kube, ensemble, old, pki } = await settled(spec)
  const clock = { wallMs: () => kube.nowMs, monotonicMs: () => kube.nowMs }
  const observed = await observe({ kube, ensemble, old, pki, clock }, 'apps', 'zk')
  if (observed === undefined) throw new Error('the cluster does not exist')
  return observed
}
