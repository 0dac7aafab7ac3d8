import assert from 'node:assert/strict'
import { test } from 'node:test'
import { redactLog, redactText } from './redact.ts'

const HASH = 'PLANTEDPLANTEDPLANTEDPLANTE='

for (const line of [
  '+ exec java -Dzookeeper.ssl.keyStore.password=PLANTED -Xmx1g',
  'export AWS_SECRET_ACCESS_KEY=PLANTED ZK_AUTH=digest:super:PLANTED',
  "ZOO_SERVER_PASSWORDS='one PLANTED'",
  'Server { required user_ann="two PLANTED" password = "PLANTED"; };',
  '{"ts":"1","error":"cannot read password=\\"PLANTED\\"","n":1}',
  '{"ts":"1","url":"https://ann:PLANTED/x@proxy:3128/a?X-Amz-Signature=PLANTED","n":1}',
  `{"ts":"1","acl":"digest:ann:${HASH}:cdrwa"}`,
  '{"ts":"1","level":"info","event":"audit","znode":"/PLANTED"}',
  '{"user":"ann","password":"a\\"PLANTED","apiToken": "PLANTED"}',
  '  db_password: PLANTED',
  '{"ts":"1","event":"configuration","warning":"PLANTED in zoo.cfg has no effect"}',
  'session=0x1\tuser=ann\toperation=create\tznode=/PLANTED\tresult=success',
  '12:00:00.000 INFO  audit user=ann znode=/PLANTED',
  '-----BEGIN EC PRIVATE KEY-----\nPLANTED\n-----END EC PRIVATE KEY-----',
]) {
  void test(`the secret is removed from ${line.slice(0, 60)}`, () => {
    const shown = redactLog(line)
    assert.doesNotMatch(shown, /PLANTED/)
    if (shown.startsWith('{')) JSON.parse(shown)
  })
}

void test('lines that only talk about secrets stay as they are', () => {
  const log = [
    '{"ts":"1","error":"ssl.keyStore.password: the password is wrong","at":"zk1:2888"}',
    'ssl.keyStore.passwordPath=/etc/zk/pw digest.enabled=true',
    '{"warning":"snapCont in zoo.cfg has no effect; the nearest key is snapCount"}',
    'at run (file:///app/dist/node/main.js:1:2)',
  ].join('\n')
  assert.equal(redactLog(log), log)
})

void test('the recovery command of the operator keeps its token', () => {
  const command = `kubectl patch zkcluster zk -p '{"spec":{"recover":{"member":"zk-2","token":"a1b2-3"}}}'`
  assert.equal(redactText(command), command)
  assert.equal(redactText('{"token":"a1b2-3"}'), '{"token":"(hidden)"}')
})

void test('the advice about session passwords keeps its value', () => {
  const advice = 'Set session.passwords=secret on all members'
  assert.equal(redactText(advice), advice)
  for (const key of ['session.passwords=secret1', 'ssl.passwords=secret'])
    assert.match(redactText(key), /=\(hidden\)$/)
})
