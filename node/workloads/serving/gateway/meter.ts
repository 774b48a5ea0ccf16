/**
 * Meters token usage from a response. Engines report it in `usage`, but in streams only on request. The extra usage
 * event is removed from the stream unless the client requested it too.
 */
import type { Tokens } from '../guest.ts'
import { memberOf, withMember } from './json-member.ts'

/** The longest `usage` that is read. */
const MAX_USAGE_CHARS = 4096
const USAGE = /"usage"\s*:\s*\{/
/** Matches the last event of a stream with `include_usage`, which has no generated content. */
const NO_CHOICES = /"choices"\s*:\s*\[\s*\]/
const END_OF_EVENT = /\r?\n\r?\n/g
/** A longer event is forwarded in parts. */
const MAX_EVENT_CHARS = 1024 * 1024
/** An average, used to estimate tokens for responses without `usage`. */
const CHARS_PER_TOKEN = 4

/** The fields of a request body that the gateway reads. */
export interface InferenceBody {
  model?: string
  messages?: unknown
  prompt?: unknown
  stream?: unknown
  stream_options?: unknown
}

/** Whether this is a streaming completion for which the engine would not report usage. */
export function lacksUsage(path: string, body: InferenceBody | undefined): boolean {
  if (body?.stream !== true || !/\/completions\/?$/.test(path)) return false
  const options = body.stream_options as { include_usage?: unknown } | null | undefined
  return options?.include_usage !== true
}

/** Returns the request body with `stream_options.include_usage` set. */
export function withUsage(body: Buffer): Buffer {
  const options = memberOf(body, 'stream_options')
  const isObject = options?.toString('utf8', 0, 1) === '{'
  return withMember(body, 'stream_options', withMember(isObject ? options : Buffer.from('{}'), 'include_usage', 'true'))
}

export class Meter {
  readonly #promptBytes: number
  readonly #isUsageInjected: boolean
  readonly #hasText: boolean
  /**
   * For a stream, the start of the next event. Otherwise the last characters read, which may contain the start of
   * `usage`.
   */
  #buffer = ''
  #bytes = 0
  #events = 0
  #reported: Partial<Tokens> = {}

  /**
   * @param isUsageInjected whether the gateway, not the client, requested the usage
   * @param hasText whether the response is generated text, as opposed to embeddings, images or audio
   */
  constructor(promptBytes: number, isUsageInjected: boolean, hasText = true) {
    this.#promptBytes = promptBytes
    this.#isUsageInjected = isUsageInjected
    this.#hasText = hasText
  }

  /** Reads a chunk of the response, and returns the bytes to forward to the client. */
  read(chunk: Buffer, isStream: boolean): Buffer {
    this.#bytes += chunk.length
    // Decode as latin1 (one character per byte), because a chunk can end inside a multi-byte character.
    this.#buffer += chunk.toString('latin1')
    if (isStream) {
      const events = this.#takeEvents()
      return this.#isUsageInjected ? Buffer.from(events, 'latin1') : chunk
    }
    this.#readUsage(this.#buffer)
    this.#buffer = this.#buffer.slice(-MAX_USAGE_CHARS)
    return chunk
  }

  /** Returns the bytes that are still buffered when a stream ends. */
  end(isStream: boolean): Buffer {
    return Buffer.from(isStream && this.#isUsageInjected ? this.#buffer : '', 'latin1')
  }

  /**
   * The usage that the engine reported, or else an estimate from the data seen: most engines send one event per token.
   */
  get tokens(): Tokens {
    const { prompt, completion } = this.#reported
    if (prompt !== undefined || completion !== undefined) return { prompt: prompt ?? 0, completion: completion ?? 0 }
    if (this.#bytes === 0) return { prompt: 0, completion: 0 }
    const generatedTokens = this.#events > 0 ? this.#events : Math.ceil(this.#bytes / CHARS_PER_TOKEN)
    return { prompt: Math.ceil(this.#promptBytes / CHARS_PER_TOKEN), completion: this.#hasText ? generatedTokens : 0 }
  }

  /** Removes and returns all complete events, except the usage event that the gateway requested. */
  #takeEvents(): string {
    let output = ''
    let from = 0
    for (const { index, 0: end } of this.#buffer.matchAll(END_OF_EVENT)) {
      const event = this.#buffer.slice(from, index + end.length)
      from = index + end.length
      const isUsage = this.#readUsage(event)
      if (isUsage && this.#isUsageInjected && NO_CHOICES.test(event)) continue
      this.#events += 1
      output += event
    }
    this.#buffer = this.#buffer.slice(from)
    if (this.#buffer.length < MAX_EVENT_CHARS) return output
    output += this.#buffer
    this.#buffer = ''
    return output
  }

  #readUsage(text: string): boolean {
    const at = text.search(USAGE)
    if (at < 0) return false
    // The field names of the Chat Completions, Responses and Messages APIs.
    const usage = text.slice(at, at + MAX_USAGE_CHARS)
    const prompt = countOf(usage, 'prompt') ?? inputTokens(usage)
    const completion = countOf(usage, 'completion') ?? countOf(usage, 'output')
    // A stream's later events may repeat the input tokens without the cached ones.
    if (prompt !== undefined) this.#reported.prompt = Math.max(prompt, this.#reported.prompt ?? 0)
    if (completion !== undefined) this.#reported.completion = completion
    return prompt !== undefined || completion !== undefined
  }
}

function countOf(usage: string, kind: string): number | undefined {
  const digits = new RegExp(String.raw`"${kind}_tokens"\s*:\s*(\d+)\s*[,}]`).exec(usage)?.[1]
  return digits === undefined ? undefined : Number(digits)
}

/** The Messages API leaves cached tokens out of `input_tokens`, unlike OpenAI's APIs. */
function inputTokens(usage: string): number | undefined {
  const input = countOf(usage, 'input')
  if (input === undefined) return undefined
  return input + (countOf(usage, 'cache_read_input') ?? 0) + (countOf(usage, 'cache_creation_input') ?? 0)
}
