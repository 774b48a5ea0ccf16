/**
 * Asks a service with OpenAI's client, as a process in the requester's network: as one batch, as many clients in a loop, or as one
 * person. It gets one `BatchOrder` at a time over IPC, and answers with the times that it took.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import OpenAI, { toFile } from 'openai'
import type { Target } from './client.ts'

export type BatchOrder = { target: Target } & (
  | { do: 'batch' | 'clients'; prompts: number }
  /** Asks one question after the other, and beside a batch if `prompts` is more than 0. */
  | { do: 'person'; questions: number; prompts: number }
)

/** Times in ms: of all prompts, or of each question of the person. */
export type BatchReply = { tookMs: number[] } | { error: string }

const CLIENTS = 50
/** The range of an answer's length. */
const LEAST_WORDS = 16
const MOST_WORDS = 48
/** Until the batch is well under way. */
const HEAD_START_MS = 4000
/** After each question, in turns: the person goes on at once, or the batch has the service for itself again. */
const PAUSES_MS = [500, 6000]

const questionOf = (model: string, at: number) => ({
  model,
  messages: [{ role: 'user' as const, content: `Question ${at}` }],
  max_tokens: LEAST_WORDS + ((at * 7) % (MOST_WORDS - LEAST_WORDS + 1))
})

async function beginBatch(client: OpenAI, model: string, prompts: number): Promise<string> {
  const url = '/v1/chat/completions'
  const lines = Array.from({ length: prompts }, (_, at) =>
    JSON.stringify({ custom_id: String(at), method: 'POST', url, body: questionOf(model, at) })
  )
  const file = await client.files.create({
    file: await toFile(Buffer.from(lines.join('\n')), 'a.jsonl'),
    purpose: 'batch'
  })
  const asked = { input_file_id: file.id, endpoint: url, completion_window: '24h' } as const
  return (await client.batches.create(asked)).id
}

async function batch(client: OpenAI, model: string, prompts: number): Promise<void> {
  const id = await beginBatch(client, model, prompts)
  for (;;) {
    const { status, request_counts: counts } = await client.batches.retrieve(id)
    if (status === 'completed' && counts?.completed === prompts) return
    if (['failed', 'expired', 'cancelled', 'completed'].includes(status)) throw new Error(`the batch is ${status}`)
    await sleep(100)
  }
}

async function clients(client: OpenAI, model: string, prompts: number): Promise<void> {
  let next = 0
  const loop = async (): Promise<void> => {
    while (next < prompts) await client.chat.completions.create(questionOf(model, next++))
  }
  await Promise.all(Array.from({ length: CLIENTS }, loop))
}

async function person(client: OpenAI, model: string, questions: number): Promise<number[]> {
  const tookMs: number[] = []
  for (let at = 0; at < questions; at++) {
    const startMs = performance.now()
    await client.chat.completions.create({ ...questionOf(model, 0), max_tokens: 2 * LEAST_WORDS })
    tookMs.push(performance.now() - startMs)
    await sleep(PAUSES_MS[at % PAUSES_MS.length])
  }
  return tookMs
}

async function carryOut(order: BatchOrder): Promise<number[]> {
  const { url, key, model } = order.target
  const client = new OpenAI({ baseURL: url, apiKey: key, maxRetries: 0 })
  if (order.do === 'person') {
    if (order.prompts === 0) return await person(client, model, order.questions)
    const id = await beginBatch(client, model, order.prompts)
    await sleep(HEAD_START_MS)
    const tookMs = await person(client, model, order.questions)
    const { status } = await client.batches.cancel(id)
    if (status !== 'cancelling') throw new Error('the batch finished too early')
    return tookMs
  }
  const startMs = performance.now()
  await (order.do === 'batch' ? batch : clients)(client, model, order.prompts)
  return [performance.now() - startMs]
}

process.on('message', (order: BatchOrder) => {
  carryOut(order).then(
    (tookMs) => process.send?.({ tookMs } satisfies BatchReply),
    (error: Error) => process.send?.({ error: error.message } satisfies BatchReply)
  )
})
