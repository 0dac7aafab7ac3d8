/** The archiver's HTTP port (backups.md "Status and metrics"). It never exposes znode data. */
import { createServer, type IncomingMessage } from 'node:http'
import type { HostPort } from '../../lib/wire/config-string.ts'
import { type ArchiverStatus, BACKUP_GAUGES } from '../../lib/wire/status/archiver-status.ts'
import { listen, type RunningServer } from '../../node/io/http/http-listen.ts'
import { isSameSecret } from '../../node/io/http/secrets.ts'
import type { Archiver } from './archiver.ts'

type Answer = readonly [status: number, body: string]

/**
 * Starts the archiver's HTTP server, and rejects if it can't listen. Callers must present `token`
 * to ask the archiver for a full copy of the data. If `token` is undefined, all such requests are
 * refused.
 */
export function serveStatus(
  archiver: Archiver,
  { host, port }: HostPort,
  token: string | undefined,
): Promise<RunningServer> {
  const server = createServer((request, response) => {
    const [status, body] = answerTo(request, archiver, token)
    const type = body.startsWith('{') ? 'application/json' : 'text/plain; version=0.0.4'
    response.writeHead(status, { 'content-type': type }).end(`${body}\n`)
  })
  return listen(server, host, port)
}

function answerTo(
  { method, url = '', headers }: IncomingMessage,
  archiver: Archiver,
  token: string | undefined,
): Answer {
  const name = /^\/copies\/([\w-]{1,64})$/.exec(url)?.[1]
  if (method === 'POST' && name !== undefined) {
    if (!token || !isSameSecret(headers.authorization ?? '', `Bearer ${token}`)) {
      return [401, 'expected the header Authorization: Bearer, with the value of ZK_ARCHIVE_TOKEN']
    }
    archiver.requestCopy(name)
    return [200, JSON.stringify(archiver.status())]
  }
  const status = archiver.status()
  switch (`${method} ${url.replace(/\?.*/, '')}`) {
    case 'GET /status':
      return [200, JSON.stringify(status)]
    case 'GET /health':
      return [status.reason === 'Archiving' ? 200 : 503, `${status.reason}: ${status.message}`]
    case 'GET /metrics':
      return [200, metricsText(status)]
    default:
      return [404, 'expected GET /status, /health or /metrics, or POST /copies/<name>']
  }
}

function metricsText(status: ArchiverStatus): string {
  const lines = BACKUP_GAUGES.flatMap(({ name, help, read }) => {
    const value = read(status)
    return value === undefined
      ? []
      : [`# HELP ${name} ${help}`, `# TYPE ${name} gauge`, `${name} ${value}`]
  })
  return lines.join('\n')
}
