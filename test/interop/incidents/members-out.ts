/** Members that know why they can't join, or that they keep failing. */
import { readFileSync, writeFileSync } from 'node:fs'
import { setTimeout as pause } from 'node:timers/promises'
import type { Member } from '../ensemble/ensemble.ts'
import { hostOf } from '../faults/cables.ts'
import { type Incident, restart, runOn, voters } from './planting.ts'
import type { IncidentSite } from './site.ts'

/** Debian's installer maps the machine's own name to 127.0.1.1. */
function useDebianHosts(site: IncidentSite, { id }: Member): void {
  const path = site.file(`hosts-${id}`)
  writeFileSync(path, readFileSync(path, 'utf8').replace(`${hostOf(id, 1)} `, '127.0.1.1 '))
}

/** Kills a member and starts it again, three times. */
async function crashThrice(site: IncidentSite, victim: () => Promise<Member>): Promise<void> {
  for (let i = 0; i < 3; i++) {
    await restart(await victim(), () => undefined)
    await site.ensemble.awaitServing()
  }
}

export const MEMBERS_OUT: Readonly<Record<string, Incident>> = {
  'own-name-on-loopback': {
    plant: site => restart(site.sick, () => useDebianHosts(site, site.sick)),
    first: 'cannot connect to member $sick.*zk$sick resolves to 127.0.1.1.*/etc/hosts',
  },
  'all-names-on-loopback': {
    plant: site =>
      Promise.all(voters(site).map(each => restart(each, () => useDebianHosts(site, each)))),
    first: 'cannot connect to member \\d.*resolves to 127.0.1.1.*/etc/hosts',
    fails: true,
    pageOf: 'observer',
  },
  'quorum-port-taken': {
    plant: site =>
      restart(site.sick, () =>
        runOn(
          site,
          site.machineOf(site.sick).prefix,
          `const net = await import('node:net')
          net.createServer(socket => socket.destroy()).listen(${site.sick.ports.quorum}, () => console.log('open'))`,
        ),
      ),
    first: 'cannot connect to member $sick.*cannot listen on its quorum port.*EADDRINUSE',
  },
  'max-buffer-too-small': {
    observerJvm: { 'jute.maxbuffer': 100_000 },
    plant: async site =>
      (await site.session(site.leader)).create('/large', new Uint8Array(900_000)),
    first: 'Member 4 cannot join.*jute.maxbuffer',
  },
  'follower-keeps-crashing': {
    plant: site => crashThrice(site, () => Promise.resolve(site.sick)),
    first: 'Member $sick keeps crashing.*3 times.*killed',
  },
  'leaders-keep-crashing': {
    plant: site => crashThrice(site, () => site.ensemble.leader()),
    first: 'Each new leader crashes',
    pageOf: 'observer',
  },
  'follower-keeps-dropping-out': {
    settings: { syncLimit: 3 },
    plant: async ({ sick, ensemble }) => {
      for (let i = 0; i < 3; i++) {
        await sick.server.suspend()
        // The leader drops a follower that is silent for longer than syncLimit.
        await pause(10_000)
        sick.server.resume()
        await pause(2000)
        await ensemble.awaitServing()
      }
    },
    first: 'Member $sick keeps dropping out.*3 times',
  },
  'new-connections-dropped': {
    plant: async site => {
      const opening = 'iifname != "lo" tcp flags & (syn | ack) == syn'
      await site.machineOf(site.sick).drop([opening])
    },
    // The self-checks come first if they keep a member from stopping.
    first:
      '(Member $sick is running, but accepts no new|cannot open a new connection to member $sick).*firewall',
  },
  'rolling-restarts': {
    plant: async site => {
      for (let round = 0; round < 3; round++) {
        for (const { server } of voters(site)) {
          await server.terminate()
          await server.launch()
          await site.ensemble.awaitServing()
        }
      }
      await site.zk('status', '--wait', '60')
    },
    first: undefined,
    pageOf: 'observer',
  },
}
