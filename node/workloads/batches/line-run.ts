/** Asks one line until it has a result. A lost replica costs it nothing, and a question that ends replicas is found out. */
import { setTimeout as delay } from 'node:timers/promises'
import { Queue } from '../../core/queues.ts'
import { fieldsIn } from '../../core/text/json.ts'
import { errorBody } from '../base/api-errors.ts'
import { isFull } from '../base/replicas/connections.ts'
import type { Tokens } from '../serving/guest.ts'
import type { Ask } from './input.ts'
import type { Result } from './results.ts'

/** Answers after which the same question can succeed. */
const AGAIN = new Set([408, 409, 425, 429, 500, 502, 503, 504])
/** So often a line is asked that gets such answers. */
const MAX_TRIES = 8
/** The first wait before the next try. Each further one is twice as long. */
const FIRST_WAIT_MS = 500
const MAX_WAIT_MS = 60_000
/** A line that has lost so many replicas may be why they end. From then on only one such line is asked at a time. */
const SUSPICIOUS = 2
const MAX_LOSSES = 5

/** What a replica has answered. */
export interface LineAnswer {
  status: number
  body: Buffer
  tokens: Tokens
  /** The replica asks for so much patience. */
  retryAfterMs?: number
}

/** A place at a replica for one question. */
export interface Admission {
  /** Rejects if there was no whole answer. */
  ask: (body: Buffer) => Promise<LineAnswer>
  /** Whether somebody else needed the place, so that the question was ended. */
  isLost: () => boolean
}

/** How lines get to replicas. */
export interface Way {
  /** Undefined if the batch ends. */
  admit: () => Promise<Admission | undefined>
  /** Aborts when the batch ends. */
  signal: AbortSignal
}

export class LineRun {
  readonly #way: Way
  readonly #suspects: Queue
  #tries = 0
  #losses = 0

  /** @param suspects of the whole batch */
  constructor(way: Way, suspects: Queue) {
    this.#way = way
    this.#suspects = suspects
  }

  /** Resolves with the result, or with undefined if the batch ends before. @param admission the first one */
  async run(ask: Ask, admission: Admission): Promise<Result | undefined> {
    let result = await this.#try(ask, admission)
    while (result === undefined && !this.#way.signal.aborted) {
      const again = async (): Promise<Result | undefined> => {
        const next = await this.#way.admit()
        return next && (await this.#try(ask, next))
      }
      result = await (this.#losses < SUSPICIOUS ? again() : this.#suspects.run(again))
    }
    return result
  }

  /** @returns undefined if the line has to be asked again */
  async #try({ customId, body }: Ask, admission: Admission): Promise<Result | undefined> {
    try {
      const { status, body: bytes, retryAfterMs = 0 } = await admission.ask(body)
      const response = { status, ...jsonIn(bytes, status) }
      this.#tries += 1
      if (!AGAIN.has(status) || this.#tries >= MAX_TRIES) return { customId, response }
      const waitMs = Math.min(MAX_WAIT_MS, Math.max(retryAfterMs, FIRST_WAIT_MS * 2 ** this.#tries))
      await this.#wait(waitMs)
    } catch (error) {
      if (admission.isLost() || this.#way.signal.aborted) return undefined
      if (!isFull(error)) this.#losses += 1
      const message = `${this.#losses} replicas were lost while handling this request; the last one: ${(error as Error).message}`
      if (this.#losses >= MAX_LOSSES) return { customId, error: { code: 'replica_lost', message } }
      await this.#wait(FIRST_WAIT_MS)
    }
    return undefined
  }

  async #wait(ms: number): Promise<void> {
    await delay(ms, undefined, { signal: this.#way.signal }).catch(() => {})
  }
}

/** The body as JSON in one line. An error that is another text becomes one that has it. @throws if an answer is no JSON */
function jsonIn(bytes: Buffer, status: number): { body: string; fields: object } {
  const text = bytes.toString('utf8')
  const fields = fieldsIn(text)
  // The connection of an answer without a length may have ended too early.
  if (fields === undefined && status < 400) throw new Error('the response is not valid JSON')
  // Within JSON, a newline only stands between values.
  if (fields !== undefined) return { body: text.replace(/[\r\n]+/g, ' '), fields }
  const body = errorBody({ status, code: 'no_json', message: text.slice(0, 1000) })
  return { body, fields: {} }
}
