/**
 * The record of the spec fields that an ensemble uses. After a rollback, the older operator may not
 * know some of them, and the older CRDs make the API server drop them without a trace. The record
 * lets any operator notice that. Later releases must keep its format readable.
 */
import type { Json, JsonObject } from './crd.ts'
import { isObject } from './defaults.ts'
import { canonicalJson } from './manifest.ts'
import { listAt, numberAt, objectAt, textAt } from './read.ts'
import type { Schema } from './schema.ts'
import type { ZkClusterSpec } from './types.ts'

/** The groups of objects that are built from the spec. */
export const PARTS = ['members', 'archiver', 'network'] as const
export type Part = (typeof PARTS)[number]

/** The objects that would change without a field of the spec, or without a field inside it. */
export const PARTS_OF_FIELDS: Readonly<Record<keyof ZkClusterSpec, readonly Part[]>> = {
  voters: [],
  allowEvenVoters: [],
  firstId: PARTS,
  observers: ['members', 'network'],
  image: ['members', 'archiver'],
  imagePullPolicy: ['members', 'archiver'],
  imagePullSecrets: ['members', 'archiver'],
  config: PARTS,
  maxBufferBytes: ['members', 'archiver'],
  logLevel: ['members', 'archiver'],
  labels: PARTS,
  storage: ['members'],
  adoptFrom: PARTS,
  backup: ['archiver', 'network'],
  restore: [],
  migrateFrom: PARTS,
  resources: ['members', 'archiver'],
  placement: ['members', 'archiver'],
  clientService: ['network'],
  memberServices: ['network'],
  headlessService: ['network'],
  extraServices: ['network'],
  disruptionBudget: [],
  networkPolicy: ['network'],
  tls: PARTS,
  kerberos: PARTS,
  auth: PARTS,
  tenants: [],
  probes: ['members'],
  metrics: PARTS,
  dashboard: PARTS,
  pod: ['members', 'archiver'],
  update: [],
  restartedAt: [],
  rebalanceClients: [],
  rebalanceExempt: [],
  recover: [],
  paused: [],
  stopped: [],
}

export interface UsedField {
  /** Names of `PARTS`. A newer operator may have recorded others. */
  readonly parts: readonly string[]
  /** The field counts as unused while it has this value. */
  readonly default?: Json | undefined
  /**
   * `unknown`: the field is in the spec, but the operator doesn't know it.
   * `hidden`: it has left the spec without an edit, which means that older CRDs were installed.
   */
  readonly problem?: 'unknown' | 'hidden' | undefined
}

/** The record of one ZkCluster or ZkObservers. */
export interface FieldsInUse {
  readonly generation: number
  /** By path, as in `tenants[].confined`. The path of an enumeration ends in `=` and its value. */
  readonly fields: Readonly<Record<string, UsedField>>
}

export interface SpecOwner {
  readonly schema: Schema
  readonly spec: JsonObject
  readonly generation: number
  readonly partsOf: (topField: string) => readonly Part[]
  /** True if the user has agreed to lose the fields that have a problem. */
  readonly mayDrop: boolean
}

/** Brings a record up to date. `before` is the stored record, as parsed from JSON. */
export function nextFieldsInUse(owner: SpecOwner, before: unknown): FieldsInUse {
  const { schema, spec, generation } = owner
  const fields: Record<string, UsedField> = {}
  for (const [path, fallback] of usedPaths(schema, spec, '')) {
    fields[path] = { parts: owner.partsOf(path.split(/[.[=]/)[0] ?? ''), default: fallback }
  }
  const isEdited = numberAt(before, 'generation') !== generation
  for (const [path, stored] of Object.entries(owner.mayDrop ? {} : objectAt(before, 'fields'))) {
    if (path in fields || !isObject(stored)) continue
    const problem = problemOf(owner, path, stored, isEdited)
    const parts = listAt(stored, 'parts').filter(part => typeof part === 'string')
    if (problem !== undefined) fields[path] = { parts, default: stored['default'], problem }
  }
  return { generation, fields }
}

function problemOf(
  { schema, spec }: SpecOwner,
  path: string,
  stored: JsonObject,
  isEdited: boolean,
): UsedField['problem'] {
  const [names = '', value] = path.split('=')
  const steps = names.replaceAll('[]', '.[]').split('.')
  const isKnown = knows(schema, steps, value)
  const values = valuesAt(spec, steps)
  const isUsed = values.some(each =>
    value === undefined ? !isSame(each, stored['default']) : each === value,
  )
  if (isUsed) return isKnown ? undefined : 'unknown'
  const before = textAt(stored, 'problem')
  // Once the newer CRDs are back, the API server fills in the default, which is no user's choice.
  if (before === 'hidden') {
    return values.every(each => isSame(each, stored['default'])) ? 'hidden' : undefined
  }
  if (!isEdited) return 'hidden'
  if (values.length > 0) return undefined
  // The edit has removed the field, unless the API server may have been hiding it already.
  return isKnown || before === 'unknown' ? undefined : 'hidden'
}

/** Returns the path and the default of each field that the user has given a value of their own. */
function usedPaths(
  schema: Schema,
  value: Json | undefined,
  path: string,
): readonly (readonly [string, Json | undefined])[] {
  if (value === undefined) return []
  const fallback = 'default' in schema ? schema.default : undefined
  if (schema.kind === 'object' && isObject(value)) {
    const inner = Object.entries(schema.fields).flatMap(([name, field]) =>
      usedPaths(field, value[name], path === '' ? name : `${path}.${name}`),
    )
    // An object without a default turns a feature on, even if it is empty.
    const isSwitch = fallback === undefined && path !== '' && !path.endsWith('[]')
    return isSwitch ? [[path, undefined], ...inner] : inner
  }
  if (isSame(value, fallback)) return []
  if (schema.kind === 'list' && schema.items.kind === 'object') {
    const inner = listAt(value).flatMap(item => usedPaths(schema.items, item, `${path}[]`))
    return [[path, undefined], ...inner]
  }
  const isChoice = schema.kind === 'string' && schema.enum !== undefined
  return [[isChoice && typeof value === 'string' ? `${path}=${value}` : path, fallback]]
}

function knows(schema: Schema, [step, ...rest]: readonly string[], value?: string): boolean {
  if (step === undefined) {
    return value === undefined || schema.kind !== 'string' || (schema.enum?.includes(value) ?? true)
  }
  if (schema.kind === 'list') return knows(schema.items, rest, value)
  const field = schema.kind === 'object' ? schema.fields[step] : undefined
  return field !== undefined && knows(field, rest, value)
}

function valuesAt(value: Json | undefined, [step, ...rest]: readonly string[]): readonly Json[] {
  if (value === undefined) return []
  if (step === undefined) return [value]
  if (step === '[]') return listAt(value).flatMap(item => valuesAt(item, rest))
  return valuesAt(objectAt(value)[step], rest)
}

function isSame(value: Json, other: Json | undefined): boolean {
  return other !== undefined && canonicalJson(value) === canonicalJson(other)
}
