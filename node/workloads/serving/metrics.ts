/**
 * Request metrics of services. They have vLLM's names, so that its dashboards show them. vLLM counts for one engine,
 * while here each metric also has labels for the service, replica and key.
 */
import type * as z from 'zod'
import { Counter, Gauge, Histogram, Registry } from 'prom-client'
import type { Tokens } from './guest.ts'
import { omitUndefined } from '../../core/given.ts'
import type { MetricsRowSchema } from './schema.ts'

const LABELS = ['model_name', 'service', 'replica', 'key'] as const
type Label = (typeof LABELS)[number]
type Labels = Record<Label, string>

/** The buckets of vLLM. */
const FIRST_TOKEN_BUCKETS_S = [
  0.001, 0.005, 0.01, 0.02, 0.04, 0.06, 0.08, 0.1, 0.25, 0.5, 0.75, 1, 2.5, 5, 7.5, 10, 20, 40, 80
]
const TOKEN_BUCKETS_S = [0.01, 0.025, 0.05, 0.075, 0.1, 0.15, 0.2, 0.3, 0.4, 0.5, 0.75, 1, 2.5, 5, 7.5, 10, 20, 40, 80]
const REQUEST_BUCKETS_S = [0.3, 0.5, 0.8, 1, 1.5, 2, 2.5, 5, 10, 15, 20, 30, 40, 50, 60, 120, 240, 480, 960, 1920, 7680]
/** The most label sets that have metrics (about 5 kB each). The least recently used are evicted first. */
const MAX_LABEL_SETS = 2000

/** How a request ended, in vLLM's terms: completed, abandoned by the client, or failed. */
export type FinishedReason = 'stop' | 'abort' | 'error'

/** Records the metrics of one request. */
export interface RequestMetrics {
  /** Called when the request is sent to a replica, including on a retry. */
  sentTo: (replica: string) => void
  /** Called for each chunk of a stream. */
  received: () => void
  end: (reason: FinishedReason, tokens: Tokens) => void
}

/** The metrics of one key at one replica. Means cover all requests since the node started. */
export type MetricsRow = z.infer<typeof MetricsRowSchema>

/** The current number of requests per label set. */
type RequestCounts = Map<string, { labels: Labels; count: number }>

export class ServiceMetrics {
  readonly #registry = new Registry()
  /** Label sets are in LRU order, least recently used first. */
  readonly #running: RequestCounts = new Map()
  readonly #waiting: RequestCounts = new Map()
  readonly #gauges = [
    this.#gauge('num_requests_running', 'Requests in progress on a replica', this.#running),
    this.#gauge('num_requests_waiting', 'Requests queued for a replica', this.#waiting)
  ]
  readonly #finished = new Counter({
    name: 'vllm:request_success_total',
    help: 'Finished requests, by outcome',
    labelNames: [...LABELS, 'finished_reason'],
    registers: [this.#registry]
  })
  readonly #prompt = this.#counter('prompt_tokens_total', 'Prompt tokens')
  readonly #generated = this.#counter('generation_tokens_total', 'Completion tokens')
  readonly #firstToken = this.#histogram(
    'time_to_first_token_seconds',
    'Time to first token of a stream',
    FIRST_TOKEN_BUCKETS_S
  )
  readonly #interToken = this.#histogram(
    'inter_token_latency_seconds',
    'Time between two chunks of a stream',
    TOKEN_BUCKETS_S
  )
  readonly #perToken = this.#histogram(
    'request_time_per_output_token_seconds',
    'Average time per output token of a stream, after the first',
    TOKEN_BUCKETS_S
  )
  readonly #endToEnd = this.#histogram(
    'e2e_request_latency_seconds',
    'Time until the response is complete',
    REQUEST_BUCKETS_S
  )
  readonly #queueTime = this.#histogram(
    'request_queue_time_seconds',
    'Time until a replica received the request',
    REQUEST_BUCKETS_S
  )

  /**
   * Starts recording a request.
   * @param key the name of its API key, or '' for local clients
   */
  begin(service: string, model: string, key: string): RequestMetrics {
    const beganAt = performance.now()
    const elapsedS = (at: number): number => (at - beganAt) / 1000
    let labels: Labels = { model_name: model, service, replica: '', key }
    let sentAt: number | undefined
    let firstAt: number | undefined
    let lastAt = 0
    const decrementCount = (): void => this.#count(sentAt === undefined ? this.#waiting : this.#running, labels, -1)
    this.#count(this.#waiting, labels, 1)
    return {
      sentTo: (replica) => {
        decrementCount()
        labels = { ...labels, replica }
        sentAt ??= performance.now()
        this.#count(this.#running, labels, 1)
      },
      received: () => {
        const now = performance.now()
        if (firstAt === undefined) firstAt = now
        else this.#interToken.observe(labels, (now - lastAt) / 1000)
        lastAt = now
      },
      end: (reason, { prompt, completion }) => {
        decrementCount()
        this.#finished.inc({ ...labels, finished_reason: reason })
        this.#prompt.inc(labels, prompt)
        this.#generated.inc(labels, completion)
        if (sentAt !== undefined) this.#queueTime.observe(labels, elapsedS(sentAt))
        if (reason !== 'stop') return
        const endS = elapsedS(performance.now())
        this.#endToEnd.observe(labels, endS)
        // Only streams have token timings: in other responses, all tokens arrive at once.
        if (firstAt === undefined) return
        this.#firstToken.observe(labels, elapsedS(firstAt))
        if (completion > 1) this.#perToken.observe(labels, (endS - elapsedS(firstAt)) / (completion - 1))
      }
    }
  }

  /** The metrics in Prometheus text format, with the content type. */
  async text(): Promise<{ type: string; text: string }> {
    return { type: this.#registry.contentType, text: await this.#registry.metrics() }
  }

  async of(service: string): Promise<MetricsRow[]> {
    const sums = new Map<string, { labels: Labels; values: Record<string, number> }>()
    for (const metric of this.#registry.getMetricsAsArray() as unknown as Array<Gauge<Label>>) {
      const { name, values } = await metric.get()
      for (const { labels, value, metricName = name } of values as Array<{
        labels: Labels
        value: number
        metricName?: string
      }>) {
        if (labels.service !== service || metricName.endsWith('_bucket')) continue
        const id = idOf(labels)
        const row = sums.get(id) ?? { labels, values: {} }
        row.values[metricName] = (row.values[metricName] ?? 0) + value
        sums.set(id, row)
      }
    }
    return [...sums.values()].map(({ labels, values }) => rowOf(labels, values))
  }

  /**
   * Updates a count, and evicts an idle label set when over the limit: a service that runs for a year goes through
   * thousands of replicas.
   */
  #count(counts: RequestCounts, labels: Labels, change: 1 | -1): void {
    const id = idOf(labels)
    const count = (counts.get(id)?.count ?? 0) + change
    counts.delete(id)
    counts.set(id, { labels, count })
    if (counts.size <= MAX_LABEL_SETS) return
    for (const [oldest, { labels: oldLabels, count: activeCount }] of counts) {
      if (activeCount > 0) continue
      counts.delete(oldest)
      return this.#forget(oldLabels)
    }
  }

  #forget(labels: Labels): void {
    for (const reason of ['stop', 'abort', 'error']) this.#finished.remove({ ...labels, finished_reason: reason })
    for (const metric of [...this.#gauges, this.#prompt, this.#generated]) metric.remove(labels)
    for (const metric of [this.#firstToken, this.#interToken, this.#perToken, this.#endToEnd, this.#queueTime])
      metric.remove(labels)
  }

  /** Creates a gauge that is filled at scrape time, because updating it on every request adds latency. */
  #gauge(name: string, help: string, counts: RequestCounts): Gauge<Label> {
    const collect = function (this: Gauge<Label>): void {
      for (const { labels, count } of counts.values()) this.set(labels, count)
    }
    return new Gauge({ name: `vllm:${name}`, help, labelNames: LABELS, registers: [this.#registry], collect })
  }

  #counter(name: string, help: string): Counter<Label> {
    return new Counter({ name: `vllm:${name}`, help, labelNames: LABELS, registers: [this.#registry] })
  }

  #histogram(name: string, help: string, buckets: number[]): Histogram<Label> {
    return new Histogram({ name: `vllm:${name}`, help, buckets, labelNames: LABELS, registers: [this.#registry] })
  }
}

function idOf(labels: Labels): string {
  return LABELS.map((label) => labels[label]).join('\n')
}

function rowOf({ model_name: model, key, replica }: Labels, values: Record<string, number>): MetricsRow {
  const valueOf = (name: string): number => values[`vllm:${name}`] ?? 0
  const meanOf = (name: string): number | undefined => {
    const count = valueOf(`${name}_count`)
    return count === 0 ? undefined : valueOf(`${name}_sum`) / count
  }
  const firstS = meanOf('time_to_first_token_seconds')
  const tokenS = meanOf('request_time_per_output_token_seconds')
  const endS = meanOf('e2e_request_latency_seconds')
  return {
    model,
    ...(key === '' ? {} : { key }),
    ...(replica === '' ? {} : { replica }),
    requests: valueOf('request_success_total'),
    running: valueOf('num_requests_running'),
    waiting: valueOf('num_requests_waiting'),
    promptTokens: valueOf('prompt_tokens_total'),
    completionTokens: valueOf('generation_tokens_total'),
    ...omitUndefined({
      firstTokenMs: firstS && Math.round(firstS * 1000),
      // A duration of zero gives no meaningful rate.
      tokensPerSecond: tokenS ? Math.round(10 / tokenS) / 10 : undefined,
      durationMs: endS && Math.round(endS * 1000)
    })
  }
}
