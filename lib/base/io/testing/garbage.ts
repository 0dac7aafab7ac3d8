import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

/**
 * Whether the target of `ref` can be garbage-collected. The caller must create the WeakRef in a
 * separate function that has already returned, so that no local variable still refers to the
 * target.
 */
export async function isCollected(ref: WeakRef<object>): Promise<boolean> {
  setFlagsFromString('--expose-gc')
  const collect = runInNewContext('gc') as () => void
  // A WeakRef keeps its target alive until the end of the event loop turn in which it was created.
  await new Promise(resolve => setImmediate(resolve))
  collect()
  return ref.deref() === undefined
}
