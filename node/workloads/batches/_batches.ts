/** Services of a fake node with batches, for tests. */
import { setTimeout as delay } from 'node:timers/promises'
import type { ExecutionContext } from 'ava'
import OpenAI, { toFile } from 'openai'
import { openAiRoutes } from '../openai/routes.ts'
import type { Program } from '../base/_fake-node.ts'
import { setUp as setUpServices, until } from '../serving/_set-up.ts'
import type { Services } from '../serving/services.ts'
import type { ServicePlan } from '../serving/setup.ts'

export type Batch = OpenAI.Batches.Batch

export async function setUp(t: ExecutionContext, program: Program, plan: Partial<ServicePlan> = {}) {
  const all = await setUpServices(t, program)
  const { node, dataDir } = all
  /** The batches of one life of the node. */
  const live = async (services: Services) => {
    const parts = openAiRoutes({ node: node as never, services, dataDir })
    await services.open()
    await parts.open()
    t.teardown(async () => await parts.close())
    return parts
  }
  const parts = await live(all.services)
  await all.begin(plan)
  await until(all.services, ({ state }) => state === 'ready')
  const clientOf = async (apiKey?: string, services = all.services) => {
    const { address, key } = await services.list()
    return new OpenAI({ baseURL: address, apiKey: apiKey ?? key, maxRetries: 0 })
  }
  return { ...all, parts, live, clientOf }
}

/** A line of an input file. */
export const line = (id: string, body: object = {}, more: object = {}): string =>
  JSON.stringify({
    custom_id: id,
    method: 'POST',
    url: '/v1/chat/completions',
    body: { model: 'chat', messages: [{ role: 'user', content: id }], ...body },
    ...more
  })

export async function create(client: OpenAI, lines: readonly string[], endpoint = '/v1/chat/completions') {
  const file = await client.files.create({
    file: await toFile(Buffer.from(lines.join('\n')), 'questions.jsonl'),
    purpose: 'batch'
  })
  return await client.batches.create({
    input_file_id: file.id,
    endpoint: endpoint as '/v1/chat/completions',
    completion_window: '24h',
    metadata: { for: 'a test' }
  })
}

/** Follows a batch until this is true of it. */
export async function reached(client: OpenAI, id: string, isSo: (batch: Batch) => boolean): Promise<Batch> {
  for (;;) {
    const found = await client.batches.retrieve(id)
    if (isSo(found)) return found
    await delay(20)
  }
}

export const ended = async (client: OpenAI, id: string): Promise<Batch> =>
  await reached(client, id, ({ status }) => ['completed', 'failed', 'expired', 'cancelled'].includes(status))

interface ResultLine {
  custom_id: string
  response: { status_code: number; body: { choices: Array<{ message: { content: string } }>; error?: object } } | null
  error: { code: string } | null
}

export async function resultsIn(client: OpenAI, file: string | null | undefined): Promise<ResultLine[]> {
  if (typeof file !== 'string') return []
  const text = await (await client.files.content(file)).text()
  return text
    .trimEnd()
    .split('\n')
    .map((one) => JSON.parse(one) as ResultLine)
}
