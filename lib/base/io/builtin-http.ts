/**
 * Loads node:http and node:https without an `import` statement. An import would read all their
 * exports, including a getter that loads the whole fetch client. That would cost 40 ms at startup
 * and 16 MB of memory.
 */
export const http: typeof import('node:http') = process.getBuiltinModule('node:http')
export const https: typeof import('node:https') = process.getBuiltinModule('node:https')
