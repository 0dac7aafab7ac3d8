/** Builds, saves and pushes the images with buildah, podman or docker. */
import { rmSync } from 'node:fs'
import { Failure, isInstalled, run, say } from './programs.ts'
import { packageVersion } from './version.ts'

export const TARGETS = ['node', 'operator'] as const
export type Target = (typeof TARGETS)[number]
export const STAND_INS = ['as-bitnami', 'as-official'] as const
/**
 * The images of a release. Building the last three needs the network and, for another processor
 * architecture, an emulator.
 */
export type ReleaseTarget = Target | 'minimal' | 'kerberos' | (typeof STAND_INS)[number]

/**
 * The supported image builders. The first installed one is the default. The first two need no
 * daemon.
 */
const BUILDERS: readonly string[] = ['buildah', 'podman', 'docker']

export interface ImageOptions {
  readonly builder?: string | undefined
  readonly base?: string | undefined
  readonly registry?: string | undefined
  readonly 'plain-http'?: boolean | undefined
}

export const IMAGE_OPTIONS = {
  builder: { type: 'string' },
  base: { type: 'string' },
  registry: { type: 'string' },
  'plain-http': { type: 'boolean' },
} as const

export const IMAGE_USAGE = `  --registry HOST/PATH  push there; log in with the builder first
  --plain-http          the registry has no TLS
  --builder NAME        buildah, podman or docker (default: the first that is installed)
  --base IMAGE          another base image with Node.js 24.9 or newer`

/** The Dockerfile derives its default bases from this image. */
const BASE = 'docker.io/library/node:26-trixie-slim'

/**
 * Matches the errors that mean that an image is not in the registry. Some registries deny access to
 * a repository that doesn't exist yet. If the login is really missing, the push fails afterwards.
 */
const NOT_THERE = /(manifest|name) unknown|no such manifest|not found|denied|unauthorized/i

export function builderOf({ builder }: ImageOptions): string | undefined {
  if (builder === undefined) return BUILDERS.find(isInstalled)
  if (BUILDERS.includes(builder) && isInstalled(builder)) return builder
  throw new Failure(`--builder ${builder}: expected an installed one of ${BUILDERS.join(', ')}`)
}

/**
 * The registry's prefix, without a slash at its end. Throws Failure if images cannot have this
 * prefix.
 */
export function registryOf({ registry }: ImageOptions): string | undefined {
  const prefix = registry?.replace(/\/+$/, '')
  // The host must have a dot or a port. Otherwise image builders read it as a user name on Docker
  // Hub.
  const form = /^(localhost|[\w-]+(\.[\w-]+)+|[\w.-]+:\d+)(\/[a-z\d][a-z\d._-]*)*$/
  if (prefix === undefined || form.test(prefix)) return prefix
  throw new Failure(
    `--registry ${registry}: expected a host without a scheme, and a path in lower case, ` +
      'such as registry.example/team',
  )
}

export class Images {
  readonly base: string
  readonly registry: string | undefined
  readonly #builder: string
  readonly #tag: string
  readonly #isPlainHttp: boolean

  constructor(options: ImageOptions, tag: string) {
    const builder = builderOf(options)
    if (builder === undefined) throw new Failure(`images need one of ${BUILDERS.join(', ')}`)
    this.base = options.base ?? BASE
    this.registry = registryOf(options)
    this.#builder = builder
    this.#tag = tag
    this.#isPlainHttp = options['plain-http'] === true
  }

  /**
   * The image's name without a tag. Without a registry, the name gets Docker Hub's prefix, so that
   * all builders and container runtimes use the same name.
   */
  repositoryOf(target: ReleaseTarget): string {
    return `${this.registry ?? 'docker.io/library'}/zkcluster-${target}`
  }

  /** The image's full name, which is the same for all processors. */
  nameOf(target: ReleaseTarget, tag: string = this.#tag): string {
    return `${this.repositoryOf(target)}:${tag}`
  }

  /**
   * Builds the image for each processor architecture from the staged files. `use` is called after
   * each build, while that image has the name that `nameOf` returns.
   */
  build(target: ReleaseTarget, arches: readonly string[], use?: (arch: string) => void): void {
    // Use Docker's image format, because the OCI format has no HEALTHCHECK. With docker, turn off
    // provenance records, which would turn the image into an index.
    const format = this.#isDocker ? ['--provenance=false'] : ['--format=docker', ...this.#tls]
    const base = this.base === BASE ? [] : [`BASE=${this.base}`]
    const builder = `BUILDPLATFORM=linux/${process.arch === 'x64' ? 'amd64' : process.arch}`
    // buildah 1.28 doesn't define the platform of the stages that run on this machine.
    const own = this.#isDocker ? [] : [builder]
    const values = [...base, ...own, `VERSION=${packageVersion()}`, `REVISION=${revision()}`]
    const args = values.map(each => `--build-arg=${each}`)
    const flags = [...format, ...args, `--target=${target}`, '--build-context=content=build/images']
    const name = this.nameOf(target)
    for (const arch of arches) {
      say(`Building ${name} for ${arch} with ${this.#builder}`)
      this.#run('build', ...flags, `--platform=linux/${arch}`, `--tag=${name}-${arch}`, '.')
      if (use === undefined) continue
      this.#run('tag', `${name}-${arch}`, name)
      use(arch)
    }
  }

  /** Writes the image that was built last, for `docker load`. */
  save(target: ReleaseTarget, path: string): void {
    const name = this.nameOf(target)
    rmSync(path, { force: true })
    if (this.#builder === 'buildah') this.#run('push', name, `docker-archive:${path}:${name}`)
    else this.#run('save', `--output=${path}`, name)
  }

  /** Pushes the built images under one name. */
  push(target: ReleaseTarget, arches: readonly string[], tag?: string): void {
    const name = this.nameOf(target, tag)
    const parts = arches.map(arch => `${this.nameOf(target)}-${arch}`)
    say(`Pushing ${name}`)
    if (this.#isDocker) {
      for (const part of parts) this.#run('push', part)
      this.#run('manifest', 'create', '--amend', ...this.#insecure, name, ...parts)
      this.#run('manifest', 'push', '--purge', ...this.#insecure, name)
      return
    }
    this.#withList(list => {
      for (const part of parts) this.#run('manifest', 'add', list, `containers-storage:${part}`)
      this.#run(
        'manifest',
        'push',
        '--all',
        '--format=v2s2',
        ...this.#tls,
        list,
        `docker://${name}`,
      )
    })
  }

  /** The manifest list that the registry has under this name, or undefined if it has none. */
  manifestOf(name: string): string | undefined {
    try {
      if (this.#isDocker) return this.#run('manifest', 'inspect', ...this.#insecure, name)
      // In buildah 1.28, `manifest inspect` can't reach a registry without TLS.
      return this.#withList(list => {
        this.#run('manifest', 'add', '--all', ...this.#tls, list, `docker://${name}`)
        return this.#run('manifest', 'inspect', list)
      })
    } catch (error) {
      if (error instanceof Failure && NOT_THERE.test(error.message)) return undefined
      throw error
    }
  }

  #withList<T>(use: (list: string) => T): T {
    const list = `localhost/zkcluster-list-${process.pid}`
    this.#run('manifest', 'create', list)
    try {
      return use(list)
    } finally {
      this.#run('manifest', 'rm', list)
    }
  }

  get #isDocker(): boolean {
    return this.#builder === 'docker'
  }

  get #insecure(): readonly string[] {
    return this.#isPlainHttp ? ['--insecure'] : []
  }

  get #tls(): readonly string[] {
    return this.#isPlainHttp ? ['--tls-verify=false'] : []
  }

  #run(...args: readonly string[]): string {
    return run([this.#builder, ...args])
  }
}

/** The commit, or `unknown` outside a git repository. */
function revision(): string {
  try {
    return run(['git', 'describe', '--always', '--dirty', '--abbrev=40', '--exclude=*']).trim()
  } catch {
    return 'unknown'
  }
}
