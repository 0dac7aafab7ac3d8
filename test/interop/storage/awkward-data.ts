/** Data that is legal, but that a tidy test wouldn't think of. */
import { CreateMode } from '../../../lib/wire/opcodes.ts'
import { acl, Client, ok, op } from '../harness/client.ts'

/** Names that need one to three bytes per character, or that a program might interpret. */
export const AWKWARD_NAMES: readonly string[] = [
  'größe',
  'gr??e',
  'gro\u0308sse',
  '服务-€',
  'שלום\u200f',
  '\ufeffmarked',
  '\u00a0',
  '\ud7ff\uf900\uffef',
  ' two  words ',
  '...',
  '%2F%s\\"\'$(x)*',
  '__proto__',
  'zookeeper_limits',
  'Case',
  'case',
  'ü'.repeat(2000),
]

const VALUES = [null, '', '😀\r\n', Uint8Array.of(0xff, 0xfe, 0, 0xc3)]

/** Changes znodes with each of these names below `top`, in every kind of transaction. */
export async function writeAwkwardData(port: number, top: string): Promise<void> {
  const client = await Client.connect(port)
  ok(await client.create(top))
  for (const [i, name] of AWKWARD_NAMES.entries()) {
    const path = `${top}/${name}`
    ok(await client.create(path, { data: VALUES[i % VALUES.length] ?? null }))
    ok(await client.create(`${path}/${name}`, { flags: CreateMode.ephemeralSequential }))
    ok(await client.create(`${path}/${name}`, { flags: CreateMode.persistentSequential }))
    ok(await client.multi([op.create(`${path}/kept`), op.setData(`${path}/kept`, name)]))
    ok(await client.multi([op.create(`${path}/brief`), op.delete(`${path}/brief`)]))
    ok(await client.setAcl(path, [acl(31, 'world', 'anyone'), acl(1, 'digest', `${name}:hash`)]))
  }
  ok(await client.setData(`${top}/größe`, new Uint8Array(900_000).fill(0x80)))
  await client.close()
}
