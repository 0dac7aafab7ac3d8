/**
 * Tests the client with our member. `test/interop/clients/own-client.test.ts` runs the same tests with
 * Apache.
 */
import { after, before, describe, test } from 'node:test'
import { guardedServer, testLogins } from '../../test/interop/clients/logins.ts'
import { type Server, startServer } from '../../test/interop/harness/server.ts'
import { freePorts } from '../../tools/test-helpers/free-ports.ts'
import { playScenes } from './testing/scenes.ts'

const [securePort = 0] = await freePorts(1)

void describe('against a member of ours', () => {
  let server: Server | undefined
  before(async () => {
    server = await startServer('ours', guardedServer(securePort))
  })
  after(async () => server?.stop())
  const declare = (name: string, play: () => Promise<void>): void => void test(name, play)
  const addresses = (): string => server?.connectString ?? ''
  playScenes(declare, addresses)
  testLogins(declare, addresses, securePort)
})
