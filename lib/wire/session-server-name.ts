/**
 * A TLS client that asks the AdminServer for this server name gets ZooKeeper's protocol instead of
 * HTTP. No host can have the name (RFC 2606).
 */
export const SESSION_SERVER_NAME = 'sessions.zkcluster.invalid'
