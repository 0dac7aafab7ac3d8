import assert from 'node:assert/strict'
import { test } from 'node:test'
import fc from 'fast-check'
import { EXPORT_FORMAT, type ExportedZnode, printExport } from '../../client/subtree/export-file.ts'
import { CommandError } from '../errors.ts'
import { readExport } from './import-file.ts'
import { JsonPieces } from './json-pieces.ts'

const ACL = [{ scheme: 'world', id: 'anyone', perms: 'cdrwa' }]
const TOP = { path: '/', data: 'x', acl: ACL }

async function read(text: string, to?: string): Promise<readonly ExportedZnode[]> {
  const znodes: ExportedZnode[] = []
  const parts = text.match(/.{1,7}/gs) ?? []
  for await (const batch of readExport(() => parts, to)) znodes.push(...batch)
  return znodes
}

async function summary(text: string, to?: string): Promise<readonly string[]> {
  return (await read(text, to)).map(({ path, data, acl }) => {
    return `${path} ${data?.join() ?? null} ${acl.map(({ id, perms }) => `${id}:${perms}`).join()}`
  })
}

function exported(...znodes: readonly object[]): string {
  return JSON.stringify({ format: EXPORT_FORMAT, path: '/a', znodes })
}

test('JSON gives the same values wherever its text is cut', () => {
  const property = fc.property(fc.array(fc.jsonValue()), fc.nat(), (values, cut) => {
    const text = JSON.stringify(values, undefined, cut % 3)
    const json = new JsonPieces(keys => keys.length === 0)
    const at = cut % text.length
    const pieces = [...json.add(text.slice(0, at)), ...json.add(text.slice(at)), ...json.end()]
    assert.deepEqual(
      pieces.map(({ value }) => value),
      JSON.parse(text),
    )
  })
  fc.assert(property)
})

test('an import reads all that an export has written', async () => {
  const acl = [{ scheme: 'digest', id: 'ann:hash', perms: 1 }]
  const unset = { mode: undefined, ttlMs: undefined, sequence: undefined, quota: undefined }
  const znodes: ExportedZnode[] = [
    { ...unset, path: '/a', data: null, acl, sequence: 10, quota: { count: 5 } },
    { ...unset, path: '/a/"]\\', data: Uint8Array.of(0, 255, 254, 1), acl, mode: 'container' },
  ]
  let text = ''
  for await (const part of printExport('/a', [znodes])) text += part
  assert.deepEqual(await read(text), znodes)
})

test('the keys of an export may have any order', async () => {
  const text = JSON.stringify({ znodes: [TOP], path: '/a', format: EXPORT_FORMAT })
  assert.deepEqual(await summary(text), ['/a 120 anyone:31'])
})

test("zk-shell's export keeps its paths, or moves to another top", async () => {
  const acls = [{ perms: 1, id: { scheme: 'ip', id: '10.0.0.1' } }]
  const file = { '/x/app': { content: null, acls: [] }, '/x/app/a': { content: 'AP8=', acls } }
  const text = JSON.stringify(file, undefined, 4)
  assert.deepEqual(await summary(text), ['/x/app null anyone:31', '/x/app/a 0,255 10.0.0.1:1'])
  assert.deepEqual(await summary(text, '/b'), ['/b null anyone:31', '/b/a 0,255 10.0.0.1:1'])
  const root = { '/': { content: '' }, '/zookeeper': { content: '' } }
  assert.deepEqual(await summary(JSON.stringify(root)), ['/  anyone:31'])
})

test("ZooNavigator's trees are imported below the path", async () => {
  const acl = [{ id: 'anyone', scheme: 'world', permissions: ['read', 'admin'] }]
  const tree = (path: string, ...t: readonly object[]) => ({ h: { acl, path, data: 'AP8=' }, t })
  const text = JSON.stringify([tree('/a', tree('/a/b', tree('/a/b/c'))), tree('/d')])
  const paths = ['/to/a', '/to/a/b', '/to/a/b/c', '/to/d']
  assert.deepEqual(
    await summary(text, '/to'),
    paths.map(path => `${path} 0,255 anyone:17`),
  )
})

test('errors in an edited export name the position', async () => {
  const hidden = { content: '', acls: [{ perms: 1, id: { scheme: 'digest', id: 'ann:x' } }] }
  const wrong: readonly (readonly [string, RegExp])[] = [
    ['{', /not valid JSON/],
    [exported(TOP).slice(0, -2), /ends too early/],
    [`${exported(TOP)}{}`, /not valid JSON/],
    ['{}', /not an export/],
    ['[1]', /not an export/],
    [exported(), /no znodes/],
    [exported({ ...TOP, path: '/b' }), /first path/],
    [exported(TOP, { ...TOP, path: '/b/c' }), /Entry 2 .* \/b must come before/],
    [exported({ ...TOP, path: 'b' }), /does not start with/],
    [exported({ ...TOP, data: 5 }), /neither "data" nor "base64"/],
    [exported({ path: '/', base64: 'a', acl: ACL }), /not valid Base64/],
    [exported({ ...TOP, acl: undefined }), /"acl"/],
    [exported({ ...TOP, acl: [null] }), /"acl"/],
    [exported({ ...TOP, ttlMs: 'x' }), /"ttlMs"/],
    [exported({ ...TOP, sequence: 'x' }), /"sequence"/],
    [exported({ ...TOP, quota: null }), /"quota"/],
    [JSON.stringify({ '/a': hidden }), /has no hashes/],
    [JSON.stringify({ '/a': { content: '', acls: [{ perms: 1 }] } }), /each ACL entry needs/],
    [
      JSON.stringify({ '/a': { content: '', acls: [{ id: { scheme: 'ip', id: '::1' } }] } }),
      /each ACL entry needs/,
    ],
  ]
  for (const [text, reason] of wrong) {
    const isExpected = (error: unknown) =>
      error instanceof CommandError && reason.test(error.message)
    await assert.rejects(read(text), isExpected, text)
  }
})

test('an empty ACL in the export of an earlier release grants nothing', async () => {
  assert.deepEqual(await summary(exported({ ...TOP, acl: [] })), ['/a 120 zkcluster:acl-lost:0'])
})

test('an import keeps a TTL, and refuses what it would otherwise misread', async () => {
  assert.equal((await read(exported({ ...TOP, ttlMs: 70 })))[0]?.ttlMs, 70)
  const cases = {
    [exported({ ...TOP, mode: 'ephemeral' })]: /"mode"/,
    [exported({ ...TOP, quota: { count: 1, bytes: 'x' } })]: /"quota"/,
    [exported({ ...TOP, acl: [...ACL, { scheme: 'ip', perms: 'r' }] })]: /"acl"/,
    [exported(TOP).replace(EXPORT_FORMAT, 'later')]: /not an export/,
    '{"/a": {"content": ""}, "/ab": {"content": ""}}': /not below \/a/,
    '{"/a": {}}': /expected "content"/,
  }
  for (const [text, reason] of Object.entries(cases))
    await assert.rejects(read(text, '/to'), reason)
})
