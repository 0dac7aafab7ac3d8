// In the servers of the npm package, esbuild puts these functions in place of those that Node.js 20
// lacks. Unlike a polyfill, that changes no global object in the process of a user's tests.
import { groupBy } from '../lib/base/node-20.ts'

function withResolvers() {
  const resolvers = {}
  resolvers.promise = new Promise((resolve, reject) => Object.assign(resolvers, { resolve, reject }))
  return resolvers
}

export { groupBy as 'Map.groupBy', withResolvers as 'Promise.withResolvers' }
