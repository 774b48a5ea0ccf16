/** Waits until requesters find the providers of a testnet. In a young network that takes a moment. */
import { answer, type ApiClient } from '../../node/app/http/client.ts'
import type { NodeStatus } from '../../node/jobs/node.ts'
import type { NodePlan } from './plan.ts'
import { until } from './process.ts'

interface Nodes {
  nodes: readonly NodePlan[]
  running: (node: NodePlan) => boolean
  status: (node: NodePlan) => Promise<NodeStatus | undefined>
  client: (node: NodePlan) => ApiClient
}

/** What every provider has. */
const ANYTHING = {
  nodes: 1,
  cpus: 1,
  memoryMib: 100,
  region: '',
  maxPriceMicroPerGpuHour: 0,
  acceptClaimed: true,
  durationMs: 0,
  termMs: 1,
  ray: '',
  python: ''
}

/**
 * Resolves when each of the requesters finds all running providers that offer something.
 * @throws TestnetError ERR_TESTNET_TIMEOUT
 */
export async function waitForProviders(
  testnet: Nodes,
  requesters: readonly NodePlan[],
  timeoutMs: number
): Promise<void> {
  const running = testnet.nodes.filter((node) => testnet.running(node))
  const offering = await Promise.all(
    running.map(async (node) => (await testnet.status(node))?.provider.settings.offering === true)
  )
  const wanted = offering.filter(Boolean).length
  for (const node of requesters) {
    const search = async (): Promise<true | undefined> => {
      const found = await answer(
        testnet.client(node).providers.search.$post({ json: { needs: ANYTHING, limit: Math.max(32, wanted) } })
      )
      return found.providers.length >= wanted ? true : undefined
    }
    await until(`${node.name} to find ${wanted} providers`, search, timeoutMs)
  }
}
