/** Passes HTTP requests on to a store, and spoils some of them. */
import { once } from 'node:events'
import { createServer, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'
import type { Emulator } from './emulator.ts'

/**
 * `busy`, `reset` and `silent` keep the request from the store. `cut` and `stalled` deliver half of
 * its answer.
 */
export type Fault = 'busy' | 'reset' | 'silent' | 'cut' | 'stalled' | undefined

interface Relay extends Disposable {
  /** The store's variables, with the relay's address. */
  readonly env: Emulator['env']
}

/** `faultOf` gets the number of each request, from 0. */
export async function startRelay(
  { endpoint, env }: Emulator,
  faultOf: (n: number) => Fault,
): Promise<Relay> {
  const { origin } = new URL(endpoint)
  let count = 0
  const server = createServer((incoming, response) => {
    const fault = faultOf(count++)
    const { url, method, headers } = incoming
    if (fault === 'silent') return
    if (fault === 'reset') return void response.destroy()
    if (fault === 'busy')
      return void incoming.resume().on('end', () => response.writeHead(503).end())
    const outgoing = request(origin, { path: url, method, headers, agent: false }, answer => {
      response.writeHead(answer.statusCode ?? 500, answer.headers)
      if (fault === undefined) return void answer.pipe(response)
      void buffer(answer).then(body =>
        response.write(
          body.subarray(0, body.length >> 1),
          () => fault === 'cut' && response.destroy(),
        ),
      )
    })
    incoming.pipe(outgoing.on('error', () => response.destroy()))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const own = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  return {
    env: Object.fromEntries(
      Object.entries(env).map(([name, value]) => [name, value.replace(origin, own)]),
    ),
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  }
}
