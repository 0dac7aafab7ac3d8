/**
 * `npm run release` and `npm run quickstart` with a registry in the cluster's network.
 * Add-ons: registry.
 */
import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import type { Sbom } from '../../../tools/release/sbom.ts'
import { packageVersion } from '../../../tools/release/version.ts'
import { poll } from '../../interop/harness/wait.ts'
import { command, kubectl } from '../harness/kube.ts'
import { removeEnsemble } from '../harness/members.ts'
import { removeOperator } from '../harness/no-operator.ts'
import { NAME, OPERATOR_NAMESPACE, ready } from '../harness/scenario-setup.ts'

const STATE = process.env['E2E_STATE'] ?? ''
const FOLDER = join(STATE, 'registry')
/** The address of the control plane. Nodes use it without TLS (test/e2e/cluster/node-init.sh). */
const HOST = `${process.env['E2E_NET'] ?? '198.18'}.0.1:5000`
const REGISTRY = `${HOST}/team`
const BASE = `${HOST}/base:24`
const OPTIONS = ['--registry', REGISTRY, '--plain-http', '--builder=buildah', '--base', BASE]
/** The packages for servers need downloads. test/docker/systemd.test.ts covers them. */
const RELEASE = ['run', 'release', '--', ...OPTIONS, '--no-packages']
const VERSION = packageVersion()
const ARCHES = ['amd64', 'arm64']

interface Manifest {
  readonly manifests: readonly { digest: string; platform: { architecture: string } }[]
  readonly config: { readonly digest: string }
}

interface ImageConfig {
  readonly architecture: string
  readonly config: { Healthcheck?: { Test: string[] }; Labels: Record<string, string> }
  readonly rootfs: { readonly diff_ids: readonly string[] }
}

async function fetched<T>(path: string): Promise<T> {
  const types = ['list.v2', 'v2'].map(v => `application/vnd.docker.distribution.manifest.${v}+json`)
  const response = await fetch(`http://${HOST}/v2/${path}`, { headers: { accept: types.join() } })
  assert.equal(response.status, 200, path)
  return (await response.json()) as T
}

async function configOf(repository: string, tag: string, arch: string): Promise<ImageConfig> {
  const { manifests } = await fetched<Manifest>(`${repository}/manifests/${tag}`)
  const digest = manifests.find(({ platform }) => platform.architecture === arch)?.digest
  const { config } = await fetched<Manifest>(`${repository}/manifests/${digest}`)
  return fetched(`${repository}/blobs/${config.digest}`)
}

function startRegistry(): ChildProcess {
  mkdirSync(FOLDER, { recursive: true })
  const storage = { filesystem: { rootdirectory: FOLDER } }
  const config = join(FOLDER, 'config.yaml')
  writeFileSync(config, JSON.stringify({ version: '0.1', http: { addr: HOST }, storage }))
  return spawn('docker-registry', ['serve', config], { stdio: 'ignore' })
}

/** One name for both processors, as the official image of Node.js has. */
async function pushBase(): Promise<void> {
  const store = `[storage]\ndriver="overlay"\ngraphroot="${STATE}/build/store"\nrunroot="${STATE}/build/run"\n`
  writeFileSync(join(FOLDER, 'storage.conf'), store)
  process.env['CONTAINERS_STORAGE_CONF'] = join(FOLDER, 'storage.conf')
  process.env['BUILDAH_ISOLATION'] = 'chroot'
  const parts = ARCHES.map(arch => `containers-storage:localhost/node-tiny:${arch}`)
  await command('buildah', 'manifest', 'create', 'base', ...parts)
  const flags = ['--all', '--rm', '--format=v2s2', '--tls-verify=false']
  await command('buildah', 'manifest', 'push', ...flags, 'base', `docker://${BASE}`)
}

function quickstart(...args: readonly string[]): Promise<string> {
  return command('npm', 'run', 'quickstart', '--', '--context=e2e', ...args)
}

void describe('a registry', () => {
  let registry: ChildProcess | undefined
  before(async () => {
    registry = startRegistry()
    await poll('the registry answers', () => fetched('').catch(() => undefined))
    await pushBase()
    await removeOperator()
  })

  after(async () => {
    registry?.kill()
    rmSync(FOLDER, { recursive: true, force: true })
    await removeOperator()
  })

  void test('gets the images of a release for both processors', async () => {
    await command('npm', ...RELEASE)
    for (const arch of ARCHES) {
      const base = await configOf('base', '24', arch)
      for (const target of ['node', 'operator']) {
        const image = await configOf(`team/zkcluster-${target}`, VERSION, arch)
        assert.equal(image.architecture, arch)
        assert.equal(image.rootfs.diff_ids[0], base.rootfs.diff_ids[0], `Node.js for ${arch}`)
        assert.equal(image.config.Labels['org.opencontainers.image.version'], VERSION)
        if (target === 'node')
          assert.equal(image.config.Healthcheck?.Test.at(-1), '/docker-healthcheck.sh')
      }
    }
  })

  void test('refuses a different build under the same version', async () => {
    const again = command('npm', ...RELEASE, '--arch=amd64')
    await assert.rejects(again, /already exists, and was built from different/)
  })

  void test('the files of the release have checksums and an SBOM', async () => {
    const checked = await command('sh', '-c', 'cd build/release && sha256sum -c SHA256SUMS')
    // Four images, two charts, install.yaml, three monitoring files, the npm package and the SBOM.
    assert.equal(checked.match(/: OK$/gm)?.length, 12)
    const sbom = readFileSync(`build/release/zkcluster-${VERSION}.cdx.json`, 'utf8')
    const names = (JSON.parse(sbom) as Sbom).components.map(({ name }) => name)
    for (const name of ['ws', 'preact', '@kubernetes/client-node', BASE]) {
      assert.ok(names.includes(name), name)
    }
    assert.ok(!names.includes('typescript'))
    const install = readFileSync('build/release/install.yaml', 'utf8')
    assert.ok(install.includes(`image: "${REGISTRY}/zkcluster-operator:${VERSION}"`))
  })

  void test('both charts install from there without values', async () => {
    const install = (name: string, chart: string, ...more: readonly string[]): Promise<string> => {
      const from = [`oci://${REGISTRY}/charts/${chart}`, '--version', VERSION, '--plain-http']
      return command('helm', 'install', name, ...from, ...more)
    }
    const where = ['--namespace', OPERATOR_NAMESPACE, '--create-namespace', '--wait']
    await install('zk-operator', 'zk-operator', ...where)
    await install(NAME, 'zk-cluster', `--set=fullnameOverride=${NAME}`)
    await ready(3)
    const image = await kubectl('get', `pod/${NAME}-0`, '-o=jsonpath={.spec.containers[0].image}')
    assert.equal(image, `${REGISTRY}/zkcluster-node:${VERSION}`)
    await command('helm', 'test', NAME)
    await command('helm', 'uninstall', NAME)
    await removeEnsemble()
  })

  void test('the quickstart leaves an operator alone that it has not installed', async () => {
    await assert.rejects(quickstart(...OPTIONS), /is not from the quickstart/)
    await assert.rejects(quickstart('--remove'), /is not from the quickstart/)
  })

  void test('the quickstart writes a znode in a named cluster, and removes itself', async () => {
    await removeOperator()
    assert.match(await quickstart(...OPTIONS), /read it through zk-1: hello/)
    await quickstart('--remove')
    assert.doesNotMatch(await kubectl('get', 'namespaces,crds'), /zk-system|quickstart|zkcluster/)
  })
})
