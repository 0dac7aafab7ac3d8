/** No typo in /etc/default/zk-archiver may bring a secret into a message, a host name or a path. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { type AddressInfo, Socket, type TcpNetConnectOpts } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, mock, test } from 'node:test'
import { errorMessageOf } from '../../lib/base/error-message.ts'
import {
  leakIn,
  MARK,
  mixed,
  pickTypos,
  SECRETS,
  typosIn,
  variablesOf,
} from '../../tools/test-helpers/secret-typos.ts'
import { seeds } from '../../tools/test-helpers/seed.ts'
import { openStore } from './open-store.ts'
import { googleKey } from './testing/google-key.ts'

/** The hosts and paths that were asked for. */
let asked: string[] = []
const store = createServer(({ url = '' }, response) => {
  // The query is the right place for a SAS token.
  asked.push(url.replace(/\?.*/, ''))
  response.writeHead(403, { connection: 'close' }).end()
})
await once(store.listen(0, '127.0.0.1'), 'listening')
const { port } = store.address() as AddressInfo

// A typo can make up any address, so every connection of this process goes to the store above.
const connect: (options: TcpNetConnectOpts, onConnect?: () => void) => Socket =
  // oxlint-disable-next-line typescript/unbound-method -- it is called with a socket below
  Socket.prototype.connect
mock.method(Socket.prototype, 'connect', function (this: Socket, ...args: unknown[]) {
  const [options, onConnect] = args.flat() as [{ host?: string }, (() => void) | null]
  asked.push(String(options.host))
  return connect.call(this, { host: '127.0.0.1', port }, onConnect ?? undefined)
})

const folder = mkdtempSync(join(tmpdir(), 'zkcluster-typos-'))
writeFileSync(join(folder, 'key.json'), googleKey('archiver'))
/** These keep the vendors' libraries from looking for this machine's identity. */
const FIXED = {
  HOME: folder,
  AWS_EC2_METADATA_DISABLED: 'true',
  AZURE_FEDERATED_TOKEN_FILE: join(folder, 'missing'),
  GOOGLE_APPLICATION_CREDENTIALS: join(folder, 'key.json'),
}
const { env: ownVariables } = process

after(() => {
  store.close().closeAllConnections()
  rmSync(folder, { recursive: true })
})

/** What an archiver with these variables would log, and where it would send its requests. */
async function shownBy(text: string): Promise<string> {
  const env: Record<string, string> = { ...FIXED, ...variablesOf(text) }
  const shown: unknown[] = (asked = [])
  // The libraries read some variables themselves.
  process.env = env
  try {
    const opened = await openStore(env['ZK_ARCHIVE'] ?? '', env)
    shown.push(opened.location, env['ZK_ARCHIVE_OWNER'], env['ARCHIVER_OPTIONS'], env['ZOOCFG'])
    await opened.list('')
  } catch (error) {
    shown.push(errorMessageOf(error))
  } finally {
    process.env = ownVariables
  }
  return shown.join('\n')
}

const COMMON = [
  'ZK_ARCHIVE_OWNER=production',
  'ARCHIVER_OPTIONS=--retention 7d',
  'ZOOCFG=/conf/zoo.cfg',
  'NO_PROXY=localhost',
]

/** The ordinary variables of each store, and its variables with a secret. */
const STORES: Record<string, (secret: string) => readonly [string[], string[]]> = {
  S3: secret => [
    [
      'ZK_ARCHIVE=s3://backups/zk',
      'AWS_ENDPOINT_URL_S3=http://store.test',
      'AWS_ACCESS_KEY_ID=id',
      'AWS_REGION=eu-west-1',
      'ZK_S3_ENCRYPTION=AES256',
    ],
    [`AWS_SECRET_ACCESS_KEY=${secret}`, `AWS_SESSION_TOKEN=${secret}`],
  ],
  'Azure with a key': secret => [
    ['ZK_ARCHIVE=azure://account/backups/zk', 'ZK_AZURE_ENDPOINT=http://store.test/account'],
    [`AZURE_STORAGE_KEY=${secret}`],
  ],
  'Azure with a SAS token': secret => [
    ['ZK_ARCHIVE=azure://account/backups/zk', 'ZK_AZURE_ENDPOINT=http://store.test/account'],
    [`AZURE_STORAGE_SAS_TOKEN=sv=2021-12-02&sig=${secret}`],
  ],
  'Google Cloud': () => [['ZK_ARCHIVE=gs://backups/zk', 'ZK_GCS_ENDPOINT=http://store.test'], []],
}

for (const [name, variables] of Object.entries(STORES)) {
  test(`no typo in the variables for ${name} shows a secret`, async () => {
    const leaks = new Set<string>()
    for (const seed of seeds(SECRETS.length)) {
      const secret = SECRETS[seed % SECRETS.length]!
      const [own, ownSecrets] = variables(secret)
      const ordinary = [...own, ...COMMON]
      const proxy = `HTTP_PROXY=http://ann:${encodeURIComponent(secret)}@proxy.test:3128`
      const secrets = [...ownSecrets, `ZK_ARCHIVE_TOKEN=${secret}`, proxy]
      const lines = [...ordinary, ...mixed(secrets, ordinary, seed)]
      assert.match(await shownBy(lines.join('\n')), /store\.test\//, 'the store is reached')
      for (const typo of pickTypos(typosIn(lines, '\n'), 12, seed)) {
        const leak = leakIn(await shownBy(typo.text))
        if (leak !== undefined) leaks.add(`seed ${seed}: ${typo.name} shows ${leak}`)
      }
    }
    assert.deepEqual([...leaks], [])
  })
}

test('a missing line break is named by both variables', async () => {
  assert.equal(
    await shownBy(`ZK_ARCHIVE=s3://backups/zk\nAWS_REGION=eu-west-1AWS_SESSION_TOKEN=${MARK}`),
    'AWS_REGION contains AWS_SESSION_TOKEN=; is a line break missing?',
  )
})

test('a login in the location is refused, and an @ in its path is not', async () => {
  for (const scheme of ['s3', 'gs', 'azure', 'https']) {
    for (const secret of SECRETS) {
      const shown = await shownBy(`ZK_ARCHIVE=${scheme}://id:${secret}@backups/zk`)
      assert.match(shown, /^The archive's location contains a login/)
      assert.equal(leakIn(shown), undefined)
    }
  }
  assert.equal((await openStore('s3://backups/zk@eu', {})).location, 's3://backups/zk@eu')
})
