/**
 * Copies the type declarations for the npm package: those that its entry file imports, directly or
 * indirectly.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join, normalize } from 'node:path'

const RELATIVE = /(?<=['"])(\.{1,2}\/[^'"]+)\.ts(?=['"])/g

export function copyDeclarations(from: string, entry: string, to: string): void {
  const done = new Set<string>()
  const open = [entry]
  for (let file = open.pop(); file !== undefined; file = open.pop()) {
    if (done.has(file)) continue
    done.add(file)
    const text = readFileSync(join(from, file), 'utf8')
    for (const [, target = ''] of text.matchAll(RELATIVE)) {
      open.push(normalize(join(dirname(file), `${target}.d.ts`)))
    }
    const out = join(to, file)
    mkdirSync(dirname(out), { recursive: true })
    // Imports must name .js files, because not every TypeScript configuration allows .ts imports.
    writeFileSync(out, text.replaceAll(RELATIVE, '$1.js'))
  }
  // Mark the declarations as CommonJS. ES modules can import the types of a CommonJS module, but
  // the reverse is an error.
  writeFileSync(join(to, 'package.json'), '{ "type": "commonjs" }\n')
}
