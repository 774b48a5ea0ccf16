/**
 * Reads from an answer how many tokens it took. Engines say so in `usage`, in streams only if they are asked for it. What they
 * add for that is taken out again, unless the client has asked for it too.
 */
import type { Tokens } from '../guest.ts'
import { memberOf, withMember } from './json-member.ts'

/** The longest `usage` that is read. */
const MAX_USAGE_CHARS = 4096
const USAGE = /"usage"\s*:\s*\{/
/** The last event of a stream with `include_usage`, which has no part of the answer. */
const NO_CHOICES = /"choices"\s*:\s*\[\s*\]/
const END_OF_EVENT = /\r?\n\r?\n/g
/** An event of a stream that is longer is passed on in parts. */
const MAX_EVENT_CHARS = 1024 * 1024
/** What engines need on average, for answers without a `usage`. */
const CHARS_PER_TOKEN = 4

/** The fields of a question that matter here. */
export interface Question {
  model?: string
  messages?: unknown
  prompt?: unknown
  stream?: unknown
  stream_options?: unknown
}

/** Whether the engine would not count the tokens of this stream. */
export function lacksUsage(path: string, question: Question | undefined): boolean {
  if (question?.stream !== true || !/\/completions\/?$/.test(path)) return false
  const options = question.stream_options as { include_usage?: unknown } | null | undefined
  return options?.include_usage !== true
}

/** The same question, so that the engine counts the tokens of its stream. */
export function withUsage(body: Buffer): Buffer {
  const options = memberOf(body, 'stream_options')
  const isObject = options?.toString('utf8', 0, 1) === '{'
  return withMember(body, 'stream_options', withMember(isObject ? options : Buffer.from('{}'), 'include_usage', 'true'))
}

export class Meter {
  readonly #promptBytes: number
  readonly #isAdded: boolean
  readonly #hasText: boolean
  /** Of a stream: the beginning of the next event. Else the last characters, in which `usage` may have begun. */
  #rest = ''
  #bytes = 0
  #events = 0
  #found: Partial<Tokens> = {}

  /**
   * @param isAdded whether the client itself has not asked for the usage
   * @param hasText whether answers are text that a model writes, and no vectors, pictures or sounds
   */
  constructor(promptBytes: number, isAdded: boolean, hasText = true) {
    this.#promptBytes = promptBytes
    this.#isAdded = isAdded
    this.#hasText = hasText
  }

  /** Takes a piece of an answer, and returns what the client gets of it. */
  read(piece: Buffer, isStream: boolean): Buffer {
    this.#bytes += piece.length
    // One character for each byte, because a piece can end in the middle of a letter.
    this.#rest += piece.toString('latin1')
    if (isStream) {
      const events = this.#takeEvents()
      return this.#isAdded ? Buffer.from(events, 'latin1') : piece
    }
    this.#readUsage(this.#rest)
    this.#rest = this.#rest.slice(-MAX_USAGE_CHARS)
    return piece
  }

  /** What is left of a stream at its end. */
  end(isStream: boolean): Buffer {
    return Buffer.from(isStream && this.#isAdded ? this.#rest : '', 'latin1')
  }

  /** What the engine said, or else an estimate by what has passed: most engines send one event for each token. */
  get tokens(): Tokens {
    const { prompt, completion } = this.#found
    if (prompt !== undefined || completion !== undefined) return { prompt: prompt ?? 0, completion: completion ?? 0 }
    if (this.#bytes === 0) return { prompt: 0, completion: 0 }
    const written = this.#events > 0 ? this.#events : Math.ceil(this.#bytes / CHARS_PER_TOKEN)
    return { prompt: Math.ceil(this.#promptBytes / CHARS_PER_TOKEN), completion: this.#hasText ? written : 0 }
  }

  /** Takes all whole events, without the one that only the meter needs. */
  #takeEvents(): string {
    let passed = ''
    let from = 0
    for (const { index, 0: end } of this.#rest.matchAll(END_OF_EVENT)) {
      const event = this.#rest.slice(from, index + end.length)
      from = index + end.length
      const isUsage = this.#readUsage(event)
      if (isUsage && this.#isAdded && NO_CHOICES.test(event)) continue
      this.#events += 1
      passed += event
    }
    this.#rest = this.#rest.slice(from)
    if (this.#rest.length < MAX_EVENT_CHARS) return passed
    passed += this.#rest
    this.#rest = ''
    return passed
  }

  #readUsage(text: string): boolean {
    const at = text.search(USAGE)
    if (at < 0) return false
    // The names are those of chat completions, and of the APIs for responses and messages.
    const usage = text.slice(at, at + MAX_USAGE_CHARS)
    const prompt = /"(?:prompt|input)_tokens"\s*:\s*(\d+)\s*[,}]/.exec(usage)?.[1]
    const completion = /"(?:completion|output)_tokens"\s*:\s*(\d+)\s*[,}]/.exec(usage)?.[1]
    if (prompt !== undefined) this.#found.prompt = Number(prompt)
    if (completion !== undefined) this.#found.completion = Number(completion)
    return prompt !== undefined || completion !== undefined
  }
}
