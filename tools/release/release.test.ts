/**
 * The parts of a release that need no builder. test/e2e/lifecycle/release.test.ts runs all of it.
 */
import { deepEqual, equal, match, throws } from 'node:assert/strict'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { noticesOf } from '../notices.ts'
import { registryOf, STAND_INS, TARGETS } from './images.ts'
import { checkGitTag, isReleased } from './immutable.ts'
import { installYaml, runbookOf } from './manifests.ts'
import { ROOT, run } from './programs.ts'
import { sbomOf } from './sbom.ts'
import { archesToPackage, checkPackageTools } from './server-packages.ts'
import { filesOfOtherVersions, versionsIn } from './version.ts'

test('charts, manifests, the Dockerfile and the manual have the version of package.json', () => {
  deepEqual(filesOfOtherVersions(), [], 'run: node tools/release/version.ts')
})

test('versions are found in sample output and chart values, but not in prose', () => {
  deepEqual(versionsIn('1  zk1:2181  leader  0  0x100000002  1        zkcluster 1.2.3'), ['1.2.3'])
  deepEqual(versionsIn('image: {repository: zkcluster-as-bitnami, tag: 1.2.3}'), ['1.2.3'])
  deepEqual(versionsIn('app.kubernetes.io/version: 1.2.3'), ['1.2.3'])
  deepEqual(versionsIn('Before zkcluster 1.2.3, use {repository: zookeeper, tag: 3.9.3}.'), [])
})

test('install.yaml gets the names of both images', () => {
  const names = installYaml(target => `r.example/${target}:1`).match(/"\S*(node|operator):\S+"/g)
  deepEqual(new Set(names), new Set(['"r.example/operator:1"', '"r.example/node:1"']))
})

test('a registry is a host and a path', () => {
  equal(registryOf({ registry: 'registry.example/team/' }), 'registry.example/team')
  equal(registryOf({ registry: 'localhost:5000' }), 'localhost:5000')
  for (const registry of ['https://registry.example', 'team', 'registry.example/Team', '']) {
    throws(() => registryOf({ registry }), /expected a host/, registry)
  }
})

test('the SBOM lists staged and bundled packages once each', t => {
  const folder = mkdtempSync(join(tmpdir(), 'sbom-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const files = {
    'package.json': '{"name":"zkcluster","version":"1.0.0"}',
    'node_modules/@a/b/package.json': '{"name":"@a/b","version":"1.2.3","license":"MIT"}',
    'node_modules/@a/b/esm/package.json': '{"type":"module"}',
    'node_modules/@a/b/node_modules/c/package.json': '{"name":"c","version":"4.5.6"}',
    'one/NOTICES.txt': noticesOf(ROOT, ['node_modules/ws/a.js', 'node_modules/node-forge/a.js']),
    'two/NOTICES.txt': noticesOf(ROOT, ['node_modules/ws/a.js']),
  }
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), text)
  }
  const image = { type: 'container', name: 'image', folders: [folder], base: 'base' } as const
  const { components, dependencies } = sbomOf('1.0.0', [image])
  const names = components.map(({ name }) => name)
  deepEqual(names, ['image', 'c', '@a/b', 'node-forge', 'ws', 'base'])
  equal(components[2]?.purl, 'pkg:npm/%40a/b@1.2.3')
  deepEqual(components[3]?.licenses, [{ expression: '(BSD-3-Clause OR GPL-2.0)' }])
  equal(dependencies[1]?.dependsOn.length, 5)
})

test('a new version reaches the names of all images', () => {
  for (const target of [...TARGETS, ...STAND_INS, 'kerberos', 'minimal']) {
    const text = `zkcluster-${target}:1.2.3 zkcluster-${target}-1.2.3-linux-amd64.tar`
    deepEqual(versionsIn(text), ['1.2.3', '1.2.3'], target)
  }
})

test('a version with a git tag is only released from the code of that tag', t => {
  const folder = mkdtempSync(join(tmpdir(), 'tagged-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const settings = ['user.name=test', 'user.email=test@example.com', 'commit.gpgSign=false']
  const git = (...args: string[]) =>
    run(['git', '-C', folder, ...settings.flatMap(each => ['-c', each]), ...args])
  writeFileSync(join(folder, 'code'), 'one')
  git('init')
  git('add', 'code')
  git('commit', '-m', 'one')
  git('update-ref', 'refs/tags/v1.0.0', 'HEAD')
  checkGitTag('1.0.0', folder)
  writeFileSync(join(folder, 'code'), 'another')
  throws(() => checkGitTag('1.0.0', folder), /v1\.0\.0 has different code/)
  checkGitTag('1.0.1', folder)
})

test('a version in the registry is kept if it has the same inputs, and refused otherwise', () => {
  const ask = (tags: Record<string, string>) =>
    isReleased(
      { nameOf: (_, tag?: string) => tag ?? 'version', manifestOf: tag => tags[tag] },
      'node',
      'inputs',
    )
  equal(ask({}), false)
  equal(ask({ inputs: 'a' }), false)
  equal(ask({ inputs: 'a', version: 'a' }), true)
  throws(() => ask({ version: 'b' }), /already exists/)
  throws(() => ask({ inputs: 'a', version: 'b' }), /already exists/)
})

test('the runbook lies below the published docs', () => {
  equal(runbookOf('https://example.com/v1/'), 'https://example.com/v1/troubleshooting/alerts.md')
  throws(() => runbookOf('example.com/docs'), /expected an http/)
})

test('a release skips the packages for servers on a machine without the tools of Debian', t => {
  const folder = mkdtempSync(join(tmpdir(), 'release-tools-'))
  const path = process.env['PATH']
  t.after(() => {
    process.env['PATH'] = path
    rmSync(folder, { recursive: true })
  })
  process.env['PATH'] = folder
  const told: string[] = []
  const choose = () => archesToPackage(['arm64'], line => told.push(line))
  deepEqual(choose(), [])
  match(told.splice(0).join(), /^Skipping the \.deb.*dpkg-deb/)
  throws(() => checkPackageTools(['arm64']), /needs dpkg-deb/)

  for (const tool of ['dpkg-deb', 'apt-get']) writeFileSync(join(folder, tool), '')
  deepEqual([choose(), told], [['arm64'], []])
})
