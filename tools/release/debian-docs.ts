/** The files in /usr/share/doc that Debian's policy asks of every package (12.5 and 12.7). */
import { globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT, run } from './programs.ts'

/**
 * The maintainer of the package. As with Debian's own tools, the address is the builder's DEBEMAIL.
 */
export const MAINTAINER: string = `The zkcluster authors <${process.env['DEBEMAIL'] || 'unknown@zkcluster.invalid'}>`

/**
 * Writes those files into `folder`. `home` has the installed files. `version` is in Debian's
 * format.
 */
export function writeDebianDocs(folder: string, home: string, version: string): void {
  mkdirSync(folder, { recursive: true })
  writeFileSync(join(folder, 'copyright'), copyrightOf(home))
  const changelog = `zkcluster (${version}) stable; urgency=medium

  * NEWS.gz lists the changes and the required actions of each release.

 -- ${MAINTAINER}  ${new Date().toUTCString().replace('GMT', '+0000')}
`
  const compressed = { changelog, NEWS: readFileSync(join(ROOT, 'CHANGELOG.md'), 'utf8') }
  for (const [name, text] of Object.entries(compressed)) {
    writeFileSync(join(folder, name), text)
    run(['gzip', '-9', '--no-name', join(folder, name)])
  }
}

function copyrightOf(home: string): string {
  const read = (file: string): string => readFileSync(join(home, file), 'utf8').trim()
  const notices = globSync(
    [
      'lib/node.LICENSE',
      'lib/libatomic/{README,copyright}',
      'dist/**/NOTICES.txt',
      'node_modules/**/{LICENSE,LICENCE,license,licence,NOTICE}{,.md,.txt}',
    ],
    { cwd: home },
  )
  const own = `${read('NOTICE')}

On Debian systems, the Apache License is in /usr/share/common-licenses/Apache-2.0, and the
GNU General Public License is in /usr/share/common-licenses/GPL-3.

The package also contains Node.js, GCC's libatomic and npm packages. Their notices follow.`
  const others = notices.sort().map(file => `/usr/lib/zkcluster/${file}:\n\n${read(file)}`)
  return `${[own, ...others].join(`\n\n${'='.repeat(78)}\n`).replaceAll('\r\n', '\n')}\n`
}
