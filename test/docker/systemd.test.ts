/** An administrator follows the guides for servers, with our packages and a real systemd. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { packageVersion } from '../../tools/release/version.ts'
import { commandBlocks } from '../../tools/test-helpers/manual.ts'
import { HOSTS, Machines } from './machines.ts'
import { eventually } from './project.ts'

const SYSTEMD = 'servers/systemd.md'
const SWAP = 'migrate/server-by-server.md'
const BACKUPS = 'servers/backup-restore.md'
const OURS = `zkcluster ${packageVersion()}`
const APACHE = 'Apache 3.8.0'
const [INSTALL = ''] = commandBlocks(SYSTEMD, '1. Install the package')
const OWN_ID = '$(hostname | tr -d zk)'
const MAIN_PID = 'systemctl show --value --property=MainPID zkcluster'

/** Stands for a Kafka on the same machine, whose unit is written as in many guides. */
const ADD_KAFKA = `printf '%s\\n' [Unit] Requires=zookeeper.service After=zookeeper.service [Service] \\
  'ExecStart=/bin/sleep infinity' [Install] WantedBy=multi-user.target > /etc/systemd/system/kafka.service
  systemctl enable --now kafka`
const KAFKA_PID = 'systemctl is-active kafka; systemctl show --value --property=MainPID kafka'

function versionsIn(status: string): readonly string[] {
  return status.match(/(?<= {2})(zkcluster|Apache) \d\S+$/gm) ?? []
}

const LOGIN = "-H 'Authorization: digest super:password'"

void test('a fresh installation is set up, upgraded and removed', async t => {
  const machines = await Machines.boot(t, 'bare')
  const zk1 = (commands: string | undefined): Promise<string> => machines.on('zk1', commands)
  await machines.onAll(INSTALL)
  const state = 'systemctl is-enabled zkcluster || systemctl is-active zkcluster || true'
  assert.equal(await zk1(state), 'disabled\ninactive')

  await t.test('the start fails without a configuration, and the journal says why', async () => {
    await assert.rejects(zk1('systemctl start zkcluster'), /Job for zkcluster.service failed/)
    assert.match(await zk1('journalctl -u zkcluster -p err'), /zoo.cfg: no such file/)
  })

  const [generate, configure = ''] = commandBlocks(SYSTEMD, '2. Configure each member')
  const [start] = commandBlocks(SYSTEMD, '3. Start the service')
  const passwords = await zk1(`(${generate}) > /dev/null; tar -cz passwords | base64 -w0`)
  await machines.onAll(`echo ${passwords.trim()} | base64 -d | tar -xz`)
  await machines.onAll(configure.replace('id=1', `id=${OWN_ID}`))
  await t.test('the first member starts without a quorum, and logs with priorities', async () => {
    await zk1(`echo tickTim=1 >> /etc/zkcluster/zoo.cfg\n${start}`)
    await assert.rejects(zk1('zk status --wait 1'), /Gave up waiting/)
    const log = await zk1(`journalctl -o cat _PID=$(${MAIN_PID})`)
    assert.match(log, new RegExp(`^\\{.*"version":"${packageVersion()}"`))
    const warnings = await zk1('journalctl -u zkcluster -p warning')
    assert.match(warnings, /tickTim in zoo.cfg has no effect/)
    assert.doesNotMatch(warnings, /"level":"info"/)
  })
  await machines.onAll(start)
  const status = await zk1(commandBlocks(SYSTEMD, '4. Check the ensemble')[0])
  assert.deepEqual(versionsIn(status), [OURS, OURS, OURS])
  assert.match(await zk1('curl -s zk1:8080/commands/mntr'), /"memory_limit_bytes" ?: ?2147483648/)

  await t.test('the archiver makes a backup', async () => {
    const [settings = ''] = commandBlocks(BACKUPS, 'Start the archiver', 'properties')
    await zk1(`install -d -o zkcluster /srv/backups
      echo '${settings.replace('s3://backups/zk', '/srv/backups')}' > /etc/default/zk-archiver`)
    await zk1(commandBlocks(BACKUPS, 'Start the archiver')[0])
    await eventually('the backup is healthy', async () =>
      /^zkcluster_backup_healthy 1/m.test(await zk1('curl -s zk1:9180/metrics')),
    )
  })
  await t.test('an upgrade restarts each member', async () => {
    const [check, upgrade = ''] = commandBlocks(SYSTEMD, 'Upgrade')
    assert.match(await zk1(check), /zoo.cfg is valid/)
    const before = await machines.onAll(MAIN_PID)
    // dpkg takes the same steps for a reinstallation as for a new version.
    const commands = upgrade.replace('apt install', 'apt install --reinstall')
    await machines.underWrites(async () => void (await machines.inTurn(commands)))
    for (const [i, pid] of (await machines.onAll(MAIN_PID)).entries())
      assert.notEqual(pid, before[i])
  })
  const reinstall = `${INSTALL.trim().replace('apt install', 'apt install --reinstall')} 2>&1`
  await t.test('an upgrade leaves a member running whose settings it would refuse', async () => {
    const before = await zk1(MAIN_PID)
    const said = await zk1(`dpkg --verify zkcluster
      echo client.tlsrequired=true >> /etc/zkcluster/zoo.cfg; ${reinstall}`)
    assert.match(said, /client.tlsRequired.*still runs the earlier release/s)
    assert.equal(await zk1(MAIN_PID), before)
    assert.equal(await zk1('dpkg --audit; sed -i /tlsrequired/d /etc/zkcluster/zoo.cfg'), '')
  })
  await t.test('a restart that fails during an upgrade is reported, and apt works on', async () => {
    const folder = '/etc/systemd/system/zkcluster.service.d'
    const said = await zk1(`mkdir -p ${folder}
      printf '%s\\n' [Service] ExecStartPre=/bin/false > ${folder}/fail.conf; ${reinstall}`)
    assert.match(said, /its restart failed/)
    assert.equal(await zk1(`dpkg --audit; rm ${folder}/fail.conf; systemctl daemon-reload`), '')
    await zk1('systemctl start zkcluster')
  })
  await t.test('a purge stops the services, and keeps the data', async () => {
    await zk1(commandBlocks(SYSTEMD, 'Uninstall')[0])
    await zk1('test ! -e /usr/lib/zkcluster; test -s /etc/zkcluster/zoo.cfg; ! pgrep -u zkcluster')
    assert.match(await zk1(`${INSTALL}zk log /var/lib/zkcluster/version-2`), /\/writes\/session/)
    assert.equal(await zk1(state), 'disabled\ninactive')
  })
})

void test("Debian's zookeeperd is replaced, brought back, replaced again and purged", async t => {
  const machines = await Machines.boot(t, 'apache')
  const lines = HOSTS.map((host, i) => `server.${i + 1}=${host}:2888:3888`)
  await machines.onAll(`cd /etc/zookeeper/conf
    echo ${OWN_ID} > myid
    sed -i 's|^dataDir=.*|dataDir=/var/lib/zookeeper|' zoo.cfg
    printf '%s\\n' ${lines.join(' ')} reconfigEnabled=true >> zoo.cfg
    if [ $(hostname) = zk2 ]; then
      install -d -o zookeeper /var/lib/zookeeper-log
      echo dataLogDir=/var/lib/zookeeper-log >> zoo.cfg
    fi
    if [ $(hostname) = zk3 ]; then
      cp -a /var/lib/zookeeper /srv/disk
      echo /srv/disk /var/lib/zookeeper none bind,nofail 0 0 >> /etc/fstab
      mount /var/lib/zookeeper
    fi
    chown -R zookeeper .
    echo 'JAVA_OPTS="-Djute.maxbuffer=4194304 -XX:TieredStopAtLevel=1"' >> /etc/default/zookeeper
    systemctl enable zookeeper; systemctl start zookeeper
    ${ADD_KAFKA}`)
  const kafkas = await machines.onAll(KAFKA_PID)
  const [prepare, loosen] = commandBlocks(SWAP, '1. Prepare')
  await machines.onAll(`${INSTALL}${prepare}`)
  // The other two machines keep `Requires`, as if a tool had written Kafka's unit again.
  await machines.on('zk1', loosen)
  const status = await machines.on('zk1', 'zk status --wait 120')
  assert.deepEqual(versionsIn(status), [APACHE, APACHE, APACHE])

  await machines.underWrites(async () => {
    const [check, addFlags] = commandBlocks(SWAP, '2. Check what would change')
    const report = await machines.on('zk1', check)
    assert.match(report, /Apache server has -Djute.maxbuffer=4194304/)
    assert.match(report, /The AdminServer would open port 8080/)
    await machines.onAll(addFlags)
    assert.doesNotMatch(await machines.on('zk1', check), /Apache server has/)
    await machines.on('zk1', commandBlocks(SWAP, '3. Back up the data')[0])

    const [swap] = commandBlocks(SWAP, '4. Replace one follower')
    const [rollBack] = commandBlocks(SWAP, 'Roll back')
    assert.deepEqual(versionsIn(await machines.inTurn(swap, ['zk1'])), [OURS, APACHE, APACHE])
    assert.deepEqual(versionsIn(await machines.inTurn(swap, ['zk2', 'zk3'])), [OURS, OURS, OURS])
    assert.deepEqual(versionsIn(await machines.inTurn(rollBack)), [APACHE, APACHE, APACHE])
    await machines.inTurn(swap)
    const crash = `pid=$(${MAIN_PID}); kill -9 $pid
      until [ $(${MAIN_PID}) != $pid ] && systemctl is-active zkcluster; do sleep 1; done`
    await machines.inTurn(`${crash}; zk status --wait 60`, ['zk1'])
    assert.deepEqual(await machines.onAll(KAFKA_PID), kafkas)

    await machines.reboot('zk3')
    const rebooted = await machines.inTurn('systemctl restart kafka; zk status --wait 60', ['zk3'])
    assert.deepEqual(versionsIn(rebooted), [OURS, OURS, OURS])
    const kafkasAfterReboot = await machines.onAll(KAFKA_PID)

    // With reconfig, zoo.cfg names a file in the old folder, by its link or by its real path.
    await machines.onAll('grep ^dynamicConfigFile=/etc/zookeeper/ /etc/zookeeper/conf/zoo.cfg')
    await machines.on('zk1', `sed -i 's|/conf_example/|/conf/|' /etc/zookeeper/conf/zoo.cfg`)
    await machines.on('zk3', `sed -i 's|/conf/|/conf_example/|' /etc/zookeeper/conf/zoo.cfg`)
    const [move, purge] = commandBlocks(SWAP, 'Remove Apache')
    // A purge that comes too early does nothing, and the check after it fails.
    await assert.rejects(machines.on('zk3', purge))
    await machines.on('zk3', 'test -d /srv/disk/version-2')
    await machines.inTurn(move)
    await machines.on('zk3', 'mountpoint /var/lib/zkcluster')
    await machines.onAll(`${purge}! id zookeeper`)
    // An empty member would get the znodes from the others, but not Apache's first log.
    for (const host of HOSTS) {
      const folder = host === 'zk2' ? 'zookeeper-log' : 'zkcluster'
      await machines.on(host, `test -s /var/lib/${folder}/version-2/log.100000001`)
    }
    await machines.onAll('systemctl is-active zkcluster')
    assert.deepEqual(await machines.onAll(KAFKA_PID), kafkasAfterReboot)
    const restarted = await machines.inTurn('systemctl restart zkcluster; zk status --wait 60')
    assert.deepEqual(versionsIn(restarted), [OURS, OURS, OURS])
    const properties = await machines.on(
      'zk1',
      `curl -s ${LOGIN} zk1:8080/commands/system_properties`,
    )
    assert.match(properties, /"jute.maxbuffer" ?: ?"4194304"/)
  })
})

void test('the tarball is installed as a service, whose data disk appears late', async t => {
  const machines = await Machines.boot(t, 'bare', ['zk1'])
  const zk1 = (commands: string | undefined): Promise<string> => machines.on('zk1', commands)
  const [install, forOldSystemd] = commandBlocks(SYSTEMD, 'On RHEL and Amazon Linux')
  // The folder /srv/disk stands for the disk. With noauto, only this test mounts it.
  await zk1(`${install}cp $home/conf/zoo_sample.cfg /etc/zkcluster/zoo.cfg
    install -d -o zkcluster /srv/disk
    echo '/srv/disk /var/lib/zkcluster none bind,nofail,noauto' >> /etc/fstab
    mount /var/lib/zkcluster
    ${commandBlocks(SYSTEMD, '3. Start the service')[0]}zk create /kept value`)

  await t.test('the server waits for the disk, and then serves its data', async () => {
    await zk1(`systemctl stop zkcluster; umount /var/lib/zkcluster
      systemctl start --no-block zkcluster`)
    await eventually('the journal says why', async () =>
      /zkcluster is not mounted/.test(await zk1('journalctl -u zkcluster -p warning')),
    )
    await assert.rejects(zk1('sudo -u zkcluster zkcluster --check'), /Error: .* is not mounted/)
    assert.equal(await zk1('ls -A /var/lib/zkcluster'), '')
    await zk1('mount /var/lib/zkcluster; systemctl start zkcluster')
    assert.equal(await zk1('zk get /kept'), 'value')
  })
  await t.test('zkServer.sh waits too, and can stop the server afterwards', async () => {
    const script = 'sudo -u zkcluster ZOO_LOG_DIR=/tmp/logs /opt/*/bin/zkServer.sh'
    const said = await zk1(`systemctl stop zkcluster; umount /var/lib/zkcluster
      ${script} --config /etc/zkcluster start &
      timeout 60 sh -c 'until grep -qs "not mounted" /tmp/logs/*; do sleep 0.2; done'
      mount /var/lib/zkcluster; wait $!
      zk get /kept; ${script} --config /etc/zkcluster stop`)
    assert.match(said, /STARTED\nvalue\n.*STOPPED/)
  })
  await t.test('the steps can be repeated for an upgrade, also with an old systemd', async () => {
    await zk1(`echo ZK_LOG_LEVEL=warn >> /etc/default/zkcluster
      ${install}${forOldSystemd}systemctl start zkcluster; zk status --wait 60
      grep ^ZK_LOG_LEVEL /etc/default/zkcluster`)
    assert.equal(await zk1('systemctl show --value --property=Type zkcluster'), 'simple')
  })
})

void test("the tarball works in place of Apache's", async t => {
  const machines = await Machines.boot(t, 'bare', ['zk1'])
  const [example] = commandBlocks('reference/packages.md', 'The tarball')
  assert.doesNotMatch(await machines.on('zk1', 'ldconfig -p'), /libatomic/)
  assert.match(await machines.on('zk1', example), /Mode: standalone/)
  const home = `/srv/admin/zkcluster-${packageVersion()}`
  const run = (commands: string): Promise<string> => machines.on('zk1', `cd ${home}\n${commands}`)
  await assert.rejects(run('bin/zkServer.sh start'), /already running as process/)
  await run(`LD_LIBRARY_PATH=lib/libatomic lib/node -e "require('koffi')"`)
  await run('bin/zkCli.sh create /kept value; bin/zkServer.sh stop')

  await t.test("a cron job deletes a running server's old files with zkCleanup.sh", async () => {
    const snapshots = async () => Number(await run('ls data/version-2 | grep -c ^snapshot'))
    await run(`sed -i 's/^autopurge.*/snapCount=4/' conf/zoo.cfg; bin/zkServer.sh start`)
    await eventually('there are old snapshots', async () => {
      await run('bin/zk set /kept value')
      return (await snapshots()) > 4
    })
    assert.match(
      await run(`cd /; env -i ${home}/bin/zkCleanup.sh -n 3`),
      /Removing file: .*log.1$/m,
    )
    await run(`bin/zkServer.sh stop; bin/zkCleanup.sh --config conf -n 3`)
    assert.equal(await snapshots(), 3)
  })

  await t.test('zkCli.sh logs in, and a monitoring user needs only zoo.cfg', async () => {
    const module = 'org.apache.zookeeper.server.auth.DigestLoginModule required'
    await run(`cp -a conf secured; cd secured
      echo 'Server { ${module} user_bob="secret"; };
        Client { ${module} username="bob" password="secret"; };' > jaas.conf
      echo authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider >> zoo.cfg
      echo 'JVMFLAGS="-Djava.security.auth.login.config=$ZOOCFGDIR/jaas.conf"' > zookeeper-env.sh
      chmod 600 jaas.conf; chmod 700 ../data; ../bin/zkServer.sh --config $PWD start`)
    assert.match(await run('bin/zkCli.sh --config secured whoami'), /sasl: bob/)
    assert.match(await run('ZOOCFGDIR=secured bin/zkCli.sh whoami'), /sasl: bob/)
    const monitor = (script: string) => run(`sudo -u nobody bin/${script} 2>&1`)
    assert.match(await monitor('zkServer.sh --config secured status'), /Mode: standalone/)
    assert.match(await monitor('zk health secured/zoo.cfg'), /The member serves/)
    await run('chmod 600 secured/zookeeper-env.sh')
    assert.match(await monitor('zkServer.sh --config secured status'), /Skipping.*Mode: stand/s)
    await assert.rejects(monitor('zkServer.sh --config secured start'), /is not readable/)
    await run('bin/zkServer.sh --config secured stop')
    await assert.rejects(monitor('zkServer.sh --config secured status'), /probably not running/)
  })
  await t.test('a forking unit runs it with the flags of java.env', async () => {
    await run(`echo 'SERVER_JVMFLAGS="-Djute.maxbuffer=4194304"' > conf/java.env
      printf '%s\\n' [Service] Type=forking "ExecStart=$PWD/bin/zkServer.sh start $PWD/conf/zoo.cfg" \\
        "ExecStop=$PWD/bin/zkServer.sh stop" "PIDFile=$PWD/data/zookeeper_server.pid" > /etc/systemd/system/zookeeper.service
      systemctl start zookeeper`)
    assert.equal(await run('bin/zk get /kept'), 'value')
    assert.match(await run('curl -s 127.0.0.1:8080/commands/system_properties'), /4194304/)
    assert.doesNotMatch(await run('systemctl stop zookeeper; cat logs/*.out'), /is not run/)
    await assert.rejects(run('bin/zkServer.sh status'), /probably not running/)
  })
  await t.test('a reload restarts it, with or without PIDFile', async () => {
    const unit = '/etc/systemd/system/zookeeper.service'
    const mainPid = (): Promise<string> => run(MAIN_PID.replace('zkcluster', 'zookeeper'))
    await run(
      `printf '%s\\n' "ExecReload=$PWD/bin/zkServer.sh restart" Restart=on-failure >> ${unit}`,
    )
    for (const edit of ['', '/^PIDFile/d']) {
      await run(`sed -i '${edit}' ${unit}; systemctl daemon-reload; systemctl start zookeeper`)
      const before = await mainPid()
      await run('systemctl reload zookeeper || true')
      await eventually('a new server runs', async () => !['0', before].includes(await mainPid()))
      assert.equal(await run('bin/zk get /kept'), 'value')
      await run('systemctl stop zookeeper; ! systemctl is-failed zookeeper')
    }
  })
  await t.test('a stale pid file stops no other process', async () => {
    const said = await run('echo $$ > data/zookeeper_server.pid; bin/zkServer.sh stop; echo alive')
    assert.match(said, /no zookeeper to stop.*\nalive/)
  })
  await t.test('mistakes in the settings stop the start, and are explained', async () => {
    for (const [text, reason] of [
      ['JVMFLAGS=-Da\\r\\n', /Unix line endings/],
      ['\\xEF\\xBB\\xBFJVMFLAGS=-Da', /byte order mark/],
      ['JVMFLAGS="-Da', /has a syntax error/],
      ['JVMFLAGS=-Da -Db\\ntrue', /Put quotes around/],
      ['ZOOPIDFILE=pid ZOOCFG=none', /no such file.*FAILED TO START/s],
    ] as const) {
      await assert.rejects(run(`printf '${text}' > conf/java.env; bin/zkServer.sh start`), reason)
    }
  })
})
