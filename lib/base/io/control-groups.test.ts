import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ControlGroup, CpuLimit } from './control-groups.ts'

const VERSION_2 = '30 24 0:26 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw\n'

function groupOf(...system: Parameters<typeof readerOf>): ControlGroup {
  return new ControlGroup(readerOf(...system))
}

function readerOf(membership: string, mounts: string, files: Record<string, string>) {
  const proc = new Map([
    ['/proc/self/cgroup', membership],
    ['/proc/self/mountinfo', mounts],
  ])
  return (path: string) => proc.get(path) ?? files[path.replace('/sys/fs/cgroup/', '')] ?? ''
}

test('version 2: the smallest memory.max or memory.high of all ancestors, as it is now', () => {
  const files = {
    'a.slice/memory.max': '500\n',
    'a.slice/memory.stat': 'anon 100\nfile 300\nsock 20\n',
    'a.slice/memory.high': 'max\n',
    'a.slice/zk.service/memory.max': 'max\n',
    'a.slice/zk.service/memory.stat': 'anon 9\nsock 4096\n',
  }
  const group = groupOf('0::/a.slice/zk.service\n', VERSION_2, files)
  assert.deepEqual([group.limitBytes(), group.socketBytes()], [500, 4096])
  files['a.slice/memory.high'] = '400\n'
  assert.equal(group.limitBytes(), 400)
  assert.deepEqual(
    group.limits().map(({ freeBytes }) => freeBytes()),
    [280],
  )
})

test('a container sees its own group at the top of the mount', () => {
  assert.equal(groupOf('0::/\n', VERSION_2, { 'memory.max': '300\n' }).limitBytes(), 300)
  const mounts = '9 8 0:3 /pods/p/c /sys/fs/cgroup/memory ro - cgroup cgroup rw,memory\n'
  const group = groupOf('4:memory:/pods/p/c\n0::/\n', VERSION_2 + mounts, {
    'memory/memory.limit_in_bytes': '9223372036854771712\n',
    'memory/memory.stat': 'rss 1\nhierarchical_memory_limit 200\n',
  })
  assert.equal(group.limitBytes(), 200)
})

test('the CPU limit is the smallest quota, in both versions', () => {
  const cores = (...system: Parameters<typeof readerOf>) =>
    new CpuLimit(readerOf(...system)).cores()
  const nested = { 'a/cpu.max': '50000 100000\n', 'a/b/cpu.max': 'max 100000\n' }
  assert.equal(cores('0::/a/b\n', VERSION_2, nested), 0.5)
  const mounts =
    '9 8 0:3 /p /sys/fs/cgroup/cpu ro - cgroup cgroup rw,cpu,cpuacct\n' +
    '9 8 0:4 /p /sys/fs/cgroup/cpuset ro - cgroup cgroup rw,cpuset\n'
  const withQuota = (quota: string) =>
    cores('3:cpuset:/x\n2:cpu,cpuacct:/p\n', mounts, {
      'cpu/cpu.cfs_quota_us': quota,
      'cpu/cpu.cfs_period_us': '100000\n',
    })
  assert.deepEqual(['10000\n', '-1\n'].map(withQuota), [0.1, Number.POSITIVE_INFINITY])
})

test('without control groups there is no limit', () => {
  assert.equal(groupOf('', '', {}).limitBytes(), Number.POSITIVE_INFINITY)
})

test('version 1 tells of a limit that a container cannot see, and the page cache is free', () => {
  const files: Record<string, string> = {
    '/proc/self/cgroup': '4:memory:/\n',
    '/proc/self/mountinfo': '1 2 0:3 / /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory\n',
    '/sys/fs/cgroup/memory/memory.limit_in_bytes': '1000\n',
    '/sys/fs/cgroup/memory/memory.stat':
      'hierarchical_memory_limit 700\ntotal_cache 500\ntotal_rss 100\ntotal_shmem 20\n',
  }
  const group = new ControlGroup(path => files[path] ?? '')
  assert.deepEqual([group.limitBytes(), group.limits()[0]?.freeBytes()], [700, 880])
})
