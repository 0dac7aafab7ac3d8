/** The images without a shell. */
import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { docker, MINIMAL, OPERATOR, Project, three } from './project.ts'

for (const image of [MINIMAL, OPERATOR]) {
  void test(`${image} has only Node.js and its libraries, with their records`, async () => {
    const program = `const fs = require('fs')
      console.log(JSON.stringify([
        fs.readFileSync('/var/lib/dpkg/status', 'utf8').match(/(?<=^Package: ).*/gm).sort(),
        fs.globSync('/usr/{,local/}{,s}bin/*').sort(),
        /VERSION_ID="13"/.test(fs.readFileSync('/etc/os-release', 'utf8')),
      ]))`
    const printed = await docker('run', '--rm', '--entrypoint=node', image, '-e', program)
    const tools = image === MINIMAL ? ['/usr/bin/env', '/usr/bin/tar'] : []
    assert.deepEqual(JSON.parse(printed), [
      ['base-files', 'libatomic1', 'libc6', 'libgcc-s1', 'libstdc++6'],
      [...tools, '/usr/local/bin/node'],
      true,
    ])
  })
}

void test('an ensemble is healthy, takes a login, and gives up its files', async t => {
  const digest = createHash('sha1').update('super:secret').digest('base64')
  const member = (id: number) => ({
    image: MINIMAL,
    read_only: true,
    tmpfs: ['/tmp'],
    environment: {
      ZOO_MY_ID: id,
      ZOO_SERVERS: [1, 2, 3].map(each => `server.${each}=zoo${each}:2888:3888;2181`).join(' '),
      JVMFLAGS: `-Dzookeeper.DigestAuthenticationProvider.superDigest=super:${digest}`,
    },
  })
  const project = new Project(t).define(three(member))
  await project.up()
  assert.match(await project.zk('zoo1', 'status --wait 60'), /3 of 3 voters serve; 1 of them/)
  assert.match(await project.zk('zoo1', 'report'), /^Wrote \/tmp\/zk-report-/m)
  await project.zk('zoo1', 'create /closed kept ip:192.0.2.1:cdrwa')
  await assert.rejects(project.zk('zoo2', 'get /closed'))
  const login = ['env', 'ZK_AUTH=digest:super:secret']
  assert.equal(await project.exec('zoo2', ...login, 'zk', 'get', '/closed'), 'kept')
  await project.shell('docker compose exec -T zoo3 tar -czf - -C /datalog version-2 | tar -xzf -')
  assert.match(readdirSync(join(project.folder, 'version-2')).join(), /log\./)
  await project.compose('stop', 'zoo1', 'zoo2')
  const check = ['node', '/app/dist/node/main.js', '--health']
  await assert.rejects(project.exec('zoo3', ...check))
})
