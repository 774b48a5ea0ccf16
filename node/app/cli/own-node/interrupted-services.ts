/** Names the services that go down when this node stops or restarts: its own, and those of the deputies that it hosts. */
import { NODE_RESPONSE_TIMEOUT_MS } from '../../connection/connect.ts'
import { plain } from '../../format/text.ts'
import { count } from '../../format/units.ts'
import { type ApiClient, responseJson } from '../../http/client.ts'
import type { Sink } from '../../terminal/output.ts'

interface InterruptedServices {
  services: string[]
  /** `name` is the user's. */
  deputies: Array<{ name: string; services: number }>
}

const HEADINGS = {
  stop: 'a stop frees the GPUs of these services, and they are down until the node runs again:',
  restart: 'a restart interrupts the requests to these services:'
}

/**
 * `replicas` are the jobs of the node's own services. A node that cannot list its services must still be able to stop,
 * so this never rejects.
 */
export async function findInterruptedServices(
  client: ApiClient
): Promise<InterruptedServices & { replicas: string[] }> {
  const init = { signal: AbortSignal.timeout(NODE_RESPONSE_TIMEOUT_MS) }
  const [own, hosted] = await Promise.all([
    responseJson(client.services.$get({}, { init })).catch(() => ({ services: [] })),
    responseJson(client.provider.deputies.$get({}, { init })).catch(() => ({ deputies: [] }))
  ])
  return {
    services: own.services.filter(({ state }) => state !== 'resting').map(({ name }) => name),
    deputies: hosted.deputies.flatMap(({ name, services }) => (services === undefined ? [] : { name, services })),
    replicas: own.services.flatMap(({ replicas }) => replicas.map(({ job }) => job))
  }
}

export function printInterruptedServices(
  { line }: Sink,
  { services, deputies }: InterruptedServices,
  cause: keyof typeof HEADINGS
): void {
  const names = [...services, ...deputies.map((deputy) => `${count(deputy.services, 'service')} of ${deputy.name}`)]
  if (names.length > 0) line(`${HEADINGS[cause]} ${plain(names.join(', '))}`)
}
