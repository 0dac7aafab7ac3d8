/** Random scripts. The same seed always gives the same steps. */
import { TestRandom } from '../../../lib/base/testing/random.ts'
import { AddWatchMode, CreateMode } from '../../../lib/wire/opcodes.ts'
import type { RawAcl } from '../../../lib/wire/records/data.ts'
import { acl, type CreateOptions, OPEN } from '../harness/client.ts'
import type { PartStep, RequestStep, Step, WatchLists } from './steps.ts'
import { type Script, SESSIONS } from './transcript.ts'

const STEPS = 250
const QUOTA_STEPS = 100
const NAMES = ['a', 'b', 'c']
const BAD_PATHS = ['a', '/a//b', '/a/', '/./a', '/a/..', '/a\u0001', '/zookeeper', '/', null]
const DIGEST = 'u:Jq7wMyA/w2Vd5WIDAKdu4OIIFEQ='

const ACLS: readonly (readonly RawAcl[] | null)[] = [
  [acl(1, 'world', 'anyone')],
  [acl(15, 'world', 'anyone')],
  [acl(30, 'world', 'anyone')],
  [acl(31, 'digest', DIGEST)],
  [acl(31, 'digest', DIGEST), acl(1, 'world', 'anyone')],
  [acl(31, 'auth', '')],
  [acl(31, 'ip', '127.0.0.1')],
  [acl(31, 'ip', '10.0.0.0/8'), acl(5, 'world', 'anyone')],
  [acl(31, 'world', 'other')],
  [acl(31, 'nonsense', 'x')],
  [acl(31, 'world', 'anyone'), acl(31, 'world', 'anyone')],
  [],
  null,
]

/** `steps` requests of three sessions, all below one root znode. */
export function randomScript(seed: number, steps: number = STEPS): Script {
  const draw = new Draw(seed)
  // Two levels, so that sequential siblings of the root are still below this seed's znode.
  const outer = `/seed${seed}`
  const root = `${outer}/r`
  const first: Step[] = [outer, root].map(path => ({ session: 0, do: 'create', path }))
  const more = Array.from({ length: steps }, () => draw.step(root))
  return { name: `seed ${seed}`, steps: [...first, ...more] }
}

/** One session with quotas that are set, changed and deleted. */
export function quotaScript(seed: number, steps: number = QUOTA_STEPS): Script {
  const draw = new Draw(seed)
  const root = `/quota${seed}`
  const quota = `/zookeeper/quota${root}`
  const paths = [root, quota, `${quota}/a`]
  const first: Step[] = paths.map(path => ({ session: 0, do: 'create', path }))
  const more = Array.from({ length: steps }, () => ({
    session: 0,
    ...draw.quotaRequest(root, quota),
  }))
  return { name: `quotas, seed ${seed}`, steps: [...first, ...more] }
}

class Draw {
  readonly #random: TestRandom

  constructor(seed: number) {
    this.#random = new TestRandom(seed)
  }

  step(root: string): Step {
    const session = this.#random.int(SESSIONS)
    const kind = this.#random.int(100)
    if (kind < 2) return { session, do: 'close' }
    if (kind < 4) return { session, do: 'reattach', wrongPassword: this.#random.oneIn(4) }
    if (kind < 5) return { session, do: 'connect' }
    if (kind < 15) {
      const length = 2 + this.#random.int(6)
      return {
        session,
        do: 'burst',
        requests: Array.from({ length }, () => this.#safe(root)),
      }
    }
    return { session, ...this.#request(root) }
  }

  /**
   * Quotas apply to the root and to its child `a`. Znodes below both count towards the nearer
   * quota.
   */
  quotaRequest(root: string, quotas: string): RequestStep {
    const path = root + this.#random.pick(['', '/a', '/b', '/a/x', '/a/y', '/b/z'])
    const quota = quotas + this.#random.pick(['', '/a'])
    const data = 'x'.repeat(this.#random.int(12))
    const kind = this.#random.int(20)
    if (kind < 6) return { do: 'create', path, data: this.#random.pick([data, null]) }
    if (kind < 11) return { do: 'setData', path, data, version: -1 }
    if (kind < 13) return { do: 'delete', path, version: -1 }
    if (kind < 14) {
      const parts: PartStep[] = [
        { do: 'create', path, data },
        // A second write below the quota would show a known difference (behaviour 113).
        { do: 'setData', path: quotas, data, version: -1 },
      ]
      return { do: 'multi', parts }
    }
    const leaf = this.#random.pick(['zookeeper_limits', 'zookeeper_stats'])
    const limits = this.#limits()
    if (kind < 16) return { do: 'create', path: `${quota}/${leaf}`, data: limits }
    if (kind < 18) {
      return { do: 'setData', path: `${quota}/zookeeper_limits`, data: limits, version: -1 }
    }
    if (kind < 19) return { do: 'delete', path: `${quota}/${leaf}`, version: -1 }
    return { do: 'getData', path: `${quota}/zookeeper_stats`, watch: false }
  }

  #limits(): string {
    const limit = (below: number): number => (this.#random.oneIn(2) ? -1 : this.#random.int(below))
    const soft = `count=${limit(6)},bytes=${limit(14)}`
    const bytes = this.#random.oneIn(2) ? '' : `;byteHardLimit=${this.#random.int(14)}`
    const count = this.#random.oneIn(2) ? '' : `;countHardLimit=${this.#random.int(6)}`
    return bytes + count === '' ? soft : `${soft}=${bytes}${count}`
  }

  #request(root: string): RequestStep {
    const kind = this.#random.int(40)
    if (kind < 2) return this.#rare(root)
    if (kind > 4) return this.#safe(root)
    const [path, acl, version] = [this.#path(root), this.#acl(), this.#version()]
    return { do: 'setAcl', path, acl, version }
  }

  /**
   * Requests whose outcome in a burst is always the same. This excludes requests that close the
   * connection, and setACL: until Apache applies a new ACL, it checks the requests behind it
   * against the old one.
   */
  #safe(root: string): RequestStep {
    const kind = this.#random.int(97)
    if (kind < 40) return this.#write(root)
    if (kind < 75) return this.#read(root)
    if (kind < 85) return this.#watch(root)
    return this.#multi(root)
  }

  #write(root: string): RequestStep {
    const path = this.#path(root)
    const kind = this.#random.int(11)
    if (kind < 3) return { do: 'create', path, ...this.#options() }
    if (kind < 5) return { do: 'create2', path, ...this.#options() }
    if (kind < 6) return { do: 'delete', path, version: this.#version() }
    if (kind < 8) {
      return { do: 'setData', path, data: this.#data(), version: this.#version() }
    }
    if (kind < 10) return { do: 'createContainer', path, data: this.#data() }
    return { do: 'createTtl', path, ...this.#ttlOptions() }
  }

  /** Only TTL modes: with other modes Apache would log a transaction that it cannot replay. */
  #ttlOptions(): CreateOptions {
    const { persistentWithTtl, persistentSequentialWithTtl } = CreateMode
    const flags = this.#random.pick([persistentWithTtl, persistentSequentialWithTtl])
    return {
      flags,
      ttl: this.#random.pick([100_000n, 1n << 39n, 0n, -1n, 1n << 40n]),
      acl: this.#acl(),
    }
  }

  #read(root: string): RequestStep {
    const path = this.#path(root)
    const watch = this.#random.oneIn(2)
    const kind = this.#random.int(12)
    if (kind < 3) return { do: 'exists', path, watch }
    if (kind < 6) return { do: 'getData', path, watch }
    if (kind < 8) return { do: 'getChildren', path, watch }
    if (kind < 9) return { do: 'getChildren2', path, watch }
    if (kind < 10) return { do: 'getAcl', path }
    if (kind < 11) return { do: 'getAllChildrenNumber', path }
    return { do: 'getEphemerals', path }
  }

  #watch(root: string): RequestStep {
    // Only our server refuses null (allowed.ts). In a burst that difference could not be told from
    // others.
    const path = this.#path(root) ?? root
    const kind = this.#random.int(8)
    if (kind < 2) return { do: 'addWatch', path, type: AddWatchMode.persistent }
    if (kind < 4) return { do: 'addWatch', path, type: AddWatchMode.persistentRecursive }
    if (kind < 5) return { do: 'checkWatches', path, type: this.#random.int(7) }
    if (kind < 6) return { do: 'removeWatches', path, type: this.#random.int(7) }
    return { do: this.#random.oneIn(2) ? 'setWatches' : 'setWatches2', ...this.#lists(root) }
  }

  #lists(root: string): WatchLists {
    const some = () => Array.from({ length: this.#random.int(3) }, () => this.#goodPath(root))
    const [data, exist, child] = [some(), some(), some()]
    return {
      ago: this.#random.int(30),
      data,
      exist,
      child,
      persistent: some(),
      persistentRecursive: some(),
    }
  }

  #multi(root: string): RequestStep {
    const length = this.#random.int(5)
    if (this.#random.oneIn(4)) {
      const reads = Array.from(
        { length },
        (): PartStep => ({
          do: this.#random.oneIn(2) ? 'getData' : 'getChildren',
          path: this.#goodPath(root),
          watch: this.#random.oneIn(2),
        }),
      )
      return { do: 'multiRead', parts: reads }
    }
    return { do: 'multi', parts: Array.from({ length }, () => this.#part(root)) }
  }

  #part(root: string): PartStep {
    const path = this.#path(root) ?? `${root}/a`
    const kind = this.#random.int(21)
    if (kind < 8) {
      // An Apache learner answers no more writes after a null ACL.
      const options = this.#options()
      const acl = options.acl ?? OPEN
      return { do: kind < 6 ? 'create' : 'create2', path, ...options, acl }
    }
    if (kind < 9) return { do: 'createContainer', path }
    if (kind === 20) {
      // In a multi, any mode is allowed.
      const flags = this.#random.pick([0, 1, 2, 4, 5, 5, 6, 7])
      return { do: 'createTtl', path, ...this.#ttlOptions(), flags, acl: OPEN }
    }
    if (kind < 12) return { do: 'delete', path, version: this.#version() }
    if (kind < 15) {
      return { do: 'setData', path, data: this.#data(), version: this.#version() }
    }
    if (kind < 19) return { do: 'check', path, version: this.#version() }
    return { do: 'getData', path }
  }

  #rare(root: string): RequestStep {
    const kind = this.#random.int(9)
    if (kind < 4) return { do: 'auth', scheme: 'digest', auth: 'u:p' }
    if (kind < 5) return { do: 'whoAmI' }
    if (kind < 6) return { do: 'sync', path: this.#path(root) }
    if (kind < 7) return { do: 'ping' }
    if (kind < 8) return { do: 'auth', scheme: 'foo', auth: 'x' }
    return { do: 'raw', type: 13 + this.#random.int(200) * 200, body: '000000' }
  }

  #goodPath(root: string): string {
    let path = root
    const depth = this.#random.int(4)
    for (let i = 0; i < depth; i++) path += `/${this.#random.pick(NAMES)}`
    return path
  }

  #path(root: string): string | null {
    if (this.#random.oneIn(25)) {
      const bad = this.#random.pick(BAD_PATHS)
      // All seeds share the built-in znodes. Only the fixed scripts read them.
      return bad === '/' || bad === '/zookeeper' ? `${root}${bad}` : bad
    }
    return this.#goodPath(root)
  }

  #options(): CreateOptions {
    const flags = this.#random.oneIn(3) ? 1 + this.#random.int(7) : CreateMode.persistent
    return { data: this.#data(), acl: this.#acl(), flags }
  }

  #data(): string | null {
    return this.#random.pick([null, '', 'x', 'some bytes', '\u00e4\u20ac'])
  }

  #acl(): readonly RawAcl[] | null {
    return this.#random.oneIn(5) ? this.#random.pick(ACLS) : OPEN
  }

  #version(): number {
    return this.#random.pick([-1, -1, -1, 0, 0, 1, 2, 3, -2])
  }
}
