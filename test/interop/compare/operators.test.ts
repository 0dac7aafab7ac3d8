/**
 * Output for administrators and monitoring, on Apache and on our server after the same work:
 * four-letter words, AdminServer, metrics, audit log. Numbers and ids are masked, and the order of
 * lines is ignored.
 */
import assert from 'node:assert/strict'
import { existsSync, readFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { before, describe, test } from 'node:test'
import { CreateMode } from '../../../lib/wire/opcodes.ts'
import { acl, Client, ok, op } from '../harness/client.ts'
import { fourLetter } from '../harness/four-letter.ts'
import { http } from '../harness/http.ts'
import { type Server, type ServerKind, startServer } from '../harness/server.ts'
import { poll } from '../harness/wait.ts'

const WORDS = ['conf', 'cons', 'dirs', 'dump', 'gtmk', 'hash', 'isro', 'ruok', 'srvr', 'stat']
const WATCH_WORDS = ['wchc', 'wchp', 'wchs']
const COMMANDS = `
  configuration connections dirs dump environment get_trace_mask hash initial_configuration
  is_read_only last_snapshot leader monitor nosuch observers ruok server_stats set_trace_mask stats
  voting_view watches watches_by_path watch_summary zabstate
`.match(/\w+/g)!

/**
 * Metrics that change in a standalone Apache and stay 0 here. They measure queues between Apache's
 * threads, its response caches and the snapshot that it takes at every start
 * (docs/reference/differences.md).
 */
const WITHOUT_MEANING = new RegExp(
  '^zk_(cnt_)?(outstanding_changes_|prep_process|proposal_process_time|request_throttle_|' +
    'response_packet_|snapshottime|sync_process_time|sync_processor_queue_(size|time_ms))',
)

/** Metrics that depend only on the work, not on timing or on the implementation. */
const SAME_VALUE = new RegExp(
  '^zk_((cnt|sum)_([pm]_(read|write)_per_namespace|node_\\w+_watch_count)|watch_bytes|' +
    'approximate_data_size)$',
)

/** Keys that only zkcluster has in `monitor` and `mntr` (docs/reference/metrics.md). */
const OWN = /^(memory_\w+_bytes|load_\w+|largest_\w+_bytes|max_buffer_bytes)$/
const OWN_LINES = /^zk_(memory_\w+_bytes|load_\w+|largest_\w+_bytes|max_buffer_bytes)\t.*\n/gm

interface Seen {
  readonly words: ReadonlyMap<string, string>
  readonly commands: ReadonlyMap<string, unknown>
  readonly metrics: ReadonlyMap<string, number>
  readonly audit: readonly string[]
}

async function observe(kind: ServerKind): Promise<Seen> {
  const auditFile = join(tmpdir(), `zkcluster-audit-${process.pid}-${kind}.log`)
  const cfg = {
    'admin.enableServer': true,
    'audit.enable': true,
    // Apache has no such setting and writes audit events to its log.
    'audit.file': auditFile,
    extendedTypesEnabled: true,
  }
  const server = await startServer(kind, { cfg })
  try {
    const [writer, watcher] = [await Client.connect(server.port), await Client.connect(server.port)]
    await work(writer, watcher)
    const words = new Map<string, string>()
    const metrics = samples((await fourLetter(server.port, 'mntr')).replace(OWN_LINES, ''))
    for (const word of [...WORDS, ...WATCH_WORDS]) {
      words.set(word, masked(server, await fourLetter(server.port, word)))
    }
    const commands = new Map<string, unknown>()
    for (const name of COMMANDS) {
      const { status, text } = await http(server.adminPort, `/commands/${name}`)
      commands.set(name, [
        status,
        shape(JSON.parse(text, (key, value) => (OWN.test(key) ? undefined : value))),
      ])
    }
    await writer.close()
    watcher.destroy()
    const audit = await poll('the audit log is complete', async () => {
      const events = auditEvents(existsSync(auditFile) ? auditFile : `${server.folder}/server.log`)
      return events.some(event => event.includes('OnSessionClose')) ? events : undefined
    })
    return { words, commands, metrics, audit }
  } finally {
    await server.stop()
  }
}

/** Some work of every kind: changes, refusals, watches, types of znodes. */
async function work(writer: Client, watcher: Client): Promise<void> {
  ok(await writer.auth('digest', 'u:p'))
  ok(await writer.create('/p', { data: 'x' }))
  ok(await watcher.getData('/p', true))
  ok(await watcher.ask('getChildren2', { path: '/p', watch: true }))
  ok(await watcher.addWatch('/p', 1))
  ok(await writer.ask('create2', { path: '/p/s-', flags: CreateMode.persistentSequential }))
  ok(await writer.create('/p/e', { flags: CreateMode.ephemeral }))
  ok(await writer.ask('createContainer', { path: '/p/c' }))
  ok(await writer.ask('createTtl', { path: '/p/t' }))
  ok(await writer.setData('/p', 'hello'))
  ok(await writer.delete('/p/c'))
  ok(await writer.setAcl('/p', [acl(31, 'world', 'anyone')]))
  await writer.setData('/p', 'x', 77)
  await writer.setAcl('/none', [acl(31, 'world', 'anyone')])
  await writer.create('/p')
  await writer.delete('/none')
  ok(await writer.multi([op.create('/m'), op.setData('/m', '1'), op.delete('/m')]))
  ok(await writer.multi([op.create('/m'), op.check('/none')]))
  ok(await writer.create('/é-€', { data: 'é' }))
  ok(await writer.setData('/', 'root'))
  ok(await watcher.sync('/'))
}

/** The lines without the parts that differ between runs, sorted and without duplicates. */
function masked(server: Server, text: string): string {
  const lines = text
    .replaceAll(server.folder, 'FOLDER')
    .replace(/^Zookeeper version: .*$/m, 'Zookeeper version: V')
    .replace(/0x[0-9a-f]+/g, 'ID')
    .replace(/\b(Mon|Tue|Wed|Thu|Fri|Sat|Sun) \w+/g, 'DAY')
    .replace(/-?\d+(\.\d+)?/g, '#')
    .split('\n')
  return [...new Set(lines)].sort().join('\n')
}

/** The keys of an answer and the types of its values. */
function shape(value: unknown): unknown {
  if (Array.isArray(value)) return [...new Set(value.map(each => JSON.stringify(shape(each))))]
  if (value === null || typeof value !== 'object') return value === null ? null : typeof value
  const entries = Object.entries(value).map(([key, of]) => [key.replace(/\d+/g, '#'), shape(of)])
  return Object.fromEntries(entries.sort(([a], [b]) => (String(a) < String(b) ? -1 : 1)))
}

function samples(mntr: string): Map<string, number> {
  const lines = mntr.trimEnd().split('\n')
  return new Map(lines.map(line => line.split('\t')).map(([key = '', text]) => [key, Number(text)]))
}

function auditEvents(file: string): string[] {
  const lines = readFileSync(file, 'utf8').split('\n')
  const events = lines.filter(line => line.includes('operation='))
  return events.map(line =>
    line.replace(/^.*?Slf4jAuditLogger(: | - )/, '').replace(/0x[0-9a-f]+/, 'ID'),
  )
}

void describe('operators see the same values', () => {
  let apache: Seen
  let ours: Seen

  before(async () => {
    apache = await observe('apache')
    ours = await observe('ours')
  })

  for (const word of [...WORDS, ...WATCH_WORDS]) {
    void test(`four-letter word ${word}`, () => {
      assert.equal(ours.words.get(word), apache.words.get(word))
    })
  }

  for (const name of COMMANDS) {
    void test(`AdminServer command ${name}`, () => {
      assert.deepEqual(ours.commands.get(name), apache.commands.get(name))
    })
  }

  void test('the same metrics exist, and the same ones change', () => {
    assert.deepEqual([...ours.metrics.keys()].sort(), [...apache.metrics.keys()].sort())
    const still = [...apache.metrics].filter(([key, value]) => {
      const isCount = !/^zk_(avg|min|max|sum|p\d+)_/.test(key)
      return isCount && value > 0 && ours.metrics.get(key) === 0 && !WITHOUT_MEANING.test(key)
    })
    assert.deepEqual(still, [])
  })

  void test('what is counted by namespace, kind and byte has the same values', () => {
    const names = [...apache.metrics.keys()].filter(key => SAME_VALUE.test(key))
    assert.ok(names.length > 10, 'the check found nothing to check')
    const values = ({ metrics }: Seen): unknown => names.map(name => [name, metrics.get(name)])
    assert.deepEqual(values(ours), values(apache))
  })

  void test('the audit log', () => {
    assert.deepEqual(ours.audit, apache.audit)
  })
})
