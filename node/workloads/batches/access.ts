/** How the lines of a batch get to replicas: through the service that has their model, and within the limits of their key. */
import { setTimeout as delay } from 'node:timers/promises'
import { Changes } from '../../core/changes.ts'
import { errorBody, type Refusal } from '../base/api-errors.ts'
import { isFull } from '../base/replicas/connections.ts'
import type { ServiceMetrics } from '../serving/metrics.ts'
import type { Guest, Tokens } from '../serving/guest.ts'
import { costOf } from '../serving/gateway/api-paths.ts'
import { eachPart } from '../serving/gateway/each-part.ts'
import { withMember } from '../serving/gateway/json-member.ts'
import { Meter } from '../serving/gateway/meter.ts'
import { MAX_BODY_BYTES } from '../serving/gateway/question.ts'
import type { Place } from '../serving/gateway/spare.ts'
import type { Served } from '../serving/gateway/target.ts'
import type { BatchView } from '../serving/setup.ts'
import type { ShownBatches } from '../serving/shown-batches.ts'
import type { Admission, LineAnswer, Way } from './line-run.ts'

/** A service that was stopped is looked for so often, since its user may start it again. */
const LOOK_MS = 1000
/** A limit of a key is looked at again after this time, because its owner can change it. */
const LIMIT_MS = 60_000

export interface AccessOptions {
  /** Such as `/v1/chat/completions`. */
  path: string
  model: string
  guest: Guest | undefined
  /** The service that has the model. Undefined while there is none. */
  find: () => Served | undefined
  /** Shows the batch while there is no service. */
  orphans: Pick<ShownBatches, 'join'>
  /** Rejects if the batch's file belongs to a dataset that this replica may not get. */
  checkRules: (job: string) => Promise<void>
  metrics: ServiceMetrics
  view: () => BatchView
  /** Aborts when the batch ends. */
  signal: AbortSignal
}

export class Access implements Way {
  readonly signal: AbortSignal
  readonly #options: AccessOptions
  readonly #ended = new Changes()
  /** The answer to all lines for each replica that may not get them. */
  readonly #forbidden = new Map<string, Promise<LineAnswer | undefined>>()
  #shownBy: Pick<ShownBatches, 'join'> | undefined
  #leave = (): void => {}
  #waits: string | undefined

  constructor(options: AccessOptions) {
    this.#options = options
    this.signal = options.signal
  }

  /** Why the batch does nothing at the moment. */
  get waits(): string | undefined {
    return this.#waits
  }

  async admit(): Promise<Admission | undefined> {
    const { find, guest, model, orphans } = this.#options
    while (!this.signal.aborted) {
      const served = find()
      this.#showIn(served?.spare ?? orphans)
      if (served === undefined) {
        this.#waits = `no service serves the model ${model} any more; start it again, or cancel the batch`
        await this.#wait(LOOK_MS)
        continue
      }
      // Before it takes a place: a batch that has to wait needs no replica.
      const refusal = guest?.refusal
      // With a limit of requests at one time, it works all the same.
      this.#waits = refusal?.mostRequests === undefined ? refusal?.message : undefined
      if (refusal !== undefined) {
        await this.#waitForLimit(refusal)
        continue
      }
      const place = await served.spare.place(served.ready, this.signal)
      if (place === undefined) {
        await this.#wait(LOOK_MS)
        continue
      }
      const running = new AbortController()
      // Other requests with this key may have come meanwhile.
      if (guest?.begin(running) === undefined) return this.#admission(served, place, running)
      place.end()
    }
    return undefined
  }

  /** The service no longer counts with this batch. */
  close(): void {
    this.#leave()
    this.#waits = undefined
  }

  async #waitForLimit({ retryAfterMs = LOOK_MS }: Refusal): Promise<void> {
    const over = new AbortController()
    // With a limit of requests at one time, the next one may begin when another is over.
    await Promise.race([this.#ended.next, this.#wait(Math.min(LIMIT_MS, retryAfterMs), over)])
    over.abort()
  }

  #admission(served: Served, place: Place, running: AbortController): Admission {
    const { guest } = this.#options
    const ask: Admission['ask'] = async (body) => {
      let tokens: number | undefined
      try {
        const signal = AbortSignal.any([this.signal, running.signal])
        const answer = (await this.#forbiddenAt(place.backend.id)) ?? (await this.#ask(served, place, body, signal))
        guest?.count(answer.tokens)
        const { prompt, completion } = answer.tokens
        if (answer.status < 400) tokens = completion || prompt
        return answer
      } finally {
        guest?.end(running)
        place.end(tokens)
        this.#ended.tell()
      }
    }
    return { ask, isLost: () => place.lost.aborted }
  }

  async #forbiddenAt(job: string): Promise<LineAnswer | undefined> {
    const refuse = ({ message }: Error): LineAnswer => {
      const body = Buffer.from(errorBody({ status: 403, code: 'dataset_rule', message }))
      return { status: 403, body, tokens: { prompt: 0, completion: 0 } }
    }
    if (!this.#forbidden.has(job))
      this.#forbidden.set(
        job,
        this.#options.checkRules(job).then(() => undefined, refuse)
      )
    return await this.#forbidden.get(job)
  }

  /** Asks a replica a question for which nobody waits, and reads the whole answer. @throws if that did not come, or not whole */
  async #ask(
    { name, models }: Served,
    { backend, lost }: Place,
    body: Buffer,
    signal: AbortSignal
  ): Promise<LineAnswer> {
    const { path, model, guest, metrics } = this.#options
    const shown = models.includes(model) ? model : (models[0] ?? name)
    const followed = metrics.begin(name, shown, guest?.record.name ?? '')
    const [own] = backend.models
    const asked =
      own === undefined || backend.models.includes(model) ? body : withMember(body, 'model', JSON.stringify(own))
    const meter = new Meter(body.length, false, costOf('POST', path) === 'both')
    let tokens: Tokens | undefined
    let reason: 'stop' | 'error' | 'abort' = 'abort'
    try {
      followed.sentTo(backend.id)
      const headers = { host: 'localhost', 'content-type': 'application/json', accept: 'application/json' }
      const ended = AbortSignal.any([signal, lost])
      const answer = await backend
        .ask({ method: 'POST', path, headers, body: asked, signal: ended })
        .catch((error: unknown) => {
          if (!ended.aborted && !isFull(error)) backend.failed(error)
          throw error
        })
      const parts: Buffer[] = []
      let size = 0
      await eachPart(answer, (part) => {
        size += part.length
        // As much as a question may have.
        if (size > MAX_BODY_BYTES) throw new Error('the response is too long')
        meter.read(part, false)
        parts.push(part)
      })
      const status = answer.statusCode ?? 502
      reason = status < 400 ? 'stop' : 'error'
      if (reason === 'stop') tokens = meter.tokens
      const patience = Number(answer.headers['retry-after'])
      return {
        status,
        body: Buffer.concat(parts),
        tokens: tokens ?? { prompt: 0, completion: 0 },
        ...(patience > 0 ? { retryAfterMs: patience * 1000 } : {})
      }
    } catch (error) {
      if (!signal.aborted && !lost.aborted) reason = 'error'
      throw error
    } finally {
      followed.end(reason, tokens ?? { prompt: 0, completion: 0 })
    }
  }

  /** A service that is started anew is another one. */
  #showIn(batches: Pick<ShownBatches, 'join'>): void {
    if (batches === this.#shownBy) return
    this.#leave()
    this.#shownBy = batches
    this.#leave = batches.join(() => ({ ...this.#options.view(), waits: this.#waits }))
  }

  async #wait(ms: number, over = new AbortController()): Promise<void> {
    await delay(ms, undefined, { signal: AbortSignal.any([this.signal, over.signal]) }).catch(() => {})
  }
}
