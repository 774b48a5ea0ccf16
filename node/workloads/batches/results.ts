/** A batch's results so far: one per request, in order of completion. */
import { join } from 'node:path'
import { newId } from '../client-files/client-files.ts'
import { NO_USAGE, type Usage } from './batch.ts'
import { digestOf } from './input.ts'
import { ResultFile } from './result-file.ts'

/** A replica's response. */
export interface Response {
  status: number
  /** The body as single-line JSON. */
  body: string
  /** The parsed body. */
  fields: object
}

/** The result of one request, as it is written to the output or error file. */
export interface Result {
  customId: string
  /** Absent if no replica responded. */
  response?: Response
  error?: { code: string; message: string }
}

/**
 * The error codes of requests that were never sent because the batch ended first. They count as neither completed nor
 * failed.
 */
const NOT_EXECUTED_CODES = ['batch_expired', 'batch_cancelled']

export class Results {
  /** Successful responses go to `output`, and all other results to `errors`. */
  readonly output: ResultFile
  readonly errors: ResultFile
  readonly #done = new Set<string>()
  completed = 0
  failed = 0
  usage: Usage = NO_USAGE

  constructor(dir: string) {
    this.output = new ResultFile(join(dir, 'output.jsonl'))
    this.errors = new ResultFile(join(dir, 'errors.jsonl'))
  }

  /** Loads the results that were saved before a restart. */
  async open(): Promise<void> {
    for (const file of [this.output, this.errors])
      await file.open(({ custom_id: customId, response, error }) => {
        const { body } = (response ?? {}) as { body?: unknown }
        const { code = '' } = (error ?? {}) as { code?: string }
        this.#count(String(customId), file === this.output, code, body)
      })
  }

  has(customId: string): boolean {
    return this.#done.has(digestOf(customId))
  }

  /** Writes a result, and counts it once it is on disk. */
  async add({ customId, response, error }: Result): Promise<void> {
    const isSuccess = response !== undefined && response.status < 400
    const requestId = newId('req_')
    // Embed the body verbatim, because parsing and serializing it could change the precision of numbers.
    const responseJson =
      response === undefined
        ? 'null'
        : `{"status_code":${response.status},"request_id":"${requestId}","body":${response.body}}`
    const line = `{"id":"${newId('batch_req_')}","custom_id":${JSON.stringify(customId)},"response":${responseJson},"error":${JSON.stringify(error ?? null)}}`
    const file = isSuccess ? this.output : this.errors
    if (await file.add(line)) this.#count(customId, isSuccess, error?.code ?? '', response?.fields)
  }

  async close(): Promise<void> {
    await Promise.all([this.output.close(), this.errors.close()])
  }

  #count(customId: string, isSuccess: boolean, code: string, body: unknown): void {
    this.#done.add(digestOf(customId))
    if (isSuccess) {
      this.completed += 1
      this.usage = withUsage(this.usage, body)
    } else if (!NOT_EXECUTED_CODES.includes(code)) this.failed += 1
  }
}

/**
 * Adds one response's token usage to the sum. Accepts the field names of both the Chat Completions and the Responses
 * API.
 */
function withUsage(sum: Usage, body: unknown): Usage {
  const { usage } = (body ?? {}) as { usage?: Record<string, unknown> | null }
  const numberOf = (...values: unknown[]): number => values.find((value) => typeof value === 'number') ?? 0
  const detailOf = (name: string): Record<string, unknown> => (usage?.[name] ?? {}) as Record<string, unknown>
  const input = numberOf(usage?.['prompt_tokens'], usage?.['input_tokens'])
  const output = numberOf(usage?.['completion_tokens'], usage?.['output_tokens'])
  const cached = numberOf(
    detailOf('prompt_tokens_details')['cached_tokens'],
    detailOf('input_tokens_details')['cached_tokens']
  )
  const reasoning = numberOf(
    detailOf('completion_tokens_details')['reasoning_tokens'],
    detailOf('output_tokens_details')['reasoning_tokens']
  )
  return {
    input_tokens: sum.input_tokens + input,
    input_tokens_details: { cached_tokens: sum.input_tokens_details.cached_tokens + cached },
    output_tokens: sum.output_tokens + output,
    output_tokens_details: { reasoning_tokens: sum.output_tokens_details.reasoning_tokens + reasoning },
    total_tokens: sum.total_tokens + input + output
  }
}
