/** JSON as Apache's AdminServer prints it, with 64-bit integers and Java's doubles. */

import { javaDouble } from '../../lib/base/java-format.ts'
import type { TextPieces } from '../../lib/base/time-slicer.ts'

/**
 * A number that is a double in Java. It is printed with a decimal point, and NaN is printed as a
 * string.
 */
export class JsonDouble {
  readonly value: number

  constructor(value: number) {
    this.value = value
  }
}

/** A JSON object that may be very large, so its entries are printed as they are produced. */
export class JsonEntries {
  readonly entries: Iterable<readonly [string, JsonValue]>

  constructor(entries: Iterable<readonly [string, JsonValue]>) {
    this.entries = entries
  }
}

/**
 * A value to print. A Map becomes an object. Any other iterable becomes an array, which is printed
 * as it is read.
 */
export type JsonValue = JsonLeaf | JsonEntries | JsonObject | Iterable<JsonValue>

type JsonLeaf = string | number | bigint | boolean | null | JsonDouble

/**
 * A JSON object, whose keys are printed in the order in which they were written. Use a Map if the
 * keys come from data.
 */
export type JsonObject = { readonly [key: string]: JsonValue }

/**
 * Prints JSON with Apache's layout: two spaces per level, `"key" : value`, and arrays on one line
 * with spaces inside the brackets. There is no line break after the last brace. The text comes in
 * pieces, so that the member can do other work during long answers.
 */
export function* printJson(value: JsonValue, indent: string = ''): TextPieces {
  if (isLeaf(value)) yield printLeaf(value)
  else if (value instanceof JsonEntries) yield* printEntries(value.entries, indent)
  else if (value instanceof Map) yield* printEntries(value, indent)
  else if (Symbol.iterator in value) yield* printItems(value, indent)
  else yield* printEntries(Object.entries(value), indent)
}

function* printItems(items: Iterable<JsonValue>, indent: string): TextPieces {
  let before = '[ '
  for (const item of items) {
    // Yield each item separately, because there may be a million items.
    if (isLeaf(item)) yield before + printLeaf(item)
    else {
      yield before
      yield* printJson(item, indent)
    }
    before = ', '
  }
  yield before === ', ' ? ' ]' : '[ ]'
}

function* printEntries(
  entries: Iterable<readonly [string, JsonValue]>,
  indent: string,
): TextPieces {
  const inner = `${indent}  `
  let isFirst = true
  for (const [key, value] of entries) {
    yield `${isFirst ? '{' : ','}\n${inner}${JSON.stringify(key)} : `
    isFirst = false
    yield* printJson(value, inner)
  }
  yield isFirst ? '{ }' : `\n${indent}}`
}

function isLeaf(value: JsonValue): value is JsonLeaf {
  return typeof value !== 'object' || value === null || value instanceof JsonDouble
}

function printLeaf(value: JsonLeaf): string {
  if (value instanceof JsonDouble) return printDouble(value.value)
  return typeof value === 'string' ? JSON.stringify(value) : String(value)
}

function printDouble(value: number): string {
  const text = javaDouble(value)
  return Number.isFinite(value) ? text : `"${text}"`
}
