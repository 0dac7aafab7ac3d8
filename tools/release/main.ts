/** `npm run release`: everything that a version ships (docs/internals/releasing.md). */

import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { parseArgs } from 'node:util'
import type { ReleaseTarget } from './images.ts'
import { IMAGE_OPTIONS, IMAGE_USAGE, Images, STAND_INS, TARGETS } from './images.ts'
import { checkGitTag, inputsTag, isReleased } from './immutable.ts'
import { CHARTS, installYaml, packageChart, runbookOf, writeMonitoring } from './manifests.ts'
import { sha256Of } from './node-runtime.ts'
import { Failure, isInstalled, ROOT, run, runMain, say } from './programs.ts'
import { type Artifact, sbomOf } from './sbom.ts'
import { archesToPackage, buildServerPackages, serverArtifact } from './server-packages.ts'
import { filesOfOtherVersions, packageVersion } from './version.ts'

const OUT = join(ROOT, 'build', 'release')
const VERSION = packageVersion()

const USAGE = `npm run release -- [options]: writes version ${VERSION} to build/release/
${IMAGE_USAGE}
  --arch LIST           processors of the images and packages (default: amd64,arm64)
  --docs-url URL        where docs/ is published, for the runbook links of the alerts
  --no-packages         without the tarball and the .deb, which are built only on Debian or Ubuntu
  --kerberos            also the image with Kerberos; needs the network, and QEMU for other CPUs
  --stand-ins           also the images for other people's charts; needs the same`

runMain(USAGE, () => {
  const arch = { type: 'string', default: 'amd64,arm64' } as const
  const flag = { type: 'boolean' } as const
  const { values } = parseArgs({
    options: {
      ...IMAGE_OPTIONS,
      arch,
      'docs-url': { type: 'string' },
      'no-packages': flag,
      kerberos: flag,
      'stand-ins': flag,
      help: flag,
    },
  })
  if (values.help) return say(USAGE)
  const images = new Images(values, VERSION)
  const targets: ReleaseTarget[] = [...TARGETS]
  // The minimal image is cut out of the default base.
  if (values.base === undefined) targets.push('minimal')
  if (values.kerberos) targets.push('kerberos')
  if (values['stand-ins']) targets.push(...STAND_INS)
  const arches = values.arch.split(',')
  if (!isInstalled('helm')) throw new Failure('the charts need helm 3 or 4 on the PATH')
  const packaged = values['no-packages'] ? [] : archesToPackage(arches, say)
  const outdated = filesOfOtherVersions().join(', ')
  if (outdated !== '') {
    throw new Failure(`${outdated}: expected version ${VERSION}; \`npm run version\` writes it`)
  }
  const runbook = runbookOf(values['docs-url'])
  checkGitTag(VERSION)
  const inputs = inputsTag(images.base, arches)
  const missing =
    images.registry === undefined ? [] : targets.filter(each => !isReleased(images, each, inputs))
  writeRelease(images, targets, arches, packaged, runbook)
  say(`Version ${VERSION} is in ${relative(ROOT, OUT)}/:\n  ${readdirSync(OUT).join('\n  ')}`)
  if (images.registry === undefined) return
  // Push only after all builds have succeeded, so that a failed build doesn't leave an incomplete
  // version in the registry.
  for (const target of targets) {
    if (missing.includes(target))
      for (const tag of [inputs, VERSION]) images.push(target, arches, tag)
    else say(`Keeping ${images.nameOf(target)}, which was built from the same code`)
  }
  pushCharts(images, values['plain-http'] === true)
})

function writeRelease(
  images: Images,
  targets: readonly ReleaseTarget[],
  arches: readonly string[],
  packaged: readonly string[],
  runbook: string,
): void {
  rmSync(OUT, { recursive: true, force: true })
  mkdirSync(OUT, { recursive: true })
  say('Building the npm package')
  run(['npm', 'pack', '--pack-destination', OUT])
  run(['npm', 'run', 'stage:images'])
  for (const arch of packaged) buildServerPackages(arch, OUT)
  for (const target of targets) {
    images.build(target, arches, arch => {
      images.save(target, join(OUT, `zkcluster-${target}-${VERSION}-linux-${arch}.tar`))
    })
  }
  for (const chart of CHARTS) packageChart(chart, images, runbook, OUT)
  writeMonitoring(runbook, OUT)
  const install = installYaml(target => images.nameOf(target))
  writeFileSync(join(OUT, 'install.yaml'), install)
  const artifacts = [...artifactsOf(images, targets), ...packaged.map(serverArtifact)]
  const sbom = JSON.stringify(sbomOf(VERSION, artifacts), null, 2)
  writeFileSync(join(OUT, `zkcluster-${VERSION}.cdx.json`), `${sbom}\n`)
  const sums = readdirSync(OUT).map(name => `${sha256Of(join(OUT, name))}  ${name}\n`)
  writeFileSync(join(OUT, 'SHA256SUMS'), sums.join(''))
}

function artifactsOf(images: Images, targets: readonly ReleaseTarget[]): readonly Artifact[] {
  const { files } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as {
    files: readonly string[]
  }
  const packed = files.filter(file => file.startsWith('dist/')).map(file => join(ROOT, file))
  return [
    ...targets.map(target => ({
      type: 'container' as const,
      name: images.repositoryOf(target),
      folders: (TARGETS.some(each => each === target) ? [target] : ['node', target]).map(each =>
        join(ROOT, 'build', 'images', each),
      ),
      base: images.base,
    })),
    { type: 'library', name: 'zkcluster', folders: packed },
  ]
}

function pushCharts(images: Images, isPlainHttp: boolean): void {
  const charts = `oci://${images.registry}/charts`
  const flags = isPlainHttp ? ['--plain-http'] : []
  for (const chart of CHARTS) {
    say(`Pushing ${charts}/${chart}`)
    run(['helm', 'push', join(OUT, `${chart}-${VERSION}.tgz`), charts, ...flags])
  }
  const where = ['--version', VERSION, '--namespace zk-system --create-namespace', ...flags]
  say(`Install it:\n  helm install zk-operator ${charts}/zk-operator ${where.join(' ')}`)
}
