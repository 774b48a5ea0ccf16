/** Waits until requesters discover the providers of a testnet, which takes a moment in a new network. */
import { responseJson, type ApiClient } from '../../node/app/http/client.ts'
import type { NodeStatus } from '../../node/jobs/node.ts'
import { isWelcome } from '../../protocol/provider/bidding/offer.ts'
import type { NodePlan } from './plan.ts'
import { START_POLL_MS, until } from './process.ts'
import { TestnetError } from './command.ts'

interface TestnetNodes {
  nodes: readonly NodePlan[]
  running: (node: NodePlan) => boolean
  status: (node: NodePlan) => Promise<NodeStatus | undefined>
  client: (node: NodePlan) => ApiClient
}

/** Requirements that every provider meets, even one with more GPUs than cores. */
const MINIMAL_NEEDS = {
  nodes: 1,
  cpus: 0,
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
 * Resolves when every requester finds all running providers that offer it resources.
 * @throws TestnetError ERR_TESTNET_TIMEOUT
 */
export async function waitForProviders(
  testnet: TestnetNodes,
  requesters: readonly NodePlan[],
  timeoutMs: number
): Promise<void> {
  const running = testnet.nodes.filter((node) => testnet.running(node))
  const statuses = await Promise.all(running.map(async (node) => await testnet.status(node)))
  const offers = statuses.flatMap((status) => (status?.provider.settings.offering ? [status.provider.settings] : []))
  for (const node of requesters) {
    const peer = (await testnet.status(node))?.peer ?? ''
    const expectedCount = offers.filter((offer) => offer.allow.includes('*') || isWelcome(offer, peer)).length
    const search = async (): Promise<true | undefined> => {
      const found = await responseJson(
        testnet
          .client(node)
          .providers.search.$post({ json: { needs: MINIMAL_NEEDS, limit: Math.max(32, expectedCount) } })
      )
      return found.providers.length >= expectedCount ? true : undefined
    }
    await until(`${node.name} to find ${expectedCount} providers`, search, timeoutMs, START_POLL_MS)
  }
}

/** @throws TestnetError ERR_TESTNET_START with the reason, if the providers can run no jobs */
export async function requireRuntime(testnet: TestnetNodes): Promise<void> {
  const missing = (await testnet.status(testnet.nodes[0] as NodePlan))?.provider.settings.runtimeMissing
  if (missing) throw new TestnetError('ERR_TESTNET_START', `this machine cannot run jobs: ${missing}`)
}
