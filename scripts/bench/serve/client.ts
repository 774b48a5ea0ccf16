/**
 * A client of engines, as a process in the requester's network. It gets one `ClientOrder` at a time over IPC, and answers with a
 * `ClientReply`. `stop` may come while an order is carried out.
 */
import { once } from 'node:events'
import { Agent, request } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'

/** An address that speaks OpenAI's API. */
export interface Target {
  /** Up to `/v1`. */
  url: string
  key: string
  model: string
}

export type ClientOrder =
  /** Asks each target in turns, with a pause before each question, and replies with the times until the first token. */
  | { do: 'alternate'; targets: Target[]; rounds: number; chars: number; pauseMs: number }
  /** Keeps so many streams open at the same time, each `words` long, and new ones after them until `stop`, if `isSteady`. */
  | { do: 'streams'; target: Target; count: number; words: number; pauseMs: number; isSteady: boolean }
  | { do: 'stop' }

export interface Streams {
  whole: number
  /** Those that ended in the middle of the answer. */
  broken: number
  /** Those of them that gave no reason. */
  unexplained: number
  /** Why the others got nothing of an answer. */
  failed: string[]
  /** The most that had begun and not ended at one time. */
  mostAtOnce: number
}

export interface ClientReply {
  /** For each target, in ms. */
  firstTokens?: number[][]
  streams?: Streams
  error?: string
}

const agent = new Agent({ keepAlive: true })
const END = 'data: [DONE]'
/** How a stream begins its last event if it broke. */
const ERROR = 'data: {"error"'
let isStopped = false

interface Answer {
  firstMs: number
  isWhole: boolean
  saysWhy: boolean
}

/** @throws Error if nothing of an answer came */
async function ask({ url, key, model }: Target, question: object, onFirst = (): void => {}): Promise<Answer> {
  const body = JSON.stringify({ model, stream: true, ...question })
  const headers = { 'content-type': 'application/json', authorization: `Bearer ${key}` }
  const startMs = performance.now()
  const sent = request(`${url}/chat/completions`, { agent, method: 'POST', headers })
  sent.end(body)
  const [answer] = (await once(sent, 'response')) as [AsyncIterable<Buffer> & { statusCode: number }]
  let firstMs: number | undefined
  let text = ''
  try {
    for await (const piece of answer) {
      text = (text + piece.toString()).slice(-1000)
      if (firstMs !== undefined || answer.statusCode !== 200) continue
      firstMs = performance.now() - startMs
      onFirst()
    }
  } catch (error) {
    if (firstMs === undefined) throw error
  }
  if (firstMs === undefined) throw new Error(`${answer.statusCode} ${text}`)
  return { firstMs, isWhole: text.includes(END), saysWhy: text.includes(ERROR) }
}

async function alternate({ targets, rounds, chars, pauseMs }: ClientOrder & { do: 'alternate' }): Promise<ClientReply> {
  const firstTokens = targets.map((): number[] => [])
  for (let round = 0; round < rounds; round++) {
    // No router may have seen the prompt before.
    const content = `${round} ${performance.now()} `.repeat(chars).slice(0, chars)
    const question = { max_tokens: 1, messages: [{ role: 'user', content }] }
    for (const [at, target] of targets.entries()) {
      if (pauseMs > 0) await sleep(pauseMs)
      firstTokens[at]?.push((await ask(target, question)).firstMs)
    }
  }
  return { firstTokens }
}

async function openStreams(order: ClientOrder & { do: 'streams' }): Promise<ClientReply> {
  const { target, count, words, pauseMs, isSteady } = order
  const streams: Streams = { whole: 0, broken: 0, unexplained: 0, failed: [], mostAtOnce: 0 }
  let open = 0
  const question = { max_tokens: words, pause: pauseMs / 1000, messages: [{ role: 'user', content: 'Hello' }] }
  const stream = async (): Promise<void> => {
    let isOpen = false
    const onFirst = (): void => {
      isOpen = true
      streams.mostAtOnce = Math.max(streams.mostAtOnce, ++open)
    }
    try {
      const { isWhole, saysWhy } = await ask(target, question, onFirst)
      if (isWhole) streams.whole += 1
      else streams.broken += 1
      if (!isWhole && !saysWhy) streams.unexplained += 1
    } catch (error) {
      streams.failed.push((error as Error).message)
      // A client that was refused does not ask again at once.
      await sleep(pauseMs)
    }
    if (isOpen) open -= 1
  }
  const keepOpen = async (): Promise<void> => {
    do await stream()
    while (isSteady && !isStopped)
  }
  await Promise.all(Array.from({ length: count }, keepOpen))
  return { streams }
}

async function carryOut(order: ClientOrder): Promise<ClientReply | undefined> {
  isStopped = order.do === 'stop'
  if (order.do === 'stop') return undefined
  return order.do === 'alternate' ? await alternate(order) : await openStreams(order)
}

if (import.meta.main) {
  process.on('disconnect', () => process.exit(0))
  process.on('message', (order: ClientOrder) => {
    void carryOut(order)
      .catch((error: Error): ClientReply => ({ error: error.message }))
      .then((reply) => reply !== undefined && process.send?.(reply))
  })
}
