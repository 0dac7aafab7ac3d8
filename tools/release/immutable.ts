/**
 * Makes sure that an image tag always refers to the same code. Kubernetes doesn't restart pods when
 * only the image behind a tag changes, so such an upgrade would report success and do nothing.
 */
import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { sourceDigest } from '../source-digest.ts'
import type { Images, ReleaseTarget } from './images.ts'
import { Failure, ROOT, run } from './programs.ts'

const RAISE = 'Raise the version first, for example with: npm version patch --no-git-tag-version'

/** Throws Failure if git has a tag for this version, and the working tree differs from it. */
export function checkGitTag(version: string, folder: string = ROOT): void {
  const git = (...args: readonly string[]): string => run(['git', '-C', folder, ...args])
  const tag = `refs/tags/v${version}`
  try {
    git('rev-parse', '--verify', tag)
  } catch {
    // The version is new, or this is no git repository.
    return
  }
  if (git('diff', '--name-only', tag, '--') === '') return
  throw new Failure(`The tag v${version} has different code than this folder. ${RAISE}`)
}

/**
 * Returns a second tag for each released image, which is a hash of the inputs of its build. Builds
 * aren't reproducible, so only this tag shows whether an image in the registry was built from the
 * same code.
 */
export function inputsTag(base: string, arches: readonly string[]): string {
  const inputs = [sourceDigest(), readFileSync(join(ROOT, 'Dockerfile'), 'utf8'), base, arches]
  return `inputs-${createHash('sha256').update(JSON.stringify(inputs)).digest('hex').slice(0, 16)}`
}

/**
 * Whether an earlier run has pushed this image. Throws Failure if the registry has an image with
 * the same tag that was built from different code.
 */
export function isReleased(
  images: Pick<Images, 'nameOf' | 'manifestOf'>,
  target: ReleaseTarget,
  inputs: string,
): boolean {
  const name = images.nameOf(target)
  const released = images.manifestOf(name)
  if (released === undefined) return false
  if (released === images.manifestOf(images.nameOf(target, inputs))) return true
  throw new Failure(
    `${name} already exists, and was built from different code or options. ${RAISE}`,
  )
}
