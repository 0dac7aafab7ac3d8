/** Endpoints for Kubernetes probes and for Prometheus. */
import type { Server } from 'node:http'
import { http } from '../../lib/base/io/builtin-http.ts'
import type { Environment } from './environment.ts'
import type { OperatorMetrics } from './metrics.ts'

/**
 * Serves the probes and the metrics. /healthz shows that the process responds, and /readyz shows
 * that it has reached the API server.
 */
export async function serveHealth(
  environment: Environment,
  metrics: OperatorMetrics,
  isReady: () => boolean,
): Promise<void> {
  await serve(environment.healthPort, {
    '/healthz': () => Promise.resolve(text(200, 'ok\n')),
    '/readyz': () => Promise.resolve(isReady() ? text(200, 'ok\n') : text(503, 'not yet\n')),
  })
  await serve(environment.metricsPort, {
    '/metrics': async () => ({
      status: 200,
      type: metrics.registry.contentType,
      body: await metrics.registry.metrics(),
    }),
  })
}

/**
 * Maps each URL path to a function that produces the page. If the function rejects, the response
 * has status 500.
 */
type Pages = Readonly<Record<string, () => Promise<Page>>>

interface Page {
  readonly status: number
  readonly type: string
  readonly body: string
}

function serve(port: number, pages: Pages): Promise<Server> {
  const server = http.createServer((request, response) => {
    const page = pages[(request.url ?? '/').split('?')[0] ?? '/']
    const answer = page === undefined ? Promise.resolve(text(404, 'not found\n')) : page()
    answer
      .catch((error: unknown) => text(500, `${String(error)}\n`))
      .then(({ status, type, body }) => {
        response.writeHead(status, { 'content-type': type })
        response.end(body)
      })
      .catch(() => response.destroy())
  })
  const { promise, resolve, reject } = Promise.withResolvers<Server>()
  server.once('error', reject)
  server.listen(port, () => resolve(server))
  return promise
}

function text(status: number, body: string): Page {
  return { status, type: 'text/plain; charset=utf-8', body }
}
