/**
 * Loads node:http and node:https without an import. An import reads all their exports. One of those
 * is a getter that loads the whole fetch client, which costs 40 ms at startup and 16 MB.
 */
export const http: typeof import('node:http') = process.getBuiltinModule('node:http')
export const https: typeof import('node:https') = process.getBuiltinModule('node:https')
