/**
 * Routes the requests of a batch (OpenAI's Batch API) to replicas of the service that serves its model, within the
 * limits of its API key. Batches use only spare capacity: the service's `spare` scheduler lists them, and its `place`
 * method waits for a free slot at a replica.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { Changes } from '../../core/changes.ts'
import { SecretError } from '../../files/secrets/judge.ts'
import { errorBody, type Refusal } from '../base/api-errors.ts'
import { isConnectionLimitError } from '../base/replicas/connections.ts'
import type { ServiceMetrics } from '../serving/metrics.ts'
import type { Guest, Tokens } from '../serving/guest.ts'
import { costOf } from '../serving/gateway/api-paths.ts'
import { eachPart } from '../serving/gateway/each-part.ts'
import { withMember } from '../serving/gateway/json-member.ts'
import { llamaCppChecks, NO_TOOL_CALL } from '../serving/gateway/llama-cpp.ts'
import { Meter } from '../serving/gateway/meter.ts'
import { MAX_BODY_BYTES } from '../base/body-limits.ts'
import type { BatchSlot } from '../serving/gateway/spare.ts'
import type { Served } from '../serving/gateway/target.ts'
import type { BatchView } from '../serving/setup.ts'
import type { BatchRegistry } from '../serving/shown-batches.ts'
import type { Admission, LineResponse, RequestRouter } from './line-run.ts'

/** The polling interval for a stopped service, which its user may start again. */
const POLL_MS = 1000
/** The maximum wait before an API key's limit is checked again, because the limit can be changed. */
const LIMIT_RECHECK_MS = 60_000

export interface AccessOptions {
  /** The endpoint, such as `/v1/chat/completions`. */
  path: string
  model: string
  /** The API key that created the batch. Undefined for local clients. */
  guest: Guest | undefined
  /** Finds the service that serves the model. Returns undefined while there is none. */
  find: () => Served | undefined
  /** The registry in which the batch is listed while it has no service. */
  orphans: Pick<BatchRegistry, 'join'>
  /**
   * Checks the dataset rules, which restrict the providers that may receive a dataset. Rejects if the batch's input
   * file belongs to a dataset that this replica may not receive.
   */
  checkRules: (job: string) => Promise<void>
  metrics: ServiceMetrics
  view: () => BatchView
  /** Aborts when the batch ends. */
  signal: AbortSignal
}

export class BatchDispatcher implements RequestRouter {
  readonly signal: AbortSignal
  readonly #options: AccessOptions
  readonly #requestEnded = new Changes()
  /** For each replica's job, the error response to every request if dataset rules forbid that replica. */
  readonly #forbidden = new Map<string, Promise<LineResponse | undefined>>()
  #listedIn: Pick<BatchRegistry, 'join'> | undefined
  #unlist = (): void => {}
  #waitReason: string | undefined

  constructor(options: AccessOptions) {
    this.#options = options
    this.signal = options.signal
  }

  /** Why the batch is currently waiting. */
  get waits(): string | undefined {
    const served = this.#listedIn && this.#options.find()
    return this.#waitReason ?? (served?.ready().length === 0 ? `no replica of ${served.name} is ready yet` : undefined)
  }

  /** Waits for a slot at a replica for one request. Resolves with undefined if the batch ends first. */
  async admit(): Promise<Admission | undefined> {
    const { find, guest, model, orphans } = this.#options
    while (!this.signal.aborted) {
      const served = find()
      this.#listIn(served?.spare ?? orphans)
      if (served === undefined) {
        this.#waitReason = `no service serves the model ${model} any more; start it again, or cancel the batch`
        await this.#wait(POLL_MS)
        continue
      }
      // Check the key's limits before taking a slot: a batch that must wait needs no replica.
      const refusal = guest?.refusal
      // A concurrency limit (`mostRequests`) is not shown as a wait, because the batch still makes progress.
      this.#waitReason = refusal?.mostRequests === undefined ? refusal?.message : undefined
      if (refusal !== undefined) {
        await this.#waitForLimit(refusal)
        continue
      }
      const slot = await served.spare.place(served.ready, this.signal)
      if (slot === undefined) {
        await this.#wait(POLL_MS)
        continue
      }
      const requestAbort = new AbortController()
      // Check the limits again, because other requests with this key may have arrived meanwhile.
      if (guest?.begin(requestAbort) === undefined) return this.#admission(served, slot, requestAbort)
      slot.end()
    }
    return undefined
  }

  /** Removes this batch from its service's list of batches. */
  close(): void {
    this.#unlist()
    this.#listedIn = undefined
    this.#waitReason = undefined
  }

  async #waitForLimit({ retryAfterMs = POLL_MS }: Refusal): Promise<void> {
    const cancelWait = new AbortController()
    // Under a concurrency limit, the next request may start as soon as another one ends.
    await Promise.race([this.#requestEnded.next, this.#wait(Math.min(LIMIT_RECHECK_MS, retryAfterMs), cancelWait)])
    cancelWait.abort()
  }

  #admission(served: Served, slot: BatchSlot, requestAbort: AbortController): Admission {
    const { guest } = this.#options
    const ask: Admission['ask'] = async (body) => {
      let tokens: number | undefined
      try {
        const signal = AbortSignal.any([this.signal, requestAbort.signal])
        const response =
          (await this.#forbiddenResponse(slot.backend.id)) ?? (await this.#sendRequest(served, slot, body, signal))
        guest?.count(response.tokens)
        const { prompt, completion } = response.tokens
        if (response.status < 400) tokens = completion || prompt
        return response
      } finally {
        guest?.end(requestAbort)
        slot.end(tokens)
        this.#requestEnded.tell()
      }
    }
    return { ask, isLost: () => slot.lost.aborted }
  }

  async #forbiddenResponse(job: string): Promise<LineResponse | undefined> {
    const refuse = (error: Error): LineResponse => {
      const message = error instanceof SecretError ? `${error.message}; ${error.hint}` : error.message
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

  /**
   * Sends one request to a replica, and buffers the complete response. @throws if the response is missing or incomplete
   */
  async #sendRequest(
    { name, models }: Served,
    { backend, lost }: BatchSlot,
    body: Buffer,
    signal: AbortSignal
  ): Promise<LineResponse> {
    const { path, model, guest, metrics } = this.#options
    const modelLabel = models.includes(model) ? model : (models[0] ?? name)
    const requestMetrics = metrics.begin(name, modelLabel, guest?.record.name ?? '')
    const [replicaModel] = backend.models
    const requestBody =
      replicaModel === undefined || backend.models.includes(model)
        ? body
        : withMember(body, 'model', JSON.stringify(replicaModel))
    const meter = new Meter(body.length, false, costOf('POST', path) === 'both')
    let tokens: Tokens | undefined
    let reason: 'stop' | 'error' | 'abort' = 'abort'
    try {
      const { refusal: fieldError, marker, toolCall } = llamaCppChecks(backend, path, body)
      if (fieldError !== undefined) {
        reason = 'error'
        const noTokens = { prompt: 0, completion: 0 }
        return { status: fieldError.status, body: Buffer.from(errorBody(fieldError)), tokens: noTokens }
      }
      requestMetrics.sentTo(backend.id)
      const headers = { host: 'localhost', 'content-type': 'application/json', accept: 'application/json' }
      const ended = AbortSignal.any([signal, lost])
      const response = await backend
        .ask({ method: 'POST', path, headers, body: requestBody, signal: ended })
        .catch((error: unknown) => {
          if (!ended.aborted && !isConnectionLimitError(error)) backend.onRequestFailed(error)
          throw error
        })
      const parts: Buffer[] = []
      let size = 0
      await eachPart(response, (part) => {
        size += part.length
        // Responses have the same size limit as requests.
        if (size > MAX_BODY_BYTES) throw new Error('the response is too long')
        meter.read(part, false)
        parts.push(part)
      })
      const status = response.statusCode ?? 502
      reason = status < 400 ? 'stop' : 'error'
      if (reason === 'stop') tokens = meter.tokens
      const retryAfterS = Number(response.headers['retry-after'])
      const received = Buffer.concat(parts)
      const responseBody = marker?.mark(received) ?? received
      toolCall?.read(responseBody)
      const lacksCall = status === 200 && toolCall?.isAwaited === true
      if (lacksCall) reason = 'error'
      return {
        status: lacksCall ? NO_TOOL_CALL.status : status,
        body: lacksCall ? Buffer.from(errorBody(NO_TOOL_CALL)) : responseBody,
        tokens: tokens ?? { prompt: 0, completion: 0 },
        ...(retryAfterS > 0 ? { retryAfterMs: retryAfterS * 1000 } : {})
      }
    } catch (error) {
      if (!signal.aborted && !lost.aborted) reason = 'error'
      throw error
    } finally {
      requestMetrics.end(reason, tokens ?? { prompt: 0, completion: 0 })
    }
  }

  /** Moves the batch to another list if needed. A restarted service has a new list. */
  #listIn(batches: Pick<BatchRegistry, 'join'>): void {
    if (batches === this.#listedIn) return
    this.#unlist()
    this.#listedIn = batches
    this.#unlist = batches.join(() => ({ ...this.#options.view(), waits: this.waits }))
  }

  async #wait(ms: number, cancelWait = new AbortController()): Promise<void> {
    await delay(ms, undefined, { signal: AbortSignal.any([this.signal, cancelWait.signal]) }).catch(() => {})
  }
}
