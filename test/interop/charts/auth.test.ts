/** The values `auth.*`, which are those of a widely used chart. */

import { deepEqual, rejects } from 'node:assert/strict'
import { test } from 'node:test'
import { objectAt } from '../../../operator/api/read.ts'
import { only, type Rendered, render } from './render.ts'

function rendered(auth: object): Promise<readonly Rendered[]> {
  return render('zookeeper', 'zk-cluster', [], ['--set-json', `auth=${JSON.stringify(auth)}`])
}

function named(objects: readonly Rendered[], kind: string, field: string): object {
  const found = objects.filter(object => object.kind === kind)
  return Object.fromEntries(found.map(each => [each.metadata.name, Reflect.get(each, field)]))
}

test('users and passwords become ZkUsers and Secrets', async () => {
  const users = { serverUsers: 'kafka, Solr_1', serverPasswords: 'one,two' }
  const learner = { learnerUser: 'zk', learnerPassword: 'three' }
  const objects = await rendered({
    client: { enabled: true, clientUser: 'kafka', clientPassword: 'one', ...users },
    quorum: { enabled: true, ...learner, serverUsers: 'zk', serverPasswords: 'three' },
  })
  deepEqual(only(objects, 'ZkCluster').spec?.['auth'], {
    required: false,
    closeRoot: true,
    rootUsers: ['kafka', 'Solr_1'],
    members: {
      username: 'zk',
      password: { secretName: 'zookeeper-quorum-auth', key: 'quorum-learner-password' },
    },
  })
  deepEqual(named(objects, 'Secret', 'data'), {
    'zookeeper-client-auth': { 'client-password': btoa('one'), 'server-password': btoa('one,two') },
    'zookeeper-quorum-auth': { 'quorum-learner-password': btoa('three') },
  })
  const password = { secretName: 'zookeeper-client-auth', key: 'server-password' }
  deepEqual(Object.values(named(objects, 'ZkUser', 'spec')), [
    { cluster: 'zookeeper', username: 'kafka', password: { ...password, index: 0 } },
    { cluster: 'zookeeper', username: 'Solr_1', password: { ...password, index: 1 } },
  ])
})

test('with an existing Secret, or without passwords, the chart creates no Secret', async () => {
  const client = { enabled: true, serverUsers: 'a', existingSecret: '{{ .Release.Name }}-own' }
  const objects = await rendered({ client, quorum: { enabled: true } })
  deepEqual(named(objects, 'Secret', 'data'), {})
  const password = { secretName: 'zookeeper-own', key: 'server-password', index: 0 }
  deepEqual(named(objects, 'ZkUser', 'spec'), {
    'zookeeper-user-a': { cluster: 'zookeeper', username: 'a', password },
  })
})

test('a missing password is refused', async () => {
  const client = { enabled: true, serverUsers: 'a,b', serverPasswords: 'one' }
  await rejects(rendered({ client }), /has 1 passwords; expected one for each of the 2/)
})

test('an adoption keeps the ACLs of the root, unless closeRoot is given', async () => {
  const flags = async (...more: readonly string[]): Promise<readonly unknown[]> => {
    const values = ['adoptFrom=Bitnami,auth.client.enabled=true,auth.client.serverUsers=a', ...more]
    const auth = objectAt(
      only(await render('zk', 'zk-cluster', values), 'ZkCluster'),
      'spec',
      'auth',
    )
    return [auth['closeRoot'], auth['keepExistingAcls']]
  }
  deepEqual(await flags(), [true, true])
  deepEqual(await flags('auth.client.closeRoot=true'), [true, undefined])
  deepEqual(await flags('auth.client.closeRoot=false'), [false, undefined])
})
