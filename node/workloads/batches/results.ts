/** The results of a batch so far: one for each line, in the order in which they came. */
import { join } from 'node:path'
import { newId } from '../client-files/client-files.ts'
import { NO_USAGE, type Usage } from './batch.ts'
import { digestOf } from './input.ts'
import { ResultFile } from './result-file.ts'

/** An answer of a replica. */
export interface Response {
  status: number
  /** JSON in one line. */
  body: string
  /** What the body has. */
  fields: object
}

/** What a line has led to, as it stands in the file. */
export interface Result {
  customId: string
  /** Absent if no replica has answered. */
  response?: Response
  error?: { code: string; message: string }
}

/** Errors of lines that were not asked, because the batch ended before. They count neither as completed nor as failed. */
const NOT_ASKED = ['batch_expired', 'batch_cancelled']

export class Results {
  /** Of answers, and of all others. */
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

  /** Reads those of earlier. */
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

  /** Resolves when the result is on the disk. Before that it does not count. */
  async add({ customId, response, error }: Result): Promise<void> {
    const isAnswer = response !== undefined && response.status < 400
    const request = newId('req_')
    // The body stays as the engine wrote it: numbers would lose digits otherwise.
    const answer =
      response === undefined
        ? 'null'
        : `{"status_code":${response.status},"request_id":"${request}","body":${response.body}}`
    const line = `{"id":"${newId('batch_req_')}","custom_id":${JSON.stringify(customId)},"response":${answer},"error":${JSON.stringify(error ?? null)}}`
    const file = isAnswer ? this.output : this.errors
    if (await file.add(line)) this.#count(customId, isAnswer, error?.code ?? '', response?.fields)
  }

  async close(): Promise<void> {
    await Promise.all([this.output.close(), this.errors.close()])
  }

  #count(customId: string, isAnswer: boolean, code: string, body: unknown): void {
    this.#done.add(digestOf(customId))
    if (isAnswer) {
      this.completed += 1
      this.usage = withUsage(this.usage, body)
    } else if (!NOT_ASKED.includes(code)) this.failed += 1
  }
}

/** Adds what an engine says of one answer, under the names of chats or those of responses. */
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
