/**
 * Node.js needs GCC's libatomic, which minimal systems lack, so the packages for servers bring a
 * copy. Debian and Ubuntu offer it for every processor in their packages for cross-compiling.
 */
import { cpSync, globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Failure, run } from './programs.ts'

/** Node.js needs glibc 2.28, and our copy of libatomic must not need a newer version. */
const GLIBC_MINOR = 28

/** Writes the library and its licence to `to`. Downloads into `work`, and needs no root. */
export function addLibatomic(arch: string, to: string, work: string): void {
  for (const folder of [to, work]) mkdirSync(folder, { recursive: true })
  const deb = unpack(`libatomic1-${arch}-cross`, work)
  const field = (name: string): string => run(['dpkg-deb', '--field', deb, name]).trim()
  const library = readFileSync(fileIn(work, 'usr/*/lib/libatomic.so.1'))
  for (const [version, minor] of library.toString('latin1').matchAll(/GLIBC_2\.(\d+)/g)) {
    if (Number(minor) <= GLIBC_MINOR) continue
    throw new Failure(`${deb} needs ${version}. Build the packages on an older distribution.`)
  }
  writeFileSync(join(to, 'libatomic.so.1'), library)

  const base = /gcc-\d+-cross-base[\w-]*/.exec(field('Depends'))?.[0]
  if (base === undefined) throw new Failure(`${deb} doesn't name the package with its licence.`)
  unpack(base, work)
  cpSync(fileIn(work, `usr/share/doc/${base}/copyright`), join(to, 'copyright'))
  cpSync('/usr/share/common-licenses/GPL-3', join(to, 'GPL-3'))
  const distribution = run(['sh', '-c', '. /etc/os-release; echo "$PRETTY_NAME"']).trim()
  const origin = `libatomic.so.1 is part of GCC, under the GPL 3 with the GCC Runtime Library Exception.
It is an unchanged copy from ${field('Package')} ${field('Version')} of ${distribution}.
That distribution has its source code in these packages: ${field('Source')}, ${field('Built-Using')}
`
  writeFileSync(join(to, 'README'), origin)
}

/** Returns the path of the downloaded package. */
function unpack(name: string, folder: string): string {
  try {
    run(['env', `--chdir=${folder}`, 'apt-get', 'download', name])
  } catch (error) {
    throw new Failure(`${(error as Error).message}\nRun \`sudo apt-get update\`, and try again.`)
  }
  const deb = fileIn(folder, `${name}_*.deb`)
  run(['dpkg-deb', '--extract', deb, folder])
  return deb
}

function fileIn(folder: string, pattern: string): string {
  const [path] = globSync(pattern, { cwd: folder })
  if (path === undefined) throw new Failure(`${folder} has no ${pattern}.`)
  return join(folder, path)
}
