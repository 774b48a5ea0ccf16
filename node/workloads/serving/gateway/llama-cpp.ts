/** Covers the requests that llama.cpp answers with status 200 although it has not done what they ask. */
import * as z from 'zod'
import { tryParseJsonObject } from '../../../core/text/json.ts'
import type { Refusal } from '../../base/api-errors.ts'
import type { Backend } from './backend.ts'
import { withMember } from './json-member.ts'
import { MAX_BODY_BYTES } from '../../base/body-limits.ts'

const API_PATH = /\/(chat\/completions|responses|messages)\/?(?:\?|$)/
const JsonFormat = z.object({ type: z.enum(['json_schema', 'json_object']) })
const Named = z.object({ name: z.string().optional() })
const ForcedToolCall = z.union([
  z.literal('required').transform(() => undefined),
  Named.extend({ type: z.enum(['function', 'any', 'tool']), function: Named.optional() }).transform(
    (choice) => choice.function?.name ?? choice.name
  )
])
const USE_CHAT = 'pass it as response_format to Chat Completions'
/** The fields that llama.cpp ignores, with the values that matter. */
const IGNORED = [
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
// These match no generated text, whose quotes are escaped.
const TOOL_CALL = /"tool_calls":\s*\[\s*\{|"type":\s*"(?:function_call|tool_use)"/
const TRUNCATED = /"finish_reason":\s*"length"|"stop_reason":\s*"max_tokens"|"status":\s*"incomplete"/
/** Longer than any text that is searched for, which may span chunks. */
const OVERLAP_CHARS = 512

export interface LlamaCppChecks {
  /** Set if this replica would answer the request wrongly. */
  refusal?: Refusal | undefined
  marker?: TruncationMarker | undefined
  toolCall?: ToolCallCheck | undefined
}

/** What must be done about a request to this replica. Nothing, unless it runs llama.cpp. */
export function llamaCppChecks({ llamaCpp }: Backend, path: string, body: Buffer): LlamaCppChecks {
  const api = llamaCpp && API_PATH.exec(path)?.[1]
  if (llamaCpp === undefined || api === undefined) return {}
  const fields = membersOf(body.toString())
  const ignored = IGNORED.find(({ apis, param, value }) => apis.includes(api) && value.safeParse(fields[param]).success)
  if (ignored !== undefined) return { refusal: refusalOf(ignored.param, ignored.problem) }
  const { max_output_tokens: limit, tool_choice: toolChoice } = fields
  const maxOutputTokens = typeof limit === 'number' && limit > 0 ? limit : Infinity
  const forced = ForcedToolCall.safeParse(toolChoice)
  return {
    marker: api === 'responses' ? new TruncationMarker(maxOutputTokens, llamaCpp.contextLength) : undefined,
    toolCall: forced.success ? new ToolCallCheck(forced.data) : undefined
  }
}

function refusalOf(param: string, problem: string): Refusal {
  const message = `this service runs llama.cpp, which ${problem}, or serve the model with vLLM`
  return { status: 400, code: 'unsupported_parameter', param, message }
}

export const NO_TOOL_CALL = refusalOf('tool_choice', 'did not make the forced tool call: leave out tool_choice')

/**
 * Whether llama.cpp obeys `tool_choice` depends on its version and the chat template. So a response is held back until
 * it has the call, or says that it was truncated.
 */
export class ToolCallCheck {
  #awaited: RegExp[]
  #held: Buffer[] = []
  #heldBytes = 0
  #tail = ''

  /** @param name of the tool, if the request demands a certain one */
  constructor(name: string | undefined) {
    const hasName = name !== undefined && /^[\w-]{1,256}$/.test(name)
    this.#awaited = [TOOL_CALL, ...(hasName ? [new RegExp(String.raw`"name":\s*"${name}"`)] : [])]
  }

  get isAwaited(): boolean {
    return this.#awaited.length > 0
  }

  /** Returns the bytes to forward. @throws if too many are held back */
  read(chunk: Buffer): Buffer {
    if (!this.isAwaited) return chunk
    this.#held.push(chunk)
    this.#heldBytes += chunk.length
    if (this.#heldBytes > MAX_BODY_BYTES) throw new Error('the response is too long')
    const text = this.#tail + chunk.toString('latin1')
    this.#tail = text.slice(-OVERLAP_CHARS)
    this.#awaited = TRUNCATED.test(text) ? [] : this.#awaited.filter((pattern) => !pattern.test(text))
    return Buffer.concat(this.isAwaited ? [] : this.#held.splice(0))
  }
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
