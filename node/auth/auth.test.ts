/** Networks, ids, and the check and validation of ACLs: client.md "Authentication and ACLs". */
import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { test } from 'node:test'
import * as fc from 'fast-check'
import type { Hash } from '../../lib/base/ports.ts'
import { encodeBase64 } from '../../lib/wire/base64.ts'
import { digestId, digestUserName, isDigestId } from '../../lib/wire/digest-id.ts'
import { Perms } from '../../lib/wire/opcodes.ts'
import { type Acl, type Id, OPEN_ACL, type RawAcl } from '../../lib/wire/records/data.ts'
import { utf8Bytes } from '../../lib/wire/utf8.ts'
import { aclText, fixUpAcl, INVALID_ACL, maskDigests, mayAccess, UNREADABLE_ACL } from './acl.ts'
import { isInNetwork, javaAddress, parseAddress, parseNetwork } from './ip.ts'
import { AuthSchemes, saslScheme } from './schemes.ts'
import { x509Scheme } from './x509.ts'

const hash: Hash = {
  digest: (algorithm, bytes) => createHash(algorithm).update(bytes).digest(),
}
const SUPER = 'super:lK75jTNcA+U9vtVEw5vB51mj/w4='
const PEER = { address: '127.0.0.1' }

function schemes(more: Partial<ConstructorParameters<typeof AuthSchemes>[0]> = {}): AuthSchemes {
  return new AuthSchemes({
    hash,
    digestEnabled: true,
    digestAlgorithm: 'SHA1',
    superDigest: SUPER,
    ensembleNames: undefined,
    skipAcl: false,
    sasl: undefined,
    ...more,
  })
}

function acl(perms: number, scheme: string, id: string): Acl {
  return { perms, id: { scheme, id } }
}

function raw(perms: number, scheme: string | null, id: string | null): RawAcl {
  return { perms, scheme, id }
}

const IP: Id = { scheme: 'ip', id: '127.0.0.1' }
const U: Id = { scheme: 'digest', id: 'u:hashU' }
const V: Id = { scheme: 'digest', id: 'v:hashV' }
const SUPER_ID: Id = { scheme: 'super', id: '' }

test('valid and invalid addresses', () => {
  const good: readonly (readonly [string, readonly number[]])[] = [
    ['127.0.0.1', [127, 0, 0, 1]],
    ['255.255.255.255', [255, 255, 255, 255]],
    ['::', Array.from({ length: 16 }, () => 0)],
    ['::1', [...Array.from({ length: 15 }, () => 0), 1]],
    ['1:2:3:4:5:6:7:8', [0, 1, 0, 2, 0, 3, 0, 4, 0, 5, 0, 6, 0, 7, 0, 8]],
    ['fe80::A', [0xfe, 0x80, ...Array.from({ length: 13 }, () => 0), 10]],
    ['1:2:3:4:5:6:7::', [0, 1, 0, 2, 0, 3, 0, 4, 0, 5, 0, 6, 0, 7, 0, 0]],
  ]
  for (const [text, bytes] of good) assert.deepEqual(parseAddress(text), Uint8Array.from(bytes))
  const bad = ['', '1.2.3', '1.2.3.4.5', '300.1.1.1', '1.2.3.x', '1.2.3.-4', '1..2.3', 'host']
  const bad6 = [':', ':::', '1:2:3', '1:2:3:4:5:6:7:8:9', '1::2::3', '12345::', 'g::', '::1%eth0']
  const more = ['::ffff:1.2.3.4', '1:2:3:4:5:6:7:8::', ' 1.2.3.4', '0x7f.0.0.1']
  for (const text of [...bad, ...bad6, ...more]) assert.equal(parseAddress(text), undefined, text)
})

test('networks: 10.0.0.0/8, ::1 and ::/0 are valid, 300.1.1.1 and /33 are not', () => {
  for (const text of ['10.0.0.0/8', '10.0.0.0/0', '10.0.0.0/32', '::1', '::/0', 'fe80::/128']) {
    assert.notEqual(parseNetwork(text), undefined, text)
  }
  for (const text of ['300.1.1.1', '10.0.0.0/33', '::/129', '10.0.0.0/', '10.0.0.0/-1', '/8', '']) {
    assert.equal(parseNetwork(text), undefined, text)
  }
})

test('an address lies in a network when the first bits agree, bit by bit', () => {
  const octet = fc.nat(255)
  const quad = fc.tuple(octet, octet, octet, octet)
  fc.assert(
    fc.property(quad, quad, fc.nat(32), (address, other, bits) => {
      const bitText = (octets: readonly number[]): string =>
        octets
          .map(value => value.toString(2).padStart(8, '0'))
          .join('')
          .slice(0, bits)
      // Mostly addresses near the network, so that both results occur.
      const near = address.map((value, i) => (i * 8 + 8 <= bits ? value : other[i]!))
      const isIn = isInNetwork(near.join('.'), `${address.join('.')}/${bits}`)
      assert.equal(isIn, bitText(near) === bitText(address))
    }),
    { numRuns: 1000 },
  )
  assert.ok(isInNetwork('127.0.0.1', '127.0.0.0/8'))
  assert.ok(!isInNetwork('127.0.0.1', '10.0.0.0/8'))
  assert.ok(!isInNetwork('127.0.0.1', '::/0'))
  assert.ok(!isInNetwork('0:0:0:0:0:0:0:1', '0.0.0.0/0'))
  assert.ok(isInNetwork('0:0:0:0:0:0:0:1', '::1'))
  assert.ok(isInNetwork('fe80:0:0:0:0:0:0:7', 'fe80::/10'))
})

test('an address without a prefix length matches only itself', () => {
  for (const start of ['192.0.2.', '2001:db8::']) {
    assert.ok(isInNetwork(`${start}2`, `${start}2`), start)
    assert.ok(!isInNetwork(`${start}3`, `${start}2`), start)
  }
})

test('addresses are written as Java writes them', () => {
  assert.equal(javaAddress('127.0.0.1'), '127.0.0.1')
  assert.equal(javaAddress('::1'), '0:0:0:0:0:0:0:1')
  assert.equal(javaAddress('::ffff:10.0.0.7'), '10.0.0.7')
  assert.equal(javaAddress('FE80::0A%eth0'), 'fe80:0:0:0:0:0:0:a%eth0')
})

test('base64 equals that of Node.js', () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 50 }), bytes => {
      assert.equal(encodeBase64(bytes), Buffer.from(bytes).toString('base64'))
    }),
  )
})

test('digest ids: known values, and which are valid', () => {
  const id = (text: string): string => digestId(hash, 'SHA1', utf8Bytes(text))
  assert.equal(id('user:password'), 'user:tpUq/4Pn5A64fVZyQ0gOJ8ZWqkY=')
  assert.equal(id('super:secret'), SUPER)
  assert.equal(digestId(hash, 'SHA1', Buffer.from('bob:p\xe4ss', 'latin1')), id('bob:p\ufffdss'))
  assert.equal(digestUserName(id('nocolon')), 'nocolon')
  assert.equal(digestUserName(id('')), '')
  for (const text of ['u:h', ':h', 'a:b:', 'a:b::']) assert.ok(isDigestId(text), text)
  for (const text of ['u', 'u:', 'a:b:c', '', ':', '::', 'a::c']) assert.ok(!isDigestId(text), text)
})

test('each scheme gives the expected ids', () => {
  const all = schemes()
  for (const name of ['foo', 'world', 'auth', 'super', 'sasl', '']) {
    assert.equal(all.get(name), undefined, name)
  }
  const digest = all.get('digest')!
  assert.deepEqual(digest.authenticate(null, PEER), { outcome: 'failed' })
  const outcome = digest.authenticate(utf8Bytes('user:password'), PEER)
  assert.deepEqual(outcome, {
    outcome: 'ok',
    ids: [{ scheme: 'digest', id: 'user:tpUq/4Pn5A64fVZyQ0gOJ8ZWqkY=' }],
  })
  const asSuper = digest.authenticate(utf8Bytes('super:secret'), PEER)
  assert.deepEqual(asSuper, { outcome: 'ok', ids: [SUPER_ID, { scheme: 'digest', id: SUPER }] })
  const ip = all.get('ip')!
  assert.deepEqual(ip.authenticate(null, PEER), { outcome: 'ok', ids: [IP] })
  assert.equal(schemes({ digestEnabled: false }).get('digest'), undefined)
  const withoutSuper = schemes({ superDigest: undefined }).get('digest')!
  const plain = withoutSuper.authenticate(utf8Bytes('super:secret'), PEER)
  assert.deepEqual(plain, { outcome: 'ok', ids: [{ scheme: 'digest', id: SUPER }] })
})

test('the ensemble scheme disconnects clients of another ensemble', () => {
  const ensemble = schemes({ ensembleNames: ['blue', 'green'] }).get('ensemble')!
  for (const name of ['blue', 'green']) {
    assert.deepEqual(ensemble.authenticate(utf8Bytes(name), PEER), { outcome: 'rightEnsemble' })
  }
  assert.deepEqual(ensemble.authenticate(utf8Bytes(''), PEER), { outcome: 'anyEnsemble' })
  const nameless = schemes({ ensembleNames: [] }).get('ensemble')!
  assert.deepEqual(nameless.authenticate(utf8Bytes('red'), PEER), { outcome: 'anyEnsemble' })
  assert.deepEqual(ensemble.authenticate(utf8Bytes('red'), PEER), { outcome: 'wrongEnsemble' })
})

test('ACLs are validated and normalised before they are stored', () => {
  const all = schemes()
  const fix = (list: readonly RawAcl[] | null, ids: readonly Id[] = [IP]): unknown =>
    fixUpAcl(all, list, ids, 1000)
  assert.equal(fix(null), INVALID_ACL)
  assert.equal(fix([]), INVALID_ACL)
  assert.equal(fix([raw(31, 'world', 'anyone')]), OPEN_ACL)
  assert.deepEqual(fix([raw(31, 'auth', '')], [IP, U]), [acl(31, 'digest', U.id)])
  assert.equal(fix([raw(31, 'auth', '')]), INVALID_ACL)
  assert.equal(fix([raw(31, 'auth', '')], [IP, SUPER_ID]), INVALID_ACL)
  assert.deepEqual(fix([raw(1, 'auth', ''), raw(2, 'auth', 'x')], [IP, U, V]), [
    acl(1, 'digest', U.id),
    acl(1, 'digest', V.id),
    acl(2, 'digest', U.id),
    acl(2, 'digest', V.id),
  ])
  const twice = [raw(1, 'digest', 'u:h'), raw(1, 'digest', 'u:h'), raw(2, 'digest', 'u:h')]
  assert.deepEqual(fix(twice), [acl(1, 'digest', 'u:h'), acl(2, 'digest', 'u:h')])
  for (const perms of [0, 0xffff, -1]) {
    assert.deepEqual(fix([raw(perms, 'world', 'anyone')]), [acl(perms, 'world', 'anyone')])
  }
  for (const id of [':h', 'a:b:'])
    assert.deepEqual(fix([raw(1, 'digest', id)]), [acl(1, 'digest', id)])
  for (const id of ['10.0.0.0/8', '::1', '::/0']) {
    assert.deepEqual(fix([raw(1, 'ip', id)]), [acl(1, 'ip', id)])
  }
  const invalid: readonly (readonly [string | null, string | null])[] = [
    ['world', 'other'],
    ['digest', 'nocolon'],
    ['digest', 'u:'],
    ['digest', 'a:b:c'],
    ['super', ''],
    ['unknown', 'x'],
    ['ensemble', 'x'],
    ['ip', '300.1.1.1'],
    ['ip', '10.0.0.0/33'],
    [null, 'x'],
    [null, null],
  ]
  for (const [scheme, id] of invalid) {
    const list = [raw(31, 'world', 'anyone'), raw(1, scheme, id)]
    assert.equal(fix(list, [IP, U]), INVALID_ACL, `${scheme}:${id}`)
  }
  // Apache does this inside a multi: a null id of an existing scheme is not an invalid ACL.
  for (const scheme of ['world', 'digest', 'ip']) {
    assert.equal(fix([raw(1, scheme, null)]), UNREADABLE_ACL, scheme)
  }
})

/** client.md "Permission check" in one sentence. */
function isAllowed(list: readonly Acl[], perm: number, ids: readonly Id[]): boolean {
  return (
    ids.some(id => id.scheme === 'super') ||
    list.some(
      entry =>
        (entry.perms & perm) !== 0 &&
        ((entry.id.scheme === 'world' && entry.id.id === 'anyone') ||
          ids.some(
            id =>
              id.scheme === entry.id.scheme &&
              (id.scheme === 'digest'
                ? id.id === entry.id.id
                : id.scheme === 'ip' && isInNetwork(id.id, entry.id.id)),
          )),
    )
  )
}

test('any matching entry of an ACL counts', () => {
  const all = schemes()
  const entry = fc.record(
    {
      perms: fc.nat(31),
      id: fc.constantFrom(
        { scheme: 'world', id: 'anyone' },
        U,
        V,
        { scheme: 'ip', id: '127.0.0.0/8' },
        { scheme: 'ip', id: '10.0.0.0/8' },
        { scheme: 'sasl', id: 'u' },
        { scheme: 'unknown', id: 'u' },
      ),
    },
    { noNullPrototype: true },
  )
  const ids = fc.subarray([IP, U, V, SUPER_ID, { scheme: 'unknown', id: 'u' }])
  const perm = fc.constantFrom(Perms.read, Perms.write, Perms.create, Perms.delete, Perms.admin)
  let allowed = 0
  fc.assert(
    fc.property(fc.array(entry, { maxLength: 4 }), perm, ids, (list, asked, own) => {
      const is = mayAccess(all, list, asked, own)
      assert.equal(is, isAllowed(list, asked, own))
      if (is) allowed++
    }),
    { numRuns: 3000 },
  )
  assert.ok(allowed > 300 && allowed < 2900, 'the check found nothing to check')
})

test('a long ACL gives the same permissions as its entries, and is searched once', () => {
  const all = schemes()
  const digest = all.get('digest')!
  let calls = 0
  all.add({
    ...digest,
    matches: (id, aclId) => {
      calls++
      return digest.matches(id, aclId)
    },
  })
  const others = Array.from({ length: 1000 }, (_, i) => acl(Perms.all, 'digest', `n${i}:hash`))
  const list = [...others, acl(Perms.read, 'digest', U.id), acl(Perms.write, 'digest', V.id)]
  const ids = [IP, U]
  for (let i = 0; i < 100; i++) {
    assert.ok(mayAccess(all, list, Perms.read, ids))
    assert.ok(!mayAccess(all, list, Perms.write | Perms.admin, ids))
  }
  assert.equal(calls, list.length)
  // More ids may give more permissions.
  ids.push(V)
  assert.ok(mayAccess(all, list, Perms.write, ids))
  assert.ok(!mayAccess(all, list, Perms.write, [IP]))
})

test('skipACL allows everything', () => {
  const closed = [acl(31, 'digest', 'u:x')]
  assert.ok(!mayAccess(schemes(), closed, Perms.read, [IP]))
  assert.ok(mayAccess(schemes({ skipAcl: true }), closed, Perms.read, [IP]))
})

test('digests are masked, ids of other schemes are not', () => {
  assert.deepEqual(
    maskDigests([acl(1, 'digest', 'bob:2x4k='), acl(2, 'ip', '::1'), acl(4, 'digest', 'odd')]),
    [acl(1, 'digest', 'bob:x'), acl(2, 'ip', '::1'), acl(4, 'digest', 'odd')],
  )
})

test('ACLs of scheme sasl: valid names, and which users they admit', () => {
  const sasl = saslScheme('anybody')
  for (const id of ['a', 'a/b', 'a/b/c', 'a@R', 'a/b@R', '']) assert.ok(sasl.isValid(id), id)
  for (const id of ['a@@b', 'a/b/c@R', 'a@b/c']) assert.ok(!sasl.isValid(id), id)
  assert.ok(sasl.matches('bob', 'bob'))
  assert.ok(sasl.matches('bob', 'anybody'))
  assert.ok(sasl.matches('super', 'bob'))
  assert.ok(!sasl.matches('bob', 'eve'))
  assert.ok(!saslScheme(undefined).matches('bob', 'anybody'))
})

test('the format of an ACL in the audit log', () => {
  assert.equal(
    aclText([acl(31, 'world', 'anyone'), acl(1, 'digest', 'u:h'), acl(0, 'ip', '::1')]),
    'world:anyone:cdrwa,digest:u:h:r,ip:::1:',
  )
})

test('user names of ids, for whoAmI', () => {
  const all = schemes()
  assert.equal(all.userName(IP), '127.0.0.1')
  assert.equal(all.userName(U), 'u')
  assert.equal(all.userName(SUPER_ID), '')
})

test('a certificate gives its subject, and only the configured one is the super user', () => {
  const scheme = x509Scheme('CN=root')
  const idsOf = (subject?: string) => {
    const result = scheme.authenticate(utf8Bytes('CN=root'), { ...PEER, subject })
    return result.outcome === 'ok' ? result.ids.map(id => `${id.scheme}:${id.id}`) : result.outcome
  }
  assert.deepEqual(idsOf('CN=bob'), ['x509:CN=bob'])
  assert.deepEqual(idsOf('CN=root'), ['super:CN=root', 'x509:CN=root'])
  assert.equal(idsOf(), 'failed')
  assert.equal(x509Scheme(undefined).authenticate(null, PEER).outcome, 'failed')
  assert.deepEqual(
    ['CN=bob', 'CN=root', 'CN=bo', 'CN=bob,O=x'].filter(id => scheme.matches('CN=bob', id)),
    ['CN=bob'],
  )
  assert.ok(scheme.matches('CN=root', 'CN=bob'))
})

test('ids of different schemes do not match each other, and `auth` stands for the proven ones', () => {
  const all = schemes()
  all.add(x509Scheme(undefined))
  all.add(saslScheme(undefined))
  const ids = ['x509', 'sasl'].map(scheme => ({ scheme, id: 'CN=bob' }))
  assert.deepEqual(
    ids.map(id => mayAccess(all, [acl(1, 'x509', 'CN=bob')], 1, [id])),
    [true, false],
  )
  assert.deepEqual(
    fixUpAcl(all, [raw(3, 'auth', '')], [IP, SUPER_ID, ...ids], 999),
    ids.map(id => ({ perms: 3, id })),
  )
  const different = [
    raw(31, 'world', 'anyone'),
    raw(1, 'x509', 'CN=a'),
    raw(1, 'sasl', 'CN=a'),
    raw(2, 'sasl', 'CN=a'),
    raw(2, 'sasl', 'b'),
  ]
  assert.equal(fixUpAcl(all, different, [], 999).length, different.length)
  assert.equal(fixUpAcl(all, [raw(1, 'x509', 'bob')], [], 999), INVALID_ACL)
})
