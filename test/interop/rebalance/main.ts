/**
 * Measures the figures of docs/operate/rebalance.md: `node test/interop/rebalance/main.ts`.
 * With `--service`, clients have one address, which chooses a serving member at random.
 */
import { randomInt } from 'node:crypto'
import { Proxy } from '../clients/proxy.ts'
import { OUR_OBSERVER, OURS, withEnsemble } from '../ensemble/ensemble.ts'
import { OPTIONS, Scene } from './java-clients.ts'

const CLIENTS = 300
const LATER = { ...OUR_OBSERVER, joins: true }

await withEnsemble([OURS, OURS, OURS, LATER, LATER], OPTIONS, async ensemble => {
  const voters = ensemble.running
  let serving = voters
  const service = await Proxy.start(() => serving[randomInt(serving.length)]!.port)
  const targets = process.argv.includes('--service') ? [service] : ensemble.members
  const scene = new Scene(
    ensemble,
    targets.map(({ port }) => port),
    CLIENTS,
  )
  const rebalance = async (event: string): Promise<void> => {
    serving = ensemble.running
    const figures = await scene.measure(async () => {
      const { out, err } = await scene.zk('rebalance')
      console.log(out + err)
    })
    console.log(event, JSON.stringify(figures))
  }
  const play = async (): Promise<void> => {
    const leader = await ensemble.awaitServing()
    for (const member of [...voters.filter(each => each !== leader), leader]) {
      serving = voters.filter(each => each !== member)
      await member.server.terminate()
      await scene.connections()
      await member.server.launch()
      await ensemble.awaitServing()
    }
    await rebalance('rolling restart')
    for (const { server } of ensemble.members.slice(voters.length)) await server.launch()
    await ensemble.awaitServing()
    await rebalance('two new observers')
  }
  await scene.during(play).finally(() => service.stop())
})
