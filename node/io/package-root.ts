/**
 * A path below the folder of package.json. Both this file and the bundles are two levels below that
 * folder.
 */
export function inPackage(path: string): URL {
  return new URL(`../../${path}`, import.meta.url)
}
