import type { ZkClient } from '../index.ts'

/** Returns a proxy of the client in which the given methods are replaced. */
export function changed(zk: ZkClient, methods: Partial<ZkClient>): ZkClient {
  return new Proxy(zk, {
    get: (target, name) => {
      const value: unknown = Reflect.get(methods, name) ?? Reflect.get(target, name, target)
      return typeof value === 'function' ? value.bind(target) : value
    },
  })
}
