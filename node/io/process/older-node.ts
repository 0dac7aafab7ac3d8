/** The npm package also runs members on Node.js 20 and 22, for development and tests. */
import zlib from 'node:zlib'
import type { Config } from '../../config/config.ts'

const [MAJOR = 0, MINOR = 0] = process.versions.node.split('.').map(Number)

/** Whether this Node.js is older than the versions that we support in production. */
export const IS_OLDER_NODE: boolean = MAJOR < 24 || (MAJOR === 24 && MINOR < 9)

/**
 * Returns the configuration, adapted to an older Node.js. Features that the running Node.js doesn't
 * support are turned off, and warnings are added.
 */
export function adaptConfigToOlderNode(config: Config): Config {
  if (!IS_OLDER_NODE) return config
  const { quorum } = config
  const warnings = [
    ...config.warnings,
    `Node.js ${process.versions.node} is supported only for development and tests. In production, use our packages or images.`,
  ]
  if (quorum === undefined || 'zstdCompress' in zlib) return { ...config, warnings }
  if (quorum.compression === 'always') {
    warnings.push(
      'quorum.compression=always has no effect, because it needs Node.js 22.15 or newer.',
    )
  }
  return { ...config, warnings, quorum: { ...quorum, compression: 'never' } }
}
