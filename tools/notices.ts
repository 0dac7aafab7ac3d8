/** The licences of the packages that a bundle contains. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

const PACKAGE = /^(.*node_modules\/(?:@[^/]+\/)?[^/]+)\//

const SEPARATOR = `\n${'-'.repeat(80)}\n\n`

export interface ShippedPackage {
  readonly name: string
  readonly version: string
  readonly license?: string | undefined
}

/** Parses the packages out of a text that `noticesOf` has produced. */
export function packagesIn(notices: string): readonly ShippedPackage[] {
  return notices.split(SEPARATOR).flatMap(notice => {
    const [, name, version, license] = /^(\S+) (\d\S+) \((.*)\)\n/.exec(notice) ?? []
    return name === undefined || version === undefined ? [] : [{ name, version, license }]
  })
}

/**
 * The licence notices for a bundle. `inputs` are the files of a bundle, relative to `root`. Throws
 * if a package has no licence.
 */
export function noticesOf(root: string, inputs: readonly string[]): string {
  const folders = new Set(inputs.flatMap(input => PACKAGE.exec(input)?.[1] ?? []))
  return [...folders]
    .sort()
    .map(folder => {
      const { name, version, license } = JSON.parse(
        readFileSync(join(root, folder, 'package.json'), 'utf8'),
      ) as ShippedPackage
      const file = readdirSync(join(root, folder)).find(name => /^licen[cs]e/i.test(name))
      if (file === undefined && license === undefined) throw new Error(`${name} has no licence`)
      const text = file === undefined ? '' : readFileSync(join(root, folder, file), 'utf8')
      return `${name} ${version} (${license ?? file})\n\n${text.trim()}\n`
    })
    .join(SEPARATOR)
}
