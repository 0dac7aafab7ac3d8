/** Kubernetes objects as plain data. */
import { textHash } from '../../lib/base/text-hash.ts'
import type { Json, JsonObject } from './crd.ts'

export interface OwnerReference {
  readonly apiVersion: string
  readonly kind: string
  readonly name: string
  readonly uid: string
  readonly controller: boolean
  readonly blockOwnerDeletion: boolean
}

interface Metadata {
  readonly name: string
  readonly namespace: string
  readonly labels?: Labels
  readonly annotations?: Labels
  readonly ownerReferences?: readonly OwnerReference[]
  /** If set, the API server rejects the manifest unless the object still has this version. */
  readonly resourceVersion?: string
}

/** An object as the operator wants it, with only the fields that the operator owns. */
export interface Manifest {
  readonly apiVersion: string
  readonly kind: string
  readonly metadata: Metadata
  readonly [field: string]: unknown
}

export interface ObjectKey {
  readonly apiVersion: string
  readonly kind: string
  readonly namespace: string
  readonly name: string
}

/** A reference to exactly this object, which doesn't match a later one with the same name. */
export interface ObjectRef extends ObjectKey {
  readonly uid: string
}

/** Labels, annotations or a selector. */
export type Labels = Readonly<Record<string, string>>

/** A part of a manifest. */
export type ManifestPart = Readonly<Record<string, unknown>>

const NOTHING: ReadonlySet<string> = new Set()

export function objectKeyOf(manifest: Manifest): ObjectKey {
  const { apiVersion, kind, metadata } = manifest
  return { apiVersion, kind, namespace: metadata.namespace, name: metadata.name }
}

/** Returns a key such as `StatefulSet/zk`, which is unique within a cluster. */
export function shortKey({ kind, name }: Pick<ObjectKey, 'kind' | 'name'>): string {
  return `${kind}/${name}`
}

/**
 * Serializes a value as JSON with sorted keys. Fields whose names are in `omitted` are left out.
 */
export function canonicalJson(value: unknown, omitted: ReadonlySet<string> = NOTHING): string {
  if (typeof value !== 'object' || value === null) return JSON.stringify(value) ?? 'null'
  if (Array.isArray(value)) return `[${value.map(each => canonicalJson(each, omitted)).join(',')}]`
  let text = ''
  const from = value as Readonly<Record<string, unknown>>
  for (const key of Object.keys(from).sort()) {
    if (from[key] === undefined || omitted.has(key)) continue
    text += `${text === '' ? '' : ','}"${key}":${canonicalJson(from[key], omitted)}`
  }
  return `{${text}}`
}

/** A short hash of a value (lib/base/text-hash.ts). */
export function contentHash(value: unknown): string {
  return textHash(canonicalJson(value))
}

export type { Json, JsonObject }

/**
 * Whether an object has all the fields of a manifest, so that applying the manifest would change
 * nothing. A list must have no further items, and a selector no further labels, because an apply
 * may replace those as a whole.
 */
export function hasFields(found: unknown, wanted: unknown): boolean {
  if (typeof wanted !== 'object' || wanted === null) return wanted === undefined || found === wanted
  if (typeof found !== 'object' || found === null) return false
  if (Array.isArray(wanted) && Reflect.get(found, 'length') !== wanted.length) return false
  return Object.entries(wanted).every(([key, value]) => {
    const present: unknown = Reflect.get(found, key)
    return hasFields(present, value) && (key !== 'selector' || hasFields(value, present))
  })
}
