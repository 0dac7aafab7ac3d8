/** The image's HEALTHCHECK asks at the addresses where the member listens. */
import { deepEqual, equal } from 'node:assert/strict'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer as createHttp } from 'node:http'
import { type AddressInfo, createServer, type Server } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { deferToStandalone } from '../image/defer-to-standalone.ts'
import { containerArguments, healthProblem } from './health-check.ts'
import { readMemberConfig } from './member-config.ts'

const folder = mkdtempSync(join(tmpdir(), 'health-'))
const servers: Server[] = []
after(() => {
  for (const server of servers) server.close()
  rmSync(folder, { recursive: true })
})

async function portOf(server: Server): Promise<number> {
  servers.push(server)
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  return (server.address() as AddressInfo).port
}

function check(cfg: string): Promise<string | undefined> {
  writeFileSync(join(folder, 'zoo.cfg'), `dataDir=${folder}\n${cfg}`)
  return healthProblem([], new Map([['ZOO_CONF_DIR', folder]]))
}

test('the health check asks the AdminServer at its configured address', async () => {
  let status = 200
  const port = await portOf(createHttp((_, response) => response.writeHead(status).end()))
  equal(await check(`clientPort=1\nadmin.serverPort=${port}`), undefined)
  status = 503
  equal(await check(`admin.serverPort=${port}`), `the AdminServer at 127.0.0.1:${port} says 503`)
  const mute = await portOf(createServer(socket => socket.destroy()))
  equal(await check(`admin.serverPort=${mute}`), `no AdminServer answers at 127.0.0.1:${mute}`)
})

test('the health check asks the client port if the AdminServer is missing or its port is in use', async () => {
  let mode = 'follower'
  const port = await portOf(
    createServer(socket => socket.once('data', () => socket.end(`Zxid: 0x0\nMode: ${mode}\n`))),
  )
  const another = await portOf(createHttp((_, response) => response.writeHead(404).end()))
  for (const admin of ['admin.enableServer=false', `admin.serverPort=${another}`]) {
    const cfg = `clientPort=${port}\n${admin}`
    mode = 'follower'
    equal(await check(cfg), undefined)
    mode = 'read-only'
    equal(await check(cfg), `no member serves at 127.0.0.1:${port}`)
  }
})

test('the health check uses the configuration of the running member', async () => {
  const port = await portOf(createHttp((_, response) => response.writeHead(200).end()))
  const other = join(folder, 'other.cfg')
  writeFileSync(other, `dataDir=${folder}\nclientPort=1\nadmin.serverPort=${port}`)
  const commandLine = join(folder, 'cmdline')
  const startedAs = (...words: string[]): string[] => {
    writeFileSync(commandLine, words.map(word => `${word}\0`).join(''))
    return containerArguments('/app/dist/node/main.js', commandLine)
  }
  const args = startedAs('node', '/app/dist/node/main.js', other)
  equal(await healthProblem(args, new Map([['ZOO_CONF_DIR', '/nowhere']])), undefined)
  deepEqual(startedAs('/sbin/docker-init', '--', 'node', 'main.js', 'sh', '-c', 'start'), [])
  deepEqual(startedAs('/sbin/docker-init', '--', 'node', 'dist/node/main.js', '1', '/d'), [
    '1',
    '/d',
  ])
  deepEqual(startedAs('/sbin/init'), [])
})

test('only an empty member waits for another one that is still standalone', async () => {
  const answering = (mode: string) =>
    portOf(createServer(socket => socket.once('data', () => socket.end(`Mode: ${mode}\n`))))
  const [alone, follower] = [await answering('standalone'), await answering('follower')]
  const dir = join(folder, 'growing')
  const waits = async (...ports: number[]): Promise<boolean> => {
    const ZOO_SERVERS = ports.map((port, i) => `server.${i + 1}=127.0.0.1:1:2;${port}`).join(' ')
    const variables = { ZOO_SERVERS, ZOO_CONF_DIR: dir, ZOO_DATA_DIR: dir, ZOO_DATA_LOG_DIR: dir }
    const { quorum } = await deferToStandalone(
      readMemberConfig([], new Map(Object.entries(variables))),
    )
    return quorum?.awaitsAllVoters === true
  }
  deepEqual([await waits(follower, follower, alone), await waits(alone, follower)], [true, false])
  mkdirSync(join(dir, 'version-2'), { recursive: true })
  writeFileSync(join(dir, 'version-2', 'log.1'), '')
  equal(await waits(follower, alone), false)
})
