/** Deleting what was listed, and setting the ACLs of a subtree, while other clients change it. */
import { deepEqual, equal, rejects } from 'node:assert/strict'
import { after, test } from 'node:test'
import { startServer } from '../../node/io/dev/testing.ts'
import { DELETE_BATCH } from '../subtree/delete.ts'
import { deleteListed, listSubtrees } from '../subtree/listing.ts'
import { setSubtreeAcl } from '../subtree/set-acl.ts'
import { connect, digestAcl, OPEN, op, Perms } from './index.ts'

const server = await startServer()
const zk = await connect(server.connectString)
after(async () => {
  await zk.close()
  await server.stop()
})

async function create(...paths: readonly string[]): Promise<void> {
  await zk.multi(paths.map(path => op.create(path)))
}

/** Queues `write` right before the first batch is deleted. */
function beforeDeleting(write: () => Promise<unknown>) {
  let isDue = true
  const progress = (what: string): void => {
    if (what !== 'deleting' || !isDue) return
    isDue = false
    void write()
  }
  return { zk, progress }
}

test('znodes that have changed their data, or are gone, do not stop a deletion', async () => {
  await create('/gone', '/gone/a', '/gone/b', '/gone/c', '/also')
  await zk.create('/gone/unreadable', null, { acl: [digestAcl('ann', 'secret')] })
  const listing = await listSubtrees({ zk }, ['/gone', '/also', '/never'])
  equal(listing.znodes.size, 6)
  await zk.multi([op.delete('/gone/a'), op.setData('/gone/b', 'new'), op.delete('/also')])
  await deleteListed(
    beforeDeleting(() => zk.delete('/gone/c')),
    listing,
  )
  equal(await zk.exists('/gone'), undefined)
})

test('a znode that is created or replaced during a deletion stays', async () => {
  const changes = {
    '/added': [op.create('/added/new')],
    '/replaced': [op.delete('/replaced/0000'), op.create('/replaced/0000')],
  }
  for (const [top, change] of Object.entries(changes)) {
    const names = Array.from({ length: DELETE_BATCH + 1 }, (_, i) => String(i).padStart(4, '0'))
    await create(top, ...names.map(name => `${top}/${name}`))
    const walk = beforeDeleting(() => zk.multi(change))
    await rejects(
      deleteListed(walk, await listSubtrees({ zk }, [top])),
      /Another client has created .*; 1,000 of 1,002 znodes are deleted/,
    )
    equal((await zk.exists(change.at(-1)!.path))?.version, 0)
  }
})

test('nothing is deleted if one of several subtrees may not be deleted', async () => {
  await create('/free', '/kept', '/kept/a')
  await zk.setAcl('/kept', [{ ...OPEN[0]!, perms: Perms.read }])
  const listing = await listSubtrees({ zk }, ['/kept', '/free'])
  await rejects(deleteListed({ zk }, listing), /noAuth\); nothing was deleted$/)
  deepEqual(await listSubtrees({ zk }, listing.tops), listing)
})

test("a subtree's ACL also reaches a znode that is created while it is set", async () => {
  await create('/acl', '/acl/a')
  const acl = [{ ...OPEN[0]!, perms: Perms.read }]
  const changed = await setSubtreeAcl({ zk }, '/acl', async path => {
    if (path === '/acl') await create('/acl/late')
    await zk.setAcl(path, acl)
  })
  deepEqual([changed, (await zk.getAcl('/acl/late')).acl], [3, acl])
})
