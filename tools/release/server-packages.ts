/**
 * `npm run packages`: builds the tarball and the .deb for servers. They hold the files of the
 * member's image, Node.js, and the scripts and units in server/.
 */
import {
  cpSync,
  globSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { parseArgs } from 'node:util'
import { stageScript } from '../stage-script.ts'
import { MAINTAINER, writeDebianDocs } from './debian-docs.ts'
import { addLibatomic } from './libatomic.ts'
import { nodeFor, nodeVersion } from './node-runtime.ts'
import { Failure, isInstalled, ROOT, run, runMain, say } from './programs.ts'
import type { Artifact } from './sbom.ts'
import { packageVersion } from './version.ts'

const FILES = join(import.meta.dirname, 'server')
const STAGED = join(ROOT, 'build', 'images')
const WORK = join(ROOT, 'build', 'server')
const VERSION = packageVersion()
/**
 * The version in Debian's format. With a tilde, dpkg sorts a release candidate before its release.
 */
const DEBIAN_VERSION = VERSION.replace('-', '~')
const UNITS: readonly string[] = ['zkcluster.service', 'zk-archiver.service']
/** npm's names for Debian's architectures. */
const CPUS: ReadonlyMap<string, string> = new Map([
  ['amd64', 'x64'],
  ['arm64', 'arm64'],
])

const USAGE = `npm run packages -- [options]: writes the tarball and the .deb to build/packages/
  --arch LIST   processors (default: amd64,arm64)
  --fast        compresses less, for tests`

/** Throws Failure if the packages cannot be built here. */
export function checkPackageTools(arches: readonly string[]): void {
  const unknown = arches.find(arch => !CPUS.has(arch))
  if (unknown !== undefined) throw new Failure(`--arch ${unknown}: expected amd64 or arm64`)
  if (!hasPackageTools()) throw new Failure(NEEDS_TOOLS)
}

const NEEDS_TOOLS = 'Building the packages needs dpkg-deb and apt-get, as on Debian or Ubuntu.'

function hasPackageTools(): boolean {
  return ['dpkg-deb', 'apt-get'].every(isInstalled)
}

/**
 * The processors for which a release gets packages. Kubernetes users need only the images and
 * charts, so a release on macOS or Fedora continues without packages.
 */
export function archesToPackage(
  arches: readonly string[],
  tell: (line: string) => void,
): readonly string[] {
  if (!hasPackageTools()) {
    tell(`Skipping the .deb and the tarball for servers. ${NEEDS_TOOLS}`)
    return []
  }
  checkPackageTools(arches)
  return arches
}

/** The folder that has the contents of one processor's packages, after they were built. */
function packagedFolder(arch: string): string {
  return join(WORK, arch, 'deb', 'usr', 'lib', 'zkcluster')
}

/** Describes the built packages for the SBOM. */
export function serverArtifact(arch: string): Artifact {
  const name = `zkcluster-linux-${arch}`
  return { type: 'application', name, folders: [packagedFolder(arch)], node: nodeVersion() }
}

/** Builds the tarball and the .deb for one processor. Needs the files of `npm run stage:images`. */
export function buildServerPackages(arch: string, out: string, isFast: boolean = false): void {
  say(`Building the tarball and the .deb for ${arch}`)
  const work = join(WORK, arch)
  const name = `zkcluster-${VERSION}`
  const home = join(work, name)
  rmSync(work, { recursive: true, force: true })
  cpSync(join(STAGED, 'node'), home, { recursive: true, verbatimSymlinks: true })
  addCommands(home)
  addNativeFiles(home, work, CPUS.get(arch) ?? arch)
  addLibatomic(arch, join(home, 'lib', 'libatomic'), join(work, 'libatomic'))
  for (const file of ['conf/zoo_sample.cfg', 'systemd/default']) copyText(file, join(home, file))
  for (const unit of UNITS) copyText(`systemd/${unit}`, join(home, 'systemd', unit))
  tidy(home)
  resetModes(home)
  const file = join(out, `${name}-linux-${arch}`)
  run(['tar', '--owner=0', '--group=0', '-cf', `${file}.tar`, '-C', work, name])
  run(['gzip', '--force', '--no-name', isFast ? '-1' : '-6', `${file}.tar`])
  const root = join(work, 'deb')
  mkdirSync(dirname(packagedFolder(arch)), { recursive: true })
  renameSync(home, packagedFolder(arch))
  addDebianFiles(root, arch)
  resetModes(root)
  run([
    'dpkg-deb',
    '--root-owner-group',
    ...(isFast ? ['-Zgzip', '-z1'] : ['-Zxz']),
    '--build',
    root,
    `${file}.deb`,
  ])
}

/**
 * Shell code for our versions of Apache's scripts. Like Apache's, our scripts accept --config and
 * run the settings files in that folder.
 */
const APACHE_SETTINGS = `if [ "$1" = --config ]; then
  ZOOCFGDIR=$2
  shift 2
fi
ZK_IS_CLIENT=1 find_config
`

/**
 * Adds commands that use our own Node.js. The image's commands are links to JavaScript files, which
 * would look for Node.js on the PATH.
 */
function addCommands(home: string): void {
  const bin = join(home, 'bin')
  for (const path of readdirSync(bin).map(name => join(bin, name))) {
    const settings = path.endsWith('.sh') ? APACHE_SETTINGS : ''
    const script = `#!/usr/bin/env bash
ZK_HOME=$(dirname "$(dirname "$(readlink -f "$0")")")
. "$ZK_HOME/bin/zkEnv.sh"
${settings}exec "$ZK_NODE" "$ZK_HOME/${join('bin', readlinkSync(path))}" "$@"
`
    rmSync(path)
    writeFileSync(path, script, { mode: 0o755 })
  }
  copyText('bin/zkEnv.sh', join(bin, 'zkEnv.sh'))
  for (const name of ['zkServer.sh', 'zkCleanup.sh', 'zkcluster']) {
    stageScript(join(FILES, 'bin', name), join(bin, name))
  }
  // Start the server through this link, because the help text takes the command's name from the
  // name of the file that was started.
  symlinkSync('main.js', join(home, 'dist/node/zkcluster.js'))
}

/**
 * Adds Node.js, and koffi for Kerberos, because the target machines have no npm to install koffi
 * with.
 */
function addNativeFiles(home: string, work: string, cpu: string): void {
  const node = nodeFor(cpu, WORK)
  cpSync(join(node, 'bin', 'node'), join(home, 'lib', 'node'))
  cpSync(join(node, 'LICENSE'), join(home, 'lib', 'node.LICENSE'))
  const koffi = join(work, 'koffi')
  cpSync(join(STAGED, 'kerberos'), koffi, { recursive: true })
  const platform = ['--os=linux', `--cpu=${cpu}`, '--libc=glibc']
  run(['npm', 'ci', '--prefix', koffi, '--ignore-scripts', '--no-audit', ...platform])
  for (const name of ['koffi', `@koromix/koffi-linux-${cpu}`]) {
    cpSync(join(koffi, 'node_modules', name), join(home, 'node_modules', name), { recursive: true })
  }
}

/**
 * Removes the files of npm packages that a server doesn't need. It also clears the executable bit
 * of JavaScript files, because only the commands in bin/ start them.
 */
function tidy(home: string): void {
  const unused = ['**/.{npmignore,gitattributes,gitignore}', '@koromix/*/musl_*']
  const modules = join(home, 'node_modules')
  for (const path of globSync(unused, { cwd: modules })) {
    rmSync(join(modules, path), { recursive: true })
  }
  run(['find', modules, join(home, 'dist'), '-type', 'f', '-exec', 'chmod', 'a-x', '{}', '+'])
}

function addDebianFiles(root: string, arch: string): void {
  const conffiles = {
    '/etc/default/zkcluster': 'systemd/default',
    '/etc/zkcluster/zoo_sample.cfg': 'conf/zoo_sample.cfg',
  }
  for (const [to, from] of Object.entries(conffiles)) copyText(from, join(root, to))
  for (const unit of UNITS) copyText(`systemd/${unit}`, join(root, 'usr/lib/systemd/system', unit))
  copyText('debian/lintian-overrides', join(root, 'usr/share/lintian/overrides/zkcluster'))
  for (const script of ['postinst', 'prerm', 'postrm']) {
    stageScript(join(FILES, 'debian', script), join(root, 'DEBIAN', script))
  }
  mkdirSync(join(root, 'usr/bin'))
  for (const name of ['zk', 'zkcluster']) {
    symlinkSync(`../lib/zkcluster/bin/${name}`, join(root, 'usr/bin', name))
  }
  writeDebianDocs(join(root, 'usr/share/doc/zkcluster'), packagedFolder(arch), DEBIAN_VERSION)
  writeFileSync(join(root, 'DEBIAN', 'conffiles'), `${Object.keys(conffiles).join('\n')}\n`)
  writeChecksums(root)
  // The package requires systemd 246 or later. Older versions can lose the message of
  // systemd-notify, and then kill a healthy member at the timeout
  // (https://github.com/systemd/systemd/issues/2739).
  const control = `Package: zkcluster
Version: ${DEBIAN_VERSION}
Architecture: ${arch}
Maintainer: ${MAINTAINER}
Installed-Size: ${Number.parseInt(run(['du', '-sk', root]), 10)}
Depends: libc6 (>= 2.28), libstdc++6, passwd
Breaks: systemd (<< 246)
Suggests: libgssapi-krb5-2
Section: net
Priority: optional
Description: coordination server compatible with Apache ZooKeeper
 zkcluster uses the protocols and the data files of ZooKeeper 3.9. This package
 contains the server, the zk command and their systemd units.
`
  writeFileSync(join(root, 'DEBIAN', 'control'), control)
}

/** Writes the checksums that `dpkg --verify` uses. */
function writeChecksums(root: string): void {
  const script = 'cd "$1" && find usr -type f -print0 | sort -z | xargs -0 md5sum > DEBIAN/md5sums'
  run(['sh', '-c', script, 'sh', root])
}

function copyText(from: string, to: string): void {
  mkdirSync(dirname(to), { recursive: true })
  writeFileSync(to, readFileSync(join(FILES, from), 'utf8').replaceAll('\r\n', '\n'))
}

/** Sets fixed permissions, because those in a package must not depend on the builder's umask. */
function resetModes(folder: string): void {
  run(['chmod', '-R', 'u=rwX,go=rX,a-s', folder])
}

if (import.meta.main) {
  runMain(USAGE, () => {
    const flag = { type: 'boolean' } as const
    const { values } = parseArgs({
      options: { arch: { type: 'string', default: 'amd64,arm64' }, fast: flag, help: flag },
    })
    if (values.help) return say(USAGE)
    const arches = values.arch.split(',')
    checkPackageTools(arches)
    for (const script of ['build', 'stage:images']) run(['npm', 'run', script])
    const out = join(ROOT, 'build', 'packages')
    rmSync(out, { recursive: true, force: true })
    mkdirSync(out, { recursive: true })
    for (const arch of arches) buildServerPackages(arch, out, values.fast)
    say(`The packages are in ${relative(ROOT, out)}/:\n  ${readdirSync(out).join('\n  ')}`)
  })
}
