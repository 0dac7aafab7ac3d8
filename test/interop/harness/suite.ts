/** Runs the same tests against every kind of server, Apache first. */
import { after, before, describe, test } from 'node:test'
import { Client } from './client.ts'
import { type ConnectKnobs, RawClient } from './raw-client.ts'
import { Server, type ServerKind, type ServerOptions, serverKinds, startServer } from './server.ts'

/** What a test gets: the running server, clients that end with the test, and its own path. */
interface Scene {
  readonly kind: ServerKind
  readonly server: Server
  /** A path for this test only, so that tests do not disturb each other. */
  readonly root: string
  /** Opens a new session, or re-attaches the one in `knobs`. */
  readonly connect: (knobs?: ConnectKnobs) => Promise<Client>
  /** A connection that has sent nothing. */
  readonly open: () => Promise<RawClient>
}

type Behaviour = (scene: Scene) => Promise<void>

interface SuiteOptions extends ServerOptions {
  /** Runs only these kinds of servers. The suite's name gives the reason. */
  readonly only?: readonly ServerKind[]
  /** Whether tests may run in parallel, for tests that mostly wait. */
  readonly concurrent?: boolean
}

/**
 * Starts one server of each kind and runs the tests of `declare` against it. A test's name begins
 * with its number in the checklist of test/interop/README.md: `NN: promise`.
 */
export function suite(
  name: string,
  options: SuiteOptions,
  declare: (item: (name: string, behaviour: Behaviour) => void) => void,
): void {
  for (const kind of serverKinds()) {
    if (options.only !== undefined && !options.only.includes(kind)) continue
    void describe(`${kind}: ${name}`, { concurrency: options.concurrent ?? false }, () => {
      let server: Server | undefined
      before(async () => {
        server = await startServer(kind, options)
      })
      after(async () => {
        await server?.stop()
      })
      declare((title, behaviour) => {
        void test(title, async () => {
          if (server === undefined) throw new Error(`${kind} is not running`)
          await runScene(server, title, behaviour)
        })
      })
    })
  }
}

async function runScene(server: Server, title: string, behaviour: Behaviour): Promise<void> {
  const connections: RawClient[] = []
  const scene: Scene = {
    kind: server.kind,
    server,
    root: `/t${title.replace(/:.*/, '')}`,
    connect: async knobs => {
      const client = await Client.connect(server.port, knobs)
      connections.push(client.raw)
      return client
    },
    open: async () => {
      const raw = await RawClient.open(server.port)
      connections.push(raw)
      return raw
    },
  }
  try {
    await behaviour(scene)
  } catch (error) {
    server.keep = true
    throw error
  } finally {
    for (const connection of connections) connection.destroy()
  }
}
