/** Reads fields of Kubernetes objects whose type is not guaranteed. */
import type { Json, JsonObject } from './crd.ts'
import { isObject } from './defaults.ts'
import type { Manifest } from './manifest.ts'

const NOTHING: JsonObject = {}

/** The object at a path, or an empty object. */
export function objectAt(from: unknown, ...path: readonly string[]): JsonObject {
  const found = valueAt(from, path)
  return isObject(found) ? found : NOTHING
}

export function listAt(from: unknown, ...path: readonly string[]): readonly Json[] {
  const found = valueAt(from, path)
  return Array.isArray(found) ? (found as readonly Json[]) : []
}

export function textAt(from: unknown, ...path: readonly string[]): string | undefined {
  const found = valueAt(from, path)
  return typeof found === 'string' ? found : undefined
}

export function numberAt(from: unknown, ...path: readonly string[]): number | undefined {
  const found = valueAt(from, path)
  return typeof found === 'number' ? found : undefined
}

export function booleanAt(from: unknown, ...path: readonly string[]): boolean {
  return valueAt(from, path) === true
}

function valueAt(from: unknown, path: readonly string[]): Json | undefined {
  let value = from as Json | undefined
  for (const key of path) {
    if (!isObject(value)) return undefined
    value = value[key]
  }
  return value
}

export function annotationOf(object: Manifest, key: string): string | undefined {
  return object.metadata.annotations?.[key]
}

/** The condition of this type in `status.conditions`. */
export function conditionOf(object: unknown, type: string): JsonObject | undefined {
  for (const condition of listAt(object, 'status', 'conditions')) {
    if (isObject(condition) && condition['type'] === type) return condition
  }
  return undefined
}

export function controllerUid(object: Manifest): string | undefined {
  return object.metadata.ownerReferences?.find(owner => owner.controller)?.uid
}

/** Returns the name of the Secret behind a volume of a pod or of a pod template. */
export function secretOf(pod: unknown, volume: string): string | undefined {
  const found = listAt(pod, 'spec', 'volumes').find(each => textAt(each, 'name') === volume)
  return textAt(found, 'secret', 'secretName')
}
