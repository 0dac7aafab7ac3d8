/** Renders the schema as CustomResourceDefinitions. */
import { omitUndefined } from '../../lib/base/omit-undefined.ts'
import { API_GROUP, VERSION } from '../../lib/kubernetes/zk-cluster.ts'
import { newValueRulesOf } from './new-value-rules.ts'
import type { Field, ResourceDefinition, Schema, ValidationRule } from './schema.ts'

export type Json =
  | string
  | number
  | boolean
  | null
  | readonly Json[]
  | { readonly [key: string]: Json }

export interface JsonObject {
  readonly [key: string]: Json
}

/**
 * Checks a size with a CEL rule instead of a pattern. A rule can have a readable error message,
 * whereas the error for a pattern only shows the regular expression.
 */
const SIZE_RULE: ValidationRule = {
  rule: "self.matches('^[0-9]+([.][0-9]+)?(Ki|Mi|Gi|Ti|Pi|Ei|k|M|G|T|P|E)?$')",
  message: 'expected a size such as 8Gi or 500M; units have no B',
}
const QUANTITY_LENGTH_MAX = 32

/**
 * The schema that the API server uses for its own quantities. It has no type, so that a fraction
 * such as 0.5 can also be written as a number.
 */
const QUANTITY_OF_KUBERNETES = {
  'x-kubernetes-preserve-unknown-fields': true,
  pattern: '^[+-]?([0-9]+[.]?[0-9]*|[.][0-9]+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?[0-9]+)?$',
} as const

/**
 * The schema for a map from resource names to quantities. It gives `memory` a type, because CEL
 * rules can only read typed fields. The API server checks only the three resources below. The
 * operator checks the quantities of any others.
 */
const WITH_MEMORY_FIELD: JsonObject = {
  type: 'object',
  'x-kubernetes-preserve-unknown-fields': true,
  properties: {
    cpu: QUANTITY_OF_KUBERNETES,
    'ephemeral-storage': QUANTITY_OF_KUBERNETES,
    memory: {
      'x-kubernetes-int-or-string': true,
      'x-kubernetes-validations': [
        {
          rule: 'type(self) == int || isQuantity(self)',
          message: 'expected an amount of memory such as 512Mi, 1Gi or 1G; units have no B',
        },
      ],
    },
  },
}

/** The CRD of a resource, with its fields in reading order. */
export function renderCrd(resource: ResourceDefinition): JsonObject {
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${resource.plural}.${API_GROUP}` },
    spec: {
      group: API_GROUP,
      scope: 'Namespaced',
      names: {
        kind: resource.kind,
        listKind: `${resource.kind}List`,
        plural: resource.plural,
        singular: resource.singular,
        shortNames: resource.shortNames,
        categories: ['all'],
      },
      versions: [
        {
          name: VERSION,
          served: true,
          storage: true,
          additionalPrinterColumns: resource.columns.map(column => ({ ...column })),
          subresources: { status: {}, ...(resource.scale && { scale: { ...resource.scale } }) },
          schema: { openAPIV3Schema: root(resource) },
        },
      ],
    },
  }
}

/**
 * The status that an object has until the operator writes one. Helm 4 and Flux would treat the
 * object as ready if its status had no `observedGeneration`. When the API server validates a new
 * object, the CRD's validation rules don't see this default.
 */
const UNSEEN: JsonObject = { observedGeneration: 0 }

function root(resource: ResourceDefinition): JsonObject {
  return {
    type: 'object',
    description: resource.description,
    required: ['spec'],
    properties: {
      apiVersion: { type: 'string' },
      kind: { type: 'string' },
      metadata: { type: 'object' },
      spec: openApi(resource.spec),
      status: { ...openApi(resource.status), default: UNSEEN },
    },
    ...validations([...resource.rules, ...newValueRulesOf(resource.spec)]),
  }
}

/**
 * Renders the validation rules, or nothing if there are none. The API server would drop an empty
 * list, and Argo CD would then show a difference forever.
 */
function validations(rules: readonly ValidationRule[]): JsonObject {
  return rules.length === 0 ? {} : { 'x-kubernetes-validations': rules.map(rule => ({ ...rule })) }
}

/** Converts a schema to a structural OpenAPI schema. */
export function openApi(schema: Schema): JsonObject {
  const { description } = schema
  const rules = [...(schema.kind === 'quantity' ? [SIZE_RULE] : []), ...(schema.rules ?? [])]
  return {
    ...typeOf(schema),
    description,
    ...('default' in schema && schema.default !== undefined ? { default: schema.default } : {}),
    ...validations(rules),
  }
}

function typeOf(schema: Schema): JsonObject {
  switch (schema.kind) {
    case 'string':
      return omitUndefined({
        type: 'string',
        format: schema.format,
        enum: schema.enum,
        pattern: schema.pattern,
        minLength: schema.minLength,
        maxLength: schema.maxLength,
      })
    case 'quantity':
      return { type: 'string', maxLength: QUANTITY_LENGTH_MAX }
    case 'integer':
      return {
        type: 'integer',
        format: 'int64',
        minimum: schema.minimum,
        maximum: schema.maximum,
      }
    case 'boolean':
      return { type: 'boolean' }
    case 'map':
      return {
        type: 'object',
        maxProperties: schema.maxProperties,
        additionalProperties: omitUndefined({
          type: 'string',
          maxLength: schema.maxLength,
          pattern: schema.pattern,
        }),
      }
    case 'list':
      return omitUndefined({
        type: 'array',
        maxItems: schema.maxItems,
        'x-kubernetes-list-type': schema.listType,
        'x-kubernetes-list-map-keys': schema.keys,
        items: openApi(schema.items),
      })
    case 'quantities':
      return schema.hasMemoryField === true
        ? WITH_MEMORY_FIELD
        : { type: 'object', additionalProperties: QUANTITY_OF_KUBERNETES }
    case 'foreign':
      return {
        type: 'object',
        ...(schema.isWhole === true ? {} : { 'x-kubernetes-preserve-unknown-fields': true }),
        ...(schema.fields === undefined ? {} : properties(schema.fields)),
      }
    case 'object':
      return { type: 'object', ...properties(schema.fields) }
  }
}

function properties(fields: Readonly<Record<string, Field>>): JsonObject {
  const required = Object.keys(fields).filter(name => fields[name]?.required === true)
  return {
    ...(required.length === 0 ? {} : { required }),
    properties: Object.fromEntries(
      Object.entries(fields).map(([name, field]) => [name, openApi(field)]),
    ),
  }
}
