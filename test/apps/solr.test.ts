/** SolrCloud with two nodes, a login and ACLs. */
import { deepEqual, equal, ok } from 'node:assert/strict'
import { dirname } from 'node:path'
import { test } from 'node:test'
import { parseAcl } from '../../cli/acl-text.ts'
import { freePorts } from '../../tools/test-helpers/free-ports.ts'
import { commandBlocks } from '../../tools/test-helpers/manual.ts'
import { until } from '../interop/harness/wait.ts'
import { Pair } from './active-standby.ts'
import { STEP_MS } from './jvm.ts'
import { type Application, type Scene, testApplication } from './scenario.ts'
import { CONFIGSET } from './solr-configset.ts'

/** The lines of Solr's own solr.xml that matter here. */
const SOLR_XML = `<solr><solrcloud>
  <str name="host">127.0.0.1</str>
  <int name="hostPort">\${hostPort}</int>
  <str name="hostContext">solr</str>
  <int name="zkClientTimeout">30000</int>
  <str name="zkACLProvider">\${zkACLProvider}</str>
</solrcloud></solr>`

interface Replica {
  readonly node_name: string
  readonly leader?: string
}

const COLLECTIONS = 'admin/collections?action='

async function start({ jvms, servers, administrator }: Scene): Promise<Application> {
  const ports = await freePorts(2)
  const [flags = ''] = commandBlocks('start/applications.md', 'Solr', 'text')
  // The scenario has set the flag for the JAAS file, which is elsewhere here.
  jvms.flags.push(...flags.split(/\s+/).filter(flag => /^-D(?!java\.security)/.test(flag)))
  const [variables = ''] = commandBlocks('start/applications.md', 'Solr', 'yaml')
  const [, zkHost = ''] = /name: ZK_HOST\s+value: (\S+)/.exec(variables) ?? []
  jvms.flags.push(`-DzkHost=${zkHost.replace('$(ZOOKEEPER_SERVERS)', servers)}`)
  await Promise.all([jvms.compile('SolrNode'), administrator.createZkNode('/solr', 'solr')])

  const nodes = new Pair(i => {
    const home = dirname(jvms.write(`home-${i}/solr.xml`, SOLR_XML))
    return jvms.start(`solr-${i}`, 'SolrNode', home, String(ports[i]))
  }, /Solr has started/)
  const ask = async (path: string, body?: string, type = 'application/json') => {
    const port = ports[nodes.jvms.findIndex(({ isRunning }) => isRunning)]
    const post = body !== undefined && { method: 'POST', body, headers: { 'content-type': type } }
    const signal = AbortSignal.timeout(STEP_MS / 3)
    const response = await fetch(`http://127.0.0.1:${port}/solr/${path}`, { ...post, signal })
    const text = await response.text()
    ok(response.ok, `${path}: ${text.slice(0, 1000)}`)
    return JSON.parse(text)
  }
  const isHealthy = async () => {
    const { cluster } = await ask(`${COLLECTIONS}CLUSTERSTATUS`)
    return cluster.collections.writes.health === 'GREEN'
  }

  await nodes.start()
  for (const [name, text] of Object.entries(CONFIGSET)) {
    const upload = `admin/configs?action=UPLOAD&name=writes&filePath=${name}`
    await ask(upload, text, 'application/octet-stream')
  }
  const shape = 'numShards=1&replicationFactor=2&collection.configName=writes'
  await ask(`${COLLECTIONS}CREATE&name=writes&${shape}`)

  return {
    store: {
      // Indexing hardly touches ZooKeeper, but Solr keeps its aliases in a znode.
      write: async name => {
        await ask('writes/update', JSON.stringify([{ id: name }]))
        await ask(`${COLLECTIONS}CREATEALIAS&name=${name}&collections=writes`)
      },
      list: async () => {
        await ask('writes/update?commit=true', '[]')
        const { response } = await ask('writes/select?q=*:*&rows=100000')
        const { aliases } = await ask(`${COLLECTIONS}LISTALIASES`)
        const documents: readonly { id: string }[] = response.docs
        return documents.map(({ id }) => id).filter(id => id in aliases)
      },
    },
    failOver: () =>
      nodes.failOver(async () => {
        const { cluster } = await ask(`${COLLECTIONS}CLUSTERSTATUS`)
        const replicas = Object.values<Replica>(cluster.collections.writes.shards.shard1.replicas)
        const leader = replicas.find(replica => replica.leader === 'true')
        return ports.findIndex(port => leader?.node_name === `127.0.0.1:${port}_solr`)
      }),
    restart: async () => {
      await nodes.stop()
      await nodes.start()
    },
    check: async () => {
      await until('both replicas are active', isHealthy, STEP_MS, 1000)
      const { zkStatus } = await ask('admin/zookeeper/status')
      deepEqual(zkStatus.errors ?? [], [])
      equal(zkStatus.status, 'green')
      const { acl } = await administrator.with(zk => zk.getAcl('/solr/live_nodes'))
      deepEqual(acl, parseAcl('sasl:solr:cdrwa,world:anyone:r'))
    },
  }
}

void test('Solr', t => {
  const cfg = { '4lw.commands.whitelist': 'mntr,conf,ruok' }
  return testApplication(t, { libraries: 'solr', user: 'solr', paths: ['/solr'], cfg, start })
})
