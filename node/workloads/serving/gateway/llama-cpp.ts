/** Covers the requests that llama.cpp answers with status 200 although it has not done what they ask. */
import * as z from 'zod'
import { tryParseJsonObject } from '../../../core/text/json.ts'
import type { Refusal } from '../../base/api-errors.ts'
import type { Backend } from './backend.ts'
import { withMember } from './json-member.ts'
import { MAX_BODY_BYTES } from './question.ts'

const API_PATH = /\/(chat\/completions|responses|messages)\/?(?:\?|$)/
const JsonFormat = z.object({ type: z.enum(['json_schema', 'json_object']) })
const ForcedToolCall = z.union([z.literal('required'), z.object({ type: z.enum(['function', 'any', 'tool']) })])
const USE_CHAT = 'pass it as response_format to Chat Completions'
/** The fields that llama.cpp ignores, with the values that matter. */
const IGNORED = [
  {
    apis: ['chat/completions', 'responses', 'messages'],
    param: 'tool_choice',
    value: ForcedToolCall,
    problem: 'cannot force a tool call: leave out tool_choice'
  },
  {
    apis: ['responses'],
    param: 'text',
    value: z.object({ format: JsonFormat }),
    problem: `ignores the format in text.format: ${USE_CHAT}`
  },
  {
    apis: ['messages'],
    param: 'output_config',
    value: z.object({ format: JsonFormat }),
    problem: `ignores the schema in output_config.format: ${USE_CHAT}`
  },
  {
    apis: ['messages'],
    param: 'output_format',
    value: JsonFormat,
    problem: `ignores the schema in output_format: ${USE_CHAT}`
  }
]
const CompletedResponse = z.object({
  status: z.literal('completed'),
  usage: z.object({ input_tokens: z.number(), output_tokens: z.number() })
})
const COMPLETED_EVENT = /^(?:event: ?response\.completed\r?\n)?data: ?([^\r\n]*)/gm
const INCOMPLETE = { status: 'incomplete', incomplete_details: { reason: 'max_output_tokens' } }

/** The refusal for a request that this replica would answer wrongly. */
export function ignoredFieldError({ llamaCpp }: Backend, path: string, body: Buffer): Refusal | undefined {
  const api = llamaCpp && API_PATH.exec(path)?.[1]
  if (api === undefined) return undefined
  const fields = membersOf(body.toString())
  const ignored = IGNORED.find(({ apis, param, value }) => apis.includes(api) && value.safeParse(fields[param]).success)
  if (ignored === undefined) return undefined
  const message = `this service runs llama.cpp, which ${ignored.problem}, or serve the model with vLLM`
  return { status: 400, code: 'unsupported_parameter', param: ignored.param, message }
}

/** Returns undefined unless this replica would report a truncated response to the request as completed. */
export function truncationMarker({ llamaCpp }: Backend, path: string, body: Buffer): TruncationMarker | undefined {
  if (llamaCpp === undefined || API_PATH.exec(path)?.[1] !== 'responses') return undefined
  const { max_output_tokens: limit } = membersOf(body.toString())
  return new TruncationMarker(typeof limit === 'number' && limit > 0 ? limit : Infinity, llamaCpp.contextLength)
}

/** Marks a response of the Responses API as incomplete if it has reached its token limit or filled the context. */
export class TruncationMarker {
  readonly #maxOutputTokens: number
  readonly #contextLength: number
  /** One character per byte, because a chunk can end inside a multi-byte character. */
  #held = ''

  constructor(maxOutputTokens: number, contextLength: number) {
    this.#maxOutputTokens = maxOutputTokens
    this.#contextLength = contextLength
  }

  /**
   * Returns the bytes to forward. It holds back an unfinished event, or the whole of a response that is no stream.
   * @throws if that gets too long
   */
  read(chunk: Buffer, isStream: boolean): Buffer {
    this.#held += chunk.toString('latin1')
    if (this.#held.length > MAX_BODY_BYTES) throw new Error('the response is too long')
    const lastBreak = isStream ? this.#held.lastIndexOf('\n\n') : -1
    if (lastBreak < 0) return Buffer.alloc(0)
    const events = Buffer.from(this.#held.slice(0, lastBreak + 2), 'latin1')
    this.#held = this.#held.slice(lastBreak + 2)
    return this.#markEvents(events)
  }

  /** Returns what was held back. */
  end(isStream: boolean): Buffer {
    const rest = Buffer.from(this.#held, 'latin1')
    return isStream ? this.#markEvents(rest) : this.mark(rest)
  }

  /** Marks a whole response that is no stream. */
  mark(response: Buffer): Buffer {
    if (!this.#isTruncated(membersOf(response.toString()))) return response
    return Object.entries(INCOMPLETE).reduce(
      (json, [name, value]) => withMember(json, name, JSON.stringify(value)),
      response
    )
  }

  #markEvents(events: Buffer): Buffer {
    if (!events.includes('response.completed')) return events
    const marked = events.toString().replace(COMPLETED_EVENT, (text, data: string) => {
      const event = membersOf(data)
      if (event['type'] !== 'response.completed' || !this.#isTruncated(event['response'])) return text
      const response = { ...(event['response'] as object), ...INCOMPLETE }
      return `event: response.incomplete\ndata: ${JSON.stringify({ ...event, type: 'response.incomplete', response })}`
    })
    return Buffer.from(marked)
  }

  #isTruncated(response: unknown): boolean {
    const usage = CompletedResponse.safeParse(response).data?.usage
    if (usage === undefined) return false
    return usage.output_tokens >= Math.min(this.#maxOutputTokens, this.#contextLength - usage.input_tokens)
  }
}

/** Empty for anything but an object. The engine reports an invalid request, and the client an invalid response. */
function membersOf(json: string): Record<string, unknown> {
  return tryParseJsonObject(json) ?? {}
}
