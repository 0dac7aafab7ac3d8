/**
 * `minimal-root.ts SOURCE TARGET` builds the file system of the minimal images from that of an
 * image with Debian and Node.js. It takes Node.js, the libraries that it links to, and the records
 * of their packages, which scanners read. It runs nothing in SOURCE, which may be for another CPU.
 */
import {
  chmodSync,
  copyFileSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { rootCertificates } from 'node:tls'

const NODE = '/usr/local/bin/node'
const DPKG = '/var/lib/dpkg'
const [source = '', target = ''] = process.argv.slice(2)

/** Follows symbolic links within the source. */
function realPath(path: string): string {
  if (path === '/') return path
  const here = join(realPath(dirname(path)), basename(path))
  const isLink = lstatSync(source + here, { throwIfNoEntry: false })?.isSymbolicLink() === true
  return isLink ? realPath(resolve(dirname(here), readlinkSync(source + here))) : here
}

function write(path: string, text: string): void {
  mkdirSync(dirname(target + path), { recursive: true })
  writeFileSync(target + path, text)
}

function link(path: string, to: string): void {
  mkdirSync(dirname(target + path), { recursive: true })
  symlinkSync(to, target + path)
}

/** Copies a file to its real path, and makes `path` lead there. Returns the real path. */
function copy(path: string): string {
  const real = realPath(path)
  mkdirSync(dirname(target + real), { recursive: true })
  copyFileSync(source + real, target + real)
  const name = join(realPath(dirname(path)), basename(path))
  if (name !== real) link(name, real)
  return real
}

const SEGMENT = { load: 1, dynamic: 2, interpreter: 3 } as const
const TAG = { needed: 1, strings: 5 } as const

/** Reads the loader and the libraries that a 64-bit, little-endian ELF file names. */
function dependenciesOf(path: string): readonly string[] {
  const elf = readFileSync(source + path)
  const long = (at: number): number => Number(elf.readBigUInt64LE(at))
  const text = (at: number): string => elf.toString('utf8', at, elf.indexOf(0, at))
  const segments = Array.from({ length: elf.readUInt16LE(56) }, (_, i) => {
    const at = long(32) + i * elf.readUInt16LE(54)
    const type = elf.readUInt32LE(at)
    return { type, offset: long(at + 8), address: long(at + 16), size: long(at + 32) }
  })
  const ofType = (type: number): typeof segments => segments.filter(each => each.type === type)
  const entries = ofType(SEGMENT.dynamic).flatMap(({ offset, size }) =>
    Array.from({ length: size / 16 }, (_, i) => [long(offset + 16 * i), long(offset + 16 * i + 8)]),
  )
  const [, strings = 0] = entries.find(([tag]) => tag === TAG.strings) ?? []
  const { offset = 0, address = 0 } =
    ofType(SEGMENT.load).findLast(each => each.address <= strings) ?? {}
  return [
    ...ofType(SEGMENT.interpreter).map(each => text(each.offset)),
    ...entries.flatMap(([tag, at = 0]) =>
      tag === TAG.needed ? [text(strings - address + offset + at)] : [],
    ),
  ]
}

function findLibrary(name: string): string {
  if (name.startsWith('/')) return name
  const folders = readdirSync(`${source}/usr/lib`).filter(each => each.endsWith('-linux-gnu'))
  const found = folders
    .map(folder => `/usr/lib/${folder}/${name}`)
    .find(path => existsSync(source + realPath(path)))
  if (found === undefined) throw new Error(`Node.js needs ${name}, which the image lacks`)
  return found
}

/** Writes dpkg's records for the packages that own `files`, and copies their licences. */
function recordPackages(files: ReadonlySet<string>): void {
  const info = `${DPKG}/info`
  const unowned = new Set(files)
  const names = new Set<string>()
  for (const list of readdirSync(source + info).filter(name => name.endsWith('.list'))) {
    const paths = readFileSync(`${source}${info}/${list}`, 'utf8').split('\n')
    // Debian 12 lists files under /lib, which is a link to /usr/lib.
    const own = [...files].filter(file => paths.includes(file) || paths.includes(file.slice(4)))
    if (own.length === 0) continue
    for (const file of own) unowned.delete(file)
    const name = list.replace(/(:\w+)?\.list$/, '')
    names.add(name)
    write(`${info}/${list}`, `${own.join('\n')}\n`)
    const licence = `/usr/share/doc/${name}/copyright`
    const real = source + realPath(licence)
    if (existsSync(real)) write(licence, readFileSync(real, 'utf8'))
  }
  if (unowned.size > 0) throw new Error(`no package owns ${[...unowned].join(', ')}`)
  const records = readFileSync(`${source}${DPKG}/status`, 'utf8')
    .split('\n\n')
    .filter(record => names.has(/^Package: (.*)/.exec(record)?.[1] ?? ''))
  write(`${DPKG}/status`, `${records.join('\n\n')}\n\n`)
}

for (const name of ['bin', 'lib', 'lib64'].filter(each => existsSync(`${source}/usr/${each}`))) {
  mkdirSync(`${target}/usr/${name}`, { recursive: true })
  link(`/${name}`, `usr/${name}`)
}
const libraries = new Set(dependenciesOf(copy(NODE)).map(findLibrary))
for (const path of libraries) {
  for (const name of dependenciesOf(realPath(path))) libraries.add(findLibrary(name))
}
// Scanners recognise the distribution by the last two.
recordPackages(new Set([...libraries, '/etc/os-release', '/etc/debian_version'].map(copy)))
if (existsSync(`${source}/usr/local/LICENSE`)) copy('/usr/local/LICENSE')
write('/etc/ssl/certs/ca-certificates.crt', `${rootCertificates.join('\n')}\n`)
write('/etc/nsswitch.conf', 'passwd: files\ngroup: files\nhosts: files dns\n')
write('/etc/passwd', 'root:x:0:0::/:/sbin/nologin\nnode:x:1000:1000::/tmp:/sbin/nologin\n')
write('/etc/group', 'root:x:0:\nnode:x:1000:\n')
mkdirSync(`${target}/tmp`)
chmodSync(`${target}/tmp`, 0o1777)
