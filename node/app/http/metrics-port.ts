/** Metrics and health checks over TCP, for Prometheus and the kubelet, which cannot open the API's socket. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import { SwarmError } from '../../../protocol/errors.ts'
import { parseMetricsAddress } from '../../core/config/metrics-address.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { takeSocket } from '../../machine/privileged/monitor/inherited.ts'

/** The port has no authentication, so it serves only these read-only endpoints. */
export async function serveMetrics(node: SwarmNode, setting: number | string, signal: AbortSignal): Promise<void> {
  const { host, port } = parseMetricsAddress(setting)!
  const server = createServer(({ url = '' }, response) => {
    const send = ([status, text]: TextResponse): void =>
      void response.writeHead(status, { 'content-type': 'text/plain; version=0.0.4' }).end(text)
    respond(node, url.replace(/\?.*/, '')).then(send, () => send([503, 'unavailable\n']))
  })
  const listenOptions = takeSocket('tcp', host, port) ?? { host: host || undefined, port }
  await once(server.listen({ ...listenOptions, signal }).unref(), 'listening').catch((cause: NodeJS.ErrnoException) => {
    const message = `cannot serve metrics on port ${setting} (${cause.code}); choose another one with --metrics-port`
    throw new SwarmError('MetricsError', 'ERR_METRICS_PORT', message, { cause })
  })
}

type TextResponse = [status: number, text: string]

async function respond(node: SwarmNode, path: string): Promise<TextResponse> {
  if (path === '/metrics') return [200, await node.metrics()]
  if (path === '/livez') return [200, 'ok\n']
  if (path === '/readyz') return isReady(node) ? [200, 'ok\n'] : [503, 'not ready: see `swarm status`\n']
  return [404, 'not found\n']
}

/**
 * A paused provider, or one outside its `--hours`, still counts as ready, so that it does not block a rolling update.
 */
function isReady({ ownerLink, provider }: SwarmNode): boolean {
  // A pool keeps running after its join token is revoked, but is then not ready.
  const isAdmitted = ownerLink.view?.hasJoined ?? ownerLink.whyNoAdmission === undefined
  return isAdmitted && provider.view().settings.runtimeMissing === ''
}
