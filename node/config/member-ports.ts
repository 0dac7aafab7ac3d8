/**
 * Keeps the quorum and election ports from being a way around the login of clients. Any program
 * that reaches these ports can join as an observer, and then read and change all data.
 */
import { findMember, isLoopback } from '../../lib/wire/config-string.ts'
import type { Config, QuorumConfig } from './config.ts'
import { type Environment, imitatedImage } from './image/layout.ts'
import { ConfigError } from './problems.ts'

/**
 * Throws ConfigError if clients have to prove who they are, but members don't. Returns `config`
 * with a warning if the member may start like that for now.
 *
 * This is not a rule of `parseZooCfg`, because it only concerns a process that opens these ports.
 * The archiver and the operator read the same zoo.cfg.
 */
export function checkMemberPorts(config: Config, environment: Environment): Config {
  const { quorum } = config
  const proof = proofOfClients(config)
  if (quorum === undefined || proof === undefined) return config
  if (quorum.isFirewalled || isOnLoopback(quorum) || requiresProof(config, quorum)) return config
  // Every release of the operator sets this variable, and guards the ports with a NetworkPolicy.
  if (environment.has('ZK_POD_DOMAIN')) return config
  const risk =
    `Clients need ${proof}, but members don't, so any machine that reaches the quorum and ` +
    'election ports can read and change all data.'
  const firewall = 'set quorum.firewalled=true if a firewall lets only members reach these ports'
  const nextStep = nextStepOf(quorum)
  const remedy =
    nextStep ??
    (quorum.tls.enabled
      ? 'Set ssl.quorum.clientAuth=need'
      : 'Turn on SASL (quorum.auth.enableSasl) or TLS (sslQuorum) between members')
  const text = `${risk} ${remedy}, or ${firewall}.`
  // A stand-in image has to start with whatever the image that it replaces has started with.
  const mayStart = nextStep !== undefined || imitatedImage(environment) !== undefined
  if (!mayStart) throw new ConfigError([text], config.warnings)
  return { ...config, warnings: [...config.warnings, text] }
}

/** Says what every client needs, or returns undefined if a stranger can connect. */
function proofOfClients({ auth: { enforce }, client, tls }: Config): string | undefined {
  // Every client has an `ip` id, and gets a `digest` id with any name and password.
  const admitsAnyone = enforce.schemes.some(scheme => scheme === 'ip' || scheme === 'digest')
  if (enforce.enabled && !admitsAnyone) return 'a login'
  const hasTlsPort = client.secure !== undefined || client.portUnification
  const hasOnlyTls = hasTlsPort && (client.plain === undefined || client.tlsRequired)
  return hasOnlyTls && tls.client.clientAuth === 'need' ? 'a certificate' : undefined
}

function requiresProof(config: Config, { sasl, tls }: QuorumConfig): boolean {
  if (sasl.serverRequired) return true
  return tls.enabled && !tls.portUnification && config.tls.quorum.clientAuth === 'need'
}

function isOnLoopback({ membership, serverId, listenOnAllIps }: QuorumConfig): boolean {
  const addresses = findMember(membership, serverId)?.addresses
  return !listenOnAllIps && addresses?.every(({ host }) => isLoopback(host)) === true
}

/** Says how to go on if the ensemble is between the rolling restarts that turn on SASL or TLS. */
function nextStepOf({ sasl, tls }: QuorumConfig): string | undefined {
  if (sasl.enabled) {
    return 'Finish turning on SASL between members, which ends with quorum.auth.serverRequireSasl=true'
  }
  if (!tls.portUnification) return undefined
  return 'Finish turning on TLS between members, which ends with removing portUnification'
}
