import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ControlGroup } from './control-groups.ts'

const VERSION_2 = '30 24 0:26 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw\n'

function groupOf(membership: string, mounts: string, files: Record<string, string>): ControlGroup {
  const proc = new Map([
    ['/proc/self/cgroup', membership],
    ['/proc/self/mountinfo', mounts],
  ])
  return new ControlGroup(
    path => proc.get(path) ?? files[path.replace('/sys/fs/cgroup/', '')] ?? '',
  )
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

test('without control groups there is no limit', () => {
  assert.equal(groupOf('', '', {}).limitBytes(), Number.POSITIVE_INFINITY)
})
