/** What this process may do. Root in a container may do much less than root on a machine. */
import { spawnSync } from 'node:child_process'
import { accessSync, constants } from 'node:fs'
import { readSystemFile } from '../../../lib/base/io/control-groups.ts'

const CAP_NET_ADMIN = 1n << 12n

/** Returns the reason to skip a test. CI sets the variable, so that it can't pass by skipping. */
export function skipBecause(reason: string): string {
  if (process.env['PRIVILEGED_TESTS'] !== 'required') return reason
  throw new Error(`PRIVILEGED_TESTS=required, but this test cannot run: ${reason}`)
}

/** Whether this process can configure networks. A trial would need `ip`, which may be missing. */
export function hasNetAdmin(): boolean {
  const effective = /^CapEff:\s*(\w+)/m.exec(readSystemFile('/proc/self/status'))?.[1] ?? '0'
  return (BigInt(`0x${effective}`) & CAP_NET_ADMIN) !== 0n
}

/** Undefined if this process can mount file systems. The trial leaves no mount behind. */
export function checkMountSupport(): string | undefined {
  const { status } = spawnSync('unshare', ['--mount', 'mount', '-t', 'tmpfs', 'none', '/tmp'])
  return status === 0 ? undefined : skipBecause('mounts need Linux and CAP_SYS_ADMIN')
}

/** Undefined if this process can write a device, or a folder of control groups. */
export function checkWritable(path: string): string | undefined {
  try {
    accessSync(path, constants.W_OK)
    return undefined
  } catch {
    return skipBecause(`${path} is missing or not writable`)
  }
}
