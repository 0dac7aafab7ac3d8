/**
 * Returns the `zk` command that the startup banner suggests for connecting. If npm started the
 * server, `zk` is not on the user's PATH.
 */
export function connectCommand(servers: string): string {
  return `${process.env['npm_execpath'] === undefined ? 'zk' : 'npx zk'} -server ${servers}`
}
