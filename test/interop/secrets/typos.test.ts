/**
 * Makes seeded typos around marked secrets, before a member starts and while it runs, and searches
 * everything that the member and the tools say. ZKCLUSTER_SEEDS repeats that with more typos.
 */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { createPrivateKey } from 'node:crypto'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { typed } from '../../../cli/io/testing/run.ts'
import { COMMAND_NAMES } from '../../../node/admin/commands.ts'
import { LOCALHOST } from '../../../tools/test-helpers/certificates.ts'
import { freePorts } from '../../../tools/test-helpers/free-ports.ts'
import {
  jaasLines,
  leakIn,
  MARK,
  pickTypos,
  SECRETS,
  typosIn,
} from '../../../tools/test-helpers/secret-typos.ts'
import { seeds } from '../../../tools/test-helpers/seed.ts'
import { fourLetter } from '../harness/four-letter.ts'
import { http } from '../harness/http.ts'
import { startLogged } from '../harness/logged-process.ts'
import { reportFiles } from '../harness/report.ts'
import { AUTHORITY } from '../harness/tls-files.ts'
import { until } from '../harness/wait.ts'

const MAIN = process.env['ZKCLUSTER_ENTRY'] ?? join(import.meta.dirname, '../../../node/main.ts')
const ZK = join(import.meta.dirname, '../../../cli/io/zk.ts')
const WORDS = ['conf', 'envi', 'mntr', 'stat', 'cons', 'dump', 'dirs']
const CERTIFICATE = AUTHORITY.issue({ name: 'member', ...LOCALHOST })

type Source = 'zooCfg' | 'jaas' | 'flags'
const SEPARATORS = { zooCfg: '\n', jaas: '\n', flags: ' ' } as const

/** A server with `secret` in every place that can hold one. */
async function setUp(t: TestContext, secret: string, more: readonly string[] = []) {
  const folder = mkdtempSync(join(tmpdir(), 'zkcluster-typos-'))
  const file = (name: string, text: string): string => {
    writeFileSync(join(folder, name), text)
    return join(folder, name)
  }
  const [port = 0, securePort = 0, adminPort = 0, metricsPort = 0, scrapePort = 0] =
    await freePorts(5)
  const key = createPrivateKey(CERTIFICATE.key).export({
    type: 'pkcs8',
    format: 'pem',
    cipher: 'aes-256-cbc',
    passphrase: secret,
  })
  const stores = {
    keyStore: file('own.pem', key + CERTIFICATE.certificate),
    trustStore: file('ca.pem', AUTHORITY.certificate),
  }
  const storeLines = (prefix: string): string[] =>
    Object.entries(stores).flatMap(([kind, path]) => [
      `${prefix}${kind}.location=${path}`,
      `${prefix}${kind}.password=${secret}`,
    ])
  mkdirSync(join(folder, 'login'))
  file('login/username', 'ann')
  file('login/password', secret)
  const right: Record<Source, readonly string[]> = {
    zooCfg: [
      ...[
        'clientPortAddress',
        'secureClientPortAddress',
        'admin.serverAddress',
        'metricsProvider.httpHost',
      ].map(name => `${name}=127.0.0.1`),
      `dataDir=${folder}/data\nclientPort=${port}\nsecureClientPort=${securePort}`,
      `admin.serverPort=${adminPort}\nadmin.portUnification=true`,
      'metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider',
      `metricsProvider.httpPort=${metricsPort}\nmetricsProvider.httpsPort=${scrapePort}`,
      `dashboard.enabled=true\ndashboard.credentials=${folder}/login\nfips-mode=false`,
      ...more,
      ...storeLines('ssl.'),
      ...storeLines('metricsProvider.ssl.'),
      '4lw.commands.whitelist=*,srvr',
      `SASLAuthenticationProvider.superPassword=${secret}`,
    ],
    jaas: jaasLines(secret),
    flags: [
      `-Djava.security.auth.login.config=${folder}/jaas -Dlogin.of.bob=${MARK}`.split(' '),
      storeLines('-Dzookeeper.ssl.quorum.'),
      [
        '-Dzookeeper.audit.enable=true',
        `-Dzookeeper.DigestAuthenticationProvider.superDigest=super:${secret}`,
      ],
    ].flat(),
  }
  const texts = (changed: Partial<Record<Source, string>>, source: Source): string =>
    changed[source] ?? right[source].join(SEPARATORS[source])
  const save = (changed: Partial<Record<Source, string>>) => {
    file('jaas', texts(changed, 'jaas'))
    const env = { ...process.env, ZK_LOG_LEVEL: 'trace', SERVER_JVMFLAGS: texts(changed, 'flags') }
    return { args: [MAIN, file('zoo.cfg', texts(changed, 'zooCfg'))], env }
  }
  const log = (): string => readFileSync(join(folder, 'log'), 'utf8')
  let stop = async (): Promise<void> => {}
  t.after(async () => {
    await stop()
    rmSync(folder, { recursive: true })
  })
  const ask = async (command: string): Promise<string> =>
    (await http(adminPort, `/commands/${command}`)).text
  return {
    right,
    save,
    log,
    ask,
    /** Returns whether the server has started. */
    start: async (changed: Partial<Record<Source, string>>): Promise<boolean> => {
      await stop()
      const { args, env } = save(changed)
      const { child, exited } = startLogged(process.execPath, args, file('log', ''), {
        env,
        cwd: folder,
      })
      stop = () => (child.kill('SIGKILL'), exited)
      const serves = (): boolean => log().includes('"event":"serving"')
      await until('the server serves or ends', () => serves() || child.exitCode !== null, 60_000)
      return serves()
    },
    check: (changed: Partial<Record<Source, string>>): Promise<string> => {
      const {
        args: [main = '', path = ''],
        env,
      } = save(changed)
      return new Promise(resolve => {
        execFile(
          process.execPath,
          [main, '--check', path],
          { env, cwd: folder },
          (_, out, problems) => resolve(out + problems),
        )
      })
    },
    /** A typo may have closed a port, which then has nothing to say. */
    everything: async (): Promise<string> => {
      const server = `127.0.0.1:${port}`
      const said = await Promise.allSettled([
        ...COMMAND_NAMES.map(ask),
        ...WORDS.map(word => fourLetter(port, word)),
        http(metricsPort, '/metrics').then(({ text }) => text),
        http(adminPort, '/dashboard/').then(({ text }) => text),
        typed(server, ['status', 'ok-to-stop', 'doctor --quick']),
        reportFiles(server, ['']),
      ])
      const answers = said.map(each =>
        each.status === 'fulfilled' ? each.value : String(each.reason),
      )
      return JSON.stringify(answers) + log()
    },
  }
}

function typosOf(right: Record<Source, readonly string[]>, sources: readonly Source[]) {
  return sources.flatMap(source =>
    typosIn(right[source], SEPARATORS[source])
      // This flag only holds a secret because the JAAS file says so, and a typo breaks that link.
      .filter(({ name }) => !/og.{0,4}n.{0,3}of|of.{0,3}bob|login.{0,6}bob/s.test(name))
      .map(typo => ({ ...typo, source })),
  )
}

for (const more of [[], ['enforce.auth.enabled=true', 'enforce.auth.schemes=digest']]) {
  void test(`ok_to_stop names the key of a misplaced password ${more.join()}`, async t => {
    const member = await setUp(t, SECRETS[1]!, more)
    assert.ok(await member.start({}), member.log())
    const right = member.right.zooCfg.join('\n')
    for (const [zooCfg, named] of [
      [
        right.replace('\nssl.keyStore.password=', 'ssl.keyStore.password='),
        /ssl.keyStore.location/,
      ],
      [
        right.replace('\nssl.keyStore.password=', 'ssl.keyStore.password=') +
          '\nssl.keyStore.type=PEM',
        /own.pemssl.keyStore.password=\(hidden\)|ssl.keyStore.location/,
      ],
      [
        right.replace('ssl.keyStore.password=', 'ssl.keyStore.passwordPath='),
        /named by ssl.keyStore.passwordPath does not exist/,
      ],
      [`${right}\ntickTime=soon`, more.length === 0 ? /tickTime=soon/ : /the value of tickTime,/],
    ] as const) {
      member.save({ zooCfg })
      const answer = await member.ask('ok_to_stop')
      assert.equal(leakIn(answer + member.log()), undefined)
      assert.match(answer, named)
    }
    member.save({ zooCfg: `${right}\ntickTime=soon\nsyncLimit=late` })
    const both = await member.ask('ok_to_stop')
    assert.match(both, /"start_problem" ?: ?"[^"]*tickTime/)
    assert.match(both, /"further_start_problems" ?: ?\[\s*"[^"]*syncLimit/)
    assert.match(both, /"start_code" ?: ?"config"/)
  })
}

for (const seed of seeds(1)) {
  const secret = SECRETS[seed % SECRETS.length]!

  void test(`typos while a member runs show no secret (seed ${seed})`, async t => {
    const member = await setUp(t, secret)
    assert.ok(await member.start({}), member.log())
    const healthy = await member.everything()
    for (const part of [
      'zookeeper.ssl.keyStore.location',
      '# HELP',
      'settings.json',
      'It runs standalone',
    ]) {
      assert.ok(healthy.includes(part), `the search does not cover ${part}`)
    }
    assert.equal(leakIn(healthy), undefined)
    let refusals = 0
    const typos = pickTypos(typosOf(member.right, ['zooCfg', 'jaas']), 32, seed)
    for (const [i, { name, source, text }] of typos.entries()) {
      member.save({ [source]: text })
      const answer = await member.ask('ok_to_stop')
      const isRefused = answer.includes('would not come back')
      refusals += Number(isRefused)
      const rest =
        isRefused && (refusals === 1 || i % 9 === 0) ? await member.everything() : member.log()
      assert.equal(leakIn(answer + rest), undefined, `${name} shows ${leakIn(answer + rest)}`)
    }
    assert.ok(refusals > 0, 'no typo was noticed')
  })

  void test(`typos before a start show no secret (seed ${seed})`, async t => {
    const member = await setUp(t, secret)
    const typos = pickTypos(typosOf(member.right, ['zooCfg', 'jaas', 'flags']), 8, seed)
    for (const { name, source, text } of typos) {
      const checked = await member.check({ [source]: text })
      const hasStarted = await member.start({ [source]: text })
      const said = checked + (hasStarted ? await member.everything() : member.log())
      assert.equal(leakIn(said), undefined, `${name} shows ${leakIn(said)}`)
    }
  })
}

void test('the shell does not repeat a password that has lost its quotation marks', async t => {
  const folder = mkdtempSync(join(tmpdir(), 'zkcluster-typos-'))
  t.after(() => rmSync(folder, { recursive: true }))
  mkdirSync(join(folder, 'lib'))
  writeFileSync(join(folder, 'lib/node'), '#!/bin/sh\n', { mode: 0o755 })
  const script = join(import.meta.dirname, '../../../tools/release/server/bin/zkEnv.sh')
  for (const secret of SECRETS) {
    writeFileSync(
      join(folder, 'default'),
      `\nJVMFLAGS=-Xmx1g -Dzookeeper.ssl.keyStore.password=${secret}\n`,
    )
    const line = ['-c', 'ZK_HOME=$1; . "$0"; load_settings "$1/default"', script, folder]
    const said = await new Promise<string>(resolve => {
      execFile('bash', line, (_, out, problems) => resolve(out + problems))
    })
    assert.match(said, /runs an unknown command in line 2/)
    assert.equal(leakIn(said), undefined)
  }
})

void test("the archiver does not repeat a secret that has joined one of its unit's variables", async t => {
  const folder = mkdtempSync(join(tmpdir(), 'zkcluster-typos-'))
  t.after(() => rmSync(folder, { recursive: true }))
  const right = {
    ZK_ARCHIVE: folder,
    ZOOCFG: join(folder, 'zoo.cfg'),
    ARCHIVER_OPTIONS: '--retention 7d',
    ZK_ARCHIVE_OWNER: 'production',
  }
  for (const [name, value] of Object.entries(right)) {
    for (const gap of ['', ' ']) {
      const env = { ...right, [name]: `${value}${gap}AWS_SECRET_ACCESS_KEY=${MARK}` }
      // These are the arguments of zk-archiver.service.
      const line = [ZK, 'archive', env.ZK_ARCHIVE, env.ZOOCFG, ...env.ARCHIVER_OPTIONS.split(' ')]
      const said = await new Promise<string>(resolve => {
        execFile(process.execPath, line, { env }, (_, out, problems) => resolve(out + problems))
      })
      assert.equal(leakIn(said), undefined, name)
      assert.match(said, /AWS_SECRET_ACCESS_KEY=/, name)
    }
  }
})
