/** Kerberos with MIT's KDC. One test mostly waits for tickets to end, so others run beside it. */
import { describe, test } from 'node:test'
import { testClients, testIds } from './clients.ts'
import { testFaults } from './faults.ts'
import { outliveTickets, refuseOtherServices, replaceApache, useCanonicalNames } from './members.ts'
import { Realm } from './realm.ts'

void describe('Kerberos', { concurrency: true }, () => {
  void test('members outlive their tickets, and a KDC that is silent or down', outliveTickets)
  void test("another service on a member's host can't join", refuseOtherServices)
  void describe("beside Apache's members", { concurrency: false }, () => {
    void test('ours replace them, admit a new member and get new keys', replaceApache)
    void test('principals have canonical names, and tickets come from kinit', useCanonicalNames)
  })
  void describe('clients', { concurrency: false }, () => {
    void test('ids in ACLs', t => Realm.during(realm => testIds(t, realm)))
    void test('kinds of clients', t => Realm.during(realm => testClients(t, realm)))
    void test('faults', t => Realm.during(realm => testFaults(t, realm)))
  })
})
