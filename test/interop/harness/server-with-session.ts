/** A real member for all tests of a file. */
import { after } from 'node:test'
import { connect, type ZkClient } from '../../../client/io/index.ts'
import { type Server, startServer } from './server.ts'

/** Starts a standalone server and opens a session. Both end after the file's last test. */
export async function serverWithSession(): Promise<{ server: Server; zk: ZkClient }> {
  const server = await startServer('ours')
  const zk = await connect(server.connectString)
  after(async () => {
    await zk.close()
    await server.stop()
  })
  return { server, zk }
}
