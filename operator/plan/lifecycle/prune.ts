/**
 * Removes ConfigMaps that hold an old zoo.cfg, if no pod mounts them. ConfigMaps that a pod would
 * mount after `kubectl rollout undo` are kept. The operator reverts such a rollback, but a voter
 * may start from the rolled-back template before that happens.
 */
import type { PlanRule } from '../context.ts'

export const pruneConfigMaps: PlanRule = ({ observed, desired }) => {
  const used = new Set<string>([desired.configName, ...observed.keptConfigMaps])
  for (const pod of observed.pods) for (const name of pod.configMaps) used.add(name)
  for (const set of observed.sets.values()) for (const name of set.configMaps) used.add(name)
  const prefix = `${observed.cluster.meta.name}-config-`
  for (const object of observed.objects.values()) {
    if (object.kind !== 'ConfigMap' || !object.name.startsWith(prefix)) continue
    if (used.has(object.name) || object.controllerUid !== observed.cluster.meta.uid) continue
    return { step: 'remove', object, message: `ConfigMap ${object.name} is not used any more` }
  }
  return undefined
}
