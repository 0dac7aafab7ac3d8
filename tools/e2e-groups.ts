/**
 * Prints the Kubernetes scenarios as a matrix for GitHub, grouped by their add-ons. Each group gets
 * its own cluster, so a scenario has exactly the add-ons that it names.
 */
import { globSync, readFileSync } from 'node:fs'

function addOnsOf(file: string): string {
  const list = /^ \* Add-ons: (.*)\.$/m.exec(readFileSync(file, 'utf8'))?.[1]
  return list?.split(', ').sort().join('+') ?? 'no add-ons'
}

const groups = Map.groupBy(globSync('test/e2e/**/*.test.ts').sort(), addOnsOf)
console.log(JSON.stringify([...groups].map(([addOns, all]) => ({ addOns, files: all.join(' ') }))))
