/**
 * A load generator for inference engines, run as a process in the requester's network namespace. It receives one
 * `ClientCommand` at a time over IPC, and responds with a `ClientReply`. `stop` may arrive while a command is running.
 */
import { once } from 'node:events'
import { Agent, request } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'

/** An OpenAI-compatible endpoint. */
export interface Target {
  /** The base URL, ending in `/v1`. */
  url: string
  key: string
  model: string
}

export type ClientCommand =
  /** Sends a request to each target in rotation, pausing before each, and replies with the times to first token. */
  | { do: 'alternate'; targets: Target[]; rounds: number; chars: number; pauseMs: number }
  /**
   * Opens `count` concurrent streams of `words` tokens each. If `isSteady`, it replaces finished streams until `stop`.
   */
  | { do: 'streams'; target: Target; count: number; words: number; pauseMs: number; isSteady: boolean }
  | { do: 'stop' }

export interface Streams {
  /** The number of streams that completed. */
  whole: number
  /** The number of streams that ended mid-response. */
  broken: number
  /** The number of broken streams that had no error event. */
  unexplained: number
  /** The error messages of requests that got no response data. */
  failed: string[]
  /** The peak number of concurrently open streams. */
  mostAtOnce: number
}

export interface ClientReply {
  /** The times to first token for each target, in ms. */
  firstTokens?: number[][]
  streams?: Streams
  error?: string
}

const agent = new Agent({ keepAlive: true })
const DONE_EVENT = 'data: [DONE]'
/** The prefix of a broken stream's last event. */
const ERROR_EVENT_PREFIX = 'data: {"error"'
let isStopped = false

interface StreamResult {
  /** The time to first token. */
  firstMs: number
  /** Whether the stream completed. */
  isWhole: boolean
  /** Whether the stream ended with an error event. */
  saysWhy: boolean
}

/**
 * Sends a streaming chat request.
 * @throws Error if no response data arrived
 */
async function sendChatRequest(
  { url, key, model }: Target,
  params: object,
  onFirstToken = (): void => {}
): Promise<StreamResult> {
  const body = JSON.stringify({ model, stream: true, ...params })
  const headers = { 'content-type': 'application/json', authorization: `Bearer ${key}` }
  const startMs = performance.now()
  const httpRequest = request(`${url}/chat/completions`, { agent, method: 'POST', headers })
  httpRequest.end(body)
  const [response] = (await once(httpRequest, 'response')) as [AsyncIterable<Buffer> & { statusCode: number }]
  let firstMs: number | undefined
  let text = ''
  try {
    for await (const chunk of response) {
      text = (text + chunk.toString()).slice(-1000)
      if (firstMs !== undefined || response.statusCode !== 200) continue
      firstMs = performance.now() - startMs
      onFirstToken()
    }
  } catch (error) {
    if (firstMs === undefined) throw error
  }
  if (firstMs === undefined) throw new Error(`${response.statusCode} ${text}`)
  return { firstMs, isWhole: text.includes(DONE_EVENT), saysWhy: text.includes(ERROR_EVENT_PREFIX) }
}

export async function alternate({
  targets,
  rounds,
  chars,
  pauseMs
}: ClientCommand & { do: 'alternate' }): Promise<ClientReply> {
  const firstTokens = targets.map((): number[] => [])
  for (let round = 0; round < rounds; round++) {
    // Use a unique prompt, so that no load balancer has seen its prefix.
    const content = `${round} ${performance.now()} `.repeat(chars).slice(0, chars)
    const params = { max_tokens: 1, messages: [{ role: 'user', content }] }
    for (const [at, target] of targets.entries()) {
      if (pauseMs > 0) await sleep(pauseMs)
      firstTokens[at]?.push((await sendChatRequest(target, params)).firstMs)
    }
  }
  return { firstTokens }
}

async function openStreams(command: ClientCommand & { do: 'streams' }): Promise<ClientReply> {
  const { target, count, words, pauseMs, isSteady } = command
  const streams: Streams = { whole: 0, broken: 0, unexplained: 0, failed: [], mostAtOnce: 0 }
  let openCount = 0
  const params = { max_tokens: words, pause: pauseMs / 1000, messages: [{ role: 'user', content: 'Hello' }] }
  const stream = async (): Promise<void> => {
    let isOpen = false
    const onFirstToken = (): void => {
      isOpen = true
      streams.mostAtOnce = Math.max(streams.mostAtOnce, ++openCount)
    }
    try {
      const { isWhole: isComplete, saysWhy: hasErrorEvent } = await sendChatRequest(target, params, onFirstToken)
      if (isComplete) streams.whole += 1
      else streams.broken += 1
      if (!isComplete && !hasErrorEvent) streams.unexplained += 1
    } catch (error) {
      streams.failed.push((error as Error).message)
      // Back off before retrying a rejected request.
      await sleep(pauseMs)
    }
    if (isOpen) openCount -= 1
  }
  const keepOpen = async (): Promise<void> => {
    do await stream()
    while (isSteady && !isStopped)
  }
  await Promise.all(Array.from({ length: count }, keepOpen))
  return { streams }
}

async function execute(command: ClientCommand): Promise<ClientReply | undefined> {
  isStopped = command.do === 'stop'
  if (command.do === 'stop') return undefined
  return command.do === 'alternate' ? await alternate(command) : await openStreams(command)
}

if (import.meta.main) {
  process.on('disconnect', () => process.exit(0))
  process.on('message', (command: ClientCommand) => {
    void execute(command)
      .catch((error: Error): ClientReply => ({ error: error.message }))
      .then((reply) => reply !== undefined && process.send?.(reply))
  })
}
