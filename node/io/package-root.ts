/**
 * Resolves a path relative to the folder that contains package.json. This works both from source
 * and from the bundles, because both are two levels below that folder.
 */
export function pathInPackage(path: string): URL {
  return new URL(`../../${path}`, import.meta.url)
}
