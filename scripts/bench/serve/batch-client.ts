/**
 * A process in the requester's network namespace that calls a service with the OpenAI client: as one batch (`batch`),
 * as many concurrent clients (`clients`), or as one interactive user (`person`). It receives one `BatchRequest` at a
 * time over IPC, and replies with the measured times.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import OpenAI, { toFile } from 'openai'
import type { Target } from './client.ts'

export type BatchRequest = { target: Target } & (
  | { do: 'batch' | 'clients'; prompts: number }
  /** Sends `questions` requests in sequence, during a batch if `prompts` is more than 0. */
  | { do: 'person'; questions: number; prompts: number }
)

/** Times in ms: one total for all prompts, or one per interactive request. */
export type BatchReply = { tookMs: number[] } | { error: string }

const CLIENTS = 50
/** The range of response lengths. */
const MIN_TOKENS = 16
const MAX_TOKENS = 48
/** How long the batch runs before the interactive requests start. */
const HEAD_START_MS = 4000
/**
 * The pauses after interactive requests alternate: the user either continues right away, or leaves the service to the
 * batch again.
 */
const PAUSES_MS = [500, 6000]

const chatRequest = (model: string, at: number) => ({
  model,
  messages: [{ role: 'user' as const, content: `Question ${at}` }],
  max_tokens: MIN_TOKENS + ((at * 7) % (MAX_TOKENS - MIN_TOKENS + 1))
})

async function beginBatch(client: OpenAI, model: string, prompts: number): Promise<string> {
  const url = '/v1/chat/completions'
  const lines = Array.from({ length: prompts }, (_, at) =>
    JSON.stringify({ custom_id: String(at), method: 'POST', url, body: chatRequest(model, at) })
  )
  const file = await client.files.create({
    file: await toFile(Buffer.from(lines.join('\n')), 'a.jsonl'),
    purpose: 'batch'
  })
  const batchParams = { input_file_id: file.id, endpoint: url, completion_window: '24h' } as const
  return (await client.batches.create(batchParams)).id
}

async function runBatch(client: OpenAI, model: string, prompts: number): Promise<void> {
  const id = await beginBatch(client, model, prompts)
  for (;;) {
    const { status, request_counts: counts } = await client.batches.retrieve(id)
    if (status === 'completed' && counts?.completed === prompts) return
    if (['failed', 'expired', 'cancelled', 'completed'].includes(status)) throw new Error(`the batch is ${status}`)
    await sleep(100)
  }
}

async function runConcurrentClients(client: OpenAI, model: string, prompts: number): Promise<void> {
  let next = 0
  const loop = async (): Promise<void> => {
    while (next < prompts) await client.chat.completions.create(chatRequest(model, next++))
  }
  await Promise.all(Array.from({ length: CLIENTS }, loop))
}

async function runInteractiveUser(client: OpenAI, model: string, questions: number): Promise<number[]> {
  const tookMs: number[] = []
  for (let at = 0; at < questions; at++) {
    const startMs = performance.now()
    await client.chat.completions.create({ ...chatRequest(model, 0), max_tokens: 2 * MIN_TOKENS })
    tookMs.push(performance.now() - startMs)
    await sleep(PAUSES_MS[at % PAUSES_MS.length])
  }
  return tookMs
}

async function execute(request: BatchRequest): Promise<number[]> {
  const { url, key, model } = request.target
  const client = new OpenAI({ baseURL: url, apiKey: key, maxRetries: 0 })
  if (request.do === 'person') {
    if (request.prompts === 0) return await runInteractiveUser(client, model, request.questions)
    const id = await beginBatch(client, model, request.prompts)
    await sleep(HEAD_START_MS)
    const tookMs = await runInteractiveUser(client, model, request.questions)
    const { status } = await client.batches.cancel(id)
    if (status !== 'cancelling') throw new Error('the batch finished too early')
    return tookMs
  }
  const startMs = performance.now()
  await (request.do === 'batch' ? runBatch : runConcurrentClients)(client, model, request.prompts)
  return [performance.now() - startMs]
}

process.on('message', (request: BatchRequest) => {
  execute(request).then(
    (tookMs) => process.send?.({ tookMs } satisfies BatchReply),
    (error: Error) => process.send?.({ error: error.message } satisfies BatchReply)
  )
})
