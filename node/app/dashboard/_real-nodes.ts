/** Dashboards of real nodes, in a real browser. Only the work on the providers is a double. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import ava, { type ExecutionContext } from 'ava'
import type { Page } from 'playwright-core'
import { Feature } from '../../../protocol/fit/features.ts'
import { systemClock } from '../../core/clock.ts'
import { swarmVersion } from '../../core/installation.ts'
import { testHub } from '../../files/models/_hub.ts'
import type { JobView } from '../../jobs/job.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { type Stage, TestNetwork, unit } from '../../jobs/running/_network.ts'
import { responseJson, type ApiClient, apiClient } from '../http/client.ts'
import { serveApi } from '../http/server.ts'
import { openPage, WAIT_MS } from './_views.ts'

export { card, look, openPage, press, WAIT_MS } from './_views.ts'

/** At this price a millisecond costs a millionth. */
export const CHARGING = { price: '3.60USD', chargeFriends: 'true' }
export const GPU = {
  ...unit,
  unit: 'GPU-0',
  model: 'rtx4090',
  vramMib: 24_564,
  memoryGb: 24,
  cpus: 8,
  memoryMib: 32_768
}
export const LAB = {
  units: [GPU],
  diskMib: 100_000,
  builds: true,
  versions: {
    swarm: swarmVersion(),
    ray: '2.60.0',
    python: '3.11',
    arch: 'x64',
    driver: '580.65.06',
    cuda: '13.0',
    hub: true,
    features: Object.values(Feature)
  }
}
const CONFIG = {
  architectures: ['LlamaForCausalLM'],
  model_type: 'llama',
  num_hidden_layers: 2,
  hidden_size: 64,
  intermediate_size: 128,
  vocab_size: 256,
  num_attention_heads: 2
}

// Results go to the home directory.
export const home = mkdtempSync(join(tmpdir(), 'swarm-daily-'))
process.env['HOME'] = home
process.env['XDG_CACHE_HOME'] = join(home, 'cache')

ava.after.always(() => rmSync(home, { recursive: true, force: true }))

interface Dashboard {
  page: Page
  client: ApiClient
}

export async function clientOf(t: ExecutionContext, node: SwarmNode, modelHub?: string): Promise<ApiClient> {
  const socket = join((await node.status()).dataDir, 'swarm.sock')
  const options = { version: swarmVersion(), explain: async () => [], shutdown: async () => {}, onFault: t.log }
  t.teardown((await serveApi(node, { ...options, socket, modelHub })).close)
  return apiClient(socket)
}

/** Work that starts afterwards has the earlier price only if it was taken from the quote. */
export async function lowerPrice(t: ExecutionContext, provider: SwarmNode): Promise<void> {
  const client = await clientOf(t, provider)
  await responseJson(client.provider.$patch({ json: { priceMicroPerGpuHour: 1_800_000, currency: 'USD' } }))
}

export async function dashboardOf(t: ExecutionContext, node: SwarmNode, modelHub?: string): Promise<Dashboard> {
  const client = await clientOf(t, node, modelHub)
  return { client, page: await openPage(t, (await responseJson(client.dashboard.$post())).url) }
}

/** Returns the URL of a hub that has the model `lab/tiny`. */
export async function startHub(t: ExecutionContext): Promise<string> {
  const files = { 'config.json': Buffer.from(JSON.stringify(CONFIG)), 'model.safetensors': Buffer.alloc(2048) }
  const hub = await testHub({ 'lab/tiny': { commit: 'a'.repeat(40), files } })
  t.teardown(() => hub.close())
  return hub.url
}

/** Anna only submits jobs, and her friend, the lab, charges her. */
export async function setUp(
  t: ExecutionContext,
  program: Stage['program'],
  flags: Record<string, string>,
  clock = systemClock
) {
  t.timeout(300_000)
  const modelHub = await startHub(t)
  const network = await TestNetwork.create(t, { program }, { clock })
  const lab = await network.start('lab', 'provider', { settings: LAB }, CHARGING)
  const anna = await network.start('anna', 'requester', {}, { modelHub, ...flags })
  await anna.people.join(lab.people.invite('anna', clock.wallMs() + 60_000), 'lab')
  return { network, lab, anna, ...(await dashboardOf(t, anna, modelHub)) }
}

export function textFile(name: string, text: string): { name: string; mimeType: string; buffer: Buffer } {
  return { name, mimeType: 'text/plain', buffer: Buffer.from(text) }
}

export async function ended(node: SwarmNode, job: string): Promise<JobView> {
  return await node.wait(job, { signal: AbortSignal.timeout(WAIT_MS) })
}

export async function shownJob(page: Page, before = 'none'): Promise<string> {
  await page.waitForFunction((last) => /j-\w+$/.test(location.hash) && !location.hash.endsWith(last), before)
  return new URL(page.url()).hash.replace('#/jobs/', '')
}
