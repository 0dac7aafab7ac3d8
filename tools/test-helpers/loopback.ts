/**
 * Finds out whether tests can use several loopback addresses. Linux answers on all of 127.0.0.0/8,
 * but macOS has only 127.0.0.1.
 */
import { createServer } from 'node:net'
import { skipBecause } from '../../test/interop/harness/capabilities.ts'

function canListen(host: string): Promise<boolean> {
  return new Promise(resolve => {
    const server = createServer().once('error', () => resolve(false))
    server.listen({ host, port: 0 }, () => server.close(() => resolve(true)))
  })
}

const found = await Promise.all([2, 3, 4, 5].map(last => canListen(`127.0.0.${last}`)))

export const hasSeveralAddresses: boolean = found.every(Boolean)

/** The options of a test that uses 127.0.0.2 to 127.0.0.5. */
export const WITH_SEVERAL_ADDRESSES: { readonly skip: string | false } = {
  skip: !hasSeveralAddresses && skipBecause('the loopback interface lacks 127.0.0.2 to 127.0.0.5'),
}
