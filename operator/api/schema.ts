/**
 * The types in which the API's schema is written. From that one schema, tools/generators/gen-crd.ts
 * generates the CRDs, the TypeScript types, the defaults and docs/reference/custom-resources.md. A
 * test fails if any of them is outdated.
 */

/** A CEL rule for the API server. A rule that mentions `oldSelf` applies only to updates. */
export interface ValidationRule {
  readonly rule: string
  readonly message: string
  /** The path of the invalid field, if it is nested inside the field that the rule belongs to. */
  readonly fieldPath?: string
}

/**
 * A validation rule that was added after a release, so existing objects may violate it. Users must
 * still be able to edit such an object, and the operator must still be able to write its status. So
 * the rule applies only to new objects and to updates that introduce an invalid value. An object
 * counts as new if it has no status yet.
 *
 * The API server has a similar feature, "validation ratcheting", which tolerates invalid values
 * that an update leaves unchanged. That feature isn't enough. If one entry of a map or object
 * changes, the API server validates all the other entries again.
 */
export interface NewValueRule {
  /**
   * Returns a CEL expression that is true for a valid value. `of` is an expression for that value.
   */
  readonly holds: (of: string) => string
  readonly message: string
}

interface Common {
  /** One paragraph for users. The first sentence must make sense alone. */
  readonly description: string
  /**
   * Marks a status field that only the operator reads. Such a field is left out of the reference
   * documentation.
   */
  readonly isInternal?: boolean
  readonly rules?: readonly ValidationRule[]
  /**
   * Rules that apply only to new or changed values. They work only if every enclosing field is an
   * object, not a list or a map.
   */
  readonly newValueRules?: readonly NewValueRule[]
}

interface StringSchema extends Common {
  readonly kind: 'string'
  readonly default?: string
  readonly enum?: readonly string[]
  readonly pattern?: string
  readonly minLength?: number
  readonly maxLength?: number
  readonly format?: 'date-time'
}

/** A Kubernetes quantity such as `8Gi`, always written as a string. */
interface QuantitySchema extends Common {
  readonly kind: 'quantity'
  readonly default?: string
}

interface IntegerSchema extends Common {
  readonly kind: 'integer'
  readonly minimum: number
  readonly maximum: number
  readonly default?: number
}

/** Declares a whole number from `minimum` to `maximum`. The caller adds the description. */
export function integerSchema(
  minimum: number,
  maximum: number = Number.MAX_SAFE_INTEGER,
): Omit<IntegerSchema, 'description'> {
  return { kind: 'integer', minimum, maximum }
}

/** The name of another Kubernetes object, such as a Secret. */
export const OBJECT_NAME_SCHEMA = {
  kind: 'string',
  maxLength: 253,
  pattern: '^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$',
} as const

interface BooleanSchema extends Common {
  readonly kind: 'boolean'
  readonly default?: boolean
}

export interface ObjectSchema extends Common {
  readonly kind: 'object'
  /** Name of the TypeScript interface. */
  readonly name: string
  /**
   * If this is `{}`, the API server creates the object when it is missing, so that the defaults of
   * its fields still apply.
   */
  readonly default?: Readonly<Record<string, never>>
  readonly fields: Readonly<Record<string, Field>>
}

/** A map from strings to strings, such as labels. */
interface MapSchema extends Common {
  readonly kind: 'map'
  readonly maxProperties: number
  readonly maxLength: number
  /** Pattern of the values. */
  readonly pattern?: string
  readonly default?: Readonly<Record<string, string>>
}

export interface ListSchema extends Common {
  readonly kind: 'list'
  readonly items: Schema
  readonly maxItems: number
  /**
   * How server-side apply merges the list. With `map`, different field managers can own different
   * entries.
   */
  readonly listType: 'atomic' | 'set' | 'map'
  readonly keys?: readonly string[]
}

/** A map from names to quantities, as Kubernetes accepts them: `500m`, `2Gi`, `0.5`, 2. */
interface QuantitiesSchema extends Common {
  readonly kind: 'quantities'
  /**
   * If true, CEL rules can read the map's `memory` entry. Don't set this option if the map is
   * inside a list. The API server would consider the rules too expensive to evaluate, and reject
   * them.
   */
  readonly hasMemoryField?: boolean
}

/** A Kubernetes type that is passed on unchanged. The API server checks it later. */
export interface ForeignSchema extends Common {
  readonly kind: 'foreign'
  /** The name of the Kubernetes type, for example `core/v1 Affinity`. */
  readonly type: string
  readonly default?: ForeignValue
  /**
   * The fields of the Kubernetes type that the CRD declares and validates. A field is listed here
   * if a CEL rule uses it. A field is also listed if Kubernetes would otherwise reject an invalid
   * value only later, with an error that doesn't name the field.
   */
  readonly fields?: Readonly<Record<string, Field>>
  /** If true, `fields` is complete, and no other fields are allowed. */
  readonly isWhole?: boolean
}

type ForeignValue =
  | string
  | number
  | boolean
  | readonly ForeignValue[]
  | { readonly [key: string]: ForeignValue }

export type Schema =
  | StringSchema
  | QuantitySchema
  | IntegerSchema
  | BooleanSchema
  | ObjectSchema
  | MapSchema
  | ListSchema
  | ForeignSchema
  | QuantitiesSchema

/**
 * A field of an object. If it has a default, it is always present once the API server has processed
 * the object.
 */
export type Field = Schema & { readonly required?: boolean }

interface PrinterColumn {
  readonly name: string
  readonly type: 'string' | 'integer' | 'date'
  readonly jsonPath: string
  readonly description: string
  /** With priority 1, the column is shown only with `-o wide`. */
  readonly priority?: 1
}

/** A column of `kubectl get`. */
export function printerColumn(
  name: string,
  type: PrinterColumn['type'],
  jsonPath: string,
  description: string,
): PrinterColumn {
  return { name, type, jsonPath, description }
}

interface Scale {
  readonly specReplicasPath: string
  readonly statusReplicasPath: string
  readonly labelSelectorPath: string
}

export interface ResourceDefinition {
  readonly kind: string
  readonly plural: string
  readonly singular: string
  readonly shortNames: readonly string[]
  readonly description: string
  readonly spec: ObjectSchema
  readonly status: ObjectSchema
  /** Rules that use metadata.name. */
  readonly rules: readonly ValidationRule[]
  readonly columns: readonly PrinterColumn[]
  readonly scale?: Scale
}
