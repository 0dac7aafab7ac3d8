/**
 * Finds invalid resource quantities in a manifest. When Kubernetes rejects a quantity, its error
 * names neither the field nor the value.
 */
const VALID = /^[+-]?(\d+\.?\d*|\.\d+)([KMGTPE]i|[numkMGTPE]|[eE][+-]?\d+)?$/

/**
 * A field named in SINGLE holds one quantity. A field named in NAMED maps resource names to
 * quantities.
 */
const SINGLE: readonly string[] = ['sizeLimit', 'divisor']
const NAMED: readonly string[] = ['requests', 'limits']

/** Returns a message for each invalid quantity, which starts with the path of its field. */
export function badQuantities(manifest: unknown): readonly string[] {
  const found: string[] = []
  const visit = (value: unknown, path: string, parent: string, key: string): void => {
    if (typeof value === 'object' && value !== null) {
      for (const [name, inner] of Object.entries(value)) {
        visit(inner, Array.isArray(value) ? `${path}[${name}]` : `${path}.${name}`, key, name)
      }
    }
    const isQuantity = SINGLE.includes(key) || NAMED.includes(parent)
    if (isQuantity && typeof value === 'string' && !VALID.test(value)) {
      found.push(`${path.slice(1)}: ${value}; expected quantities such as 500m, 2 and 1.5Gi`)
    }
  }
  visit(manifest, '', '', '')
  return found
}
