/** Submits small jobs continuously, and records which of them were lost. */
import { globSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { missingOutputs } from '../../node/app/job-text/summary.ts'
import { responseJson, type ApiClient, NodeAnswerError } from '../../node/app/http/client.ts'
import type { JobView } from '../../node/jobs/job.ts'

/** The number of concurrent jobs. */
const WORKERS = 2
const RETRY_MS = 250
const MARKER_FILE = 'done.txt'
/**
 * The program retries its write, which fails on a full disk as it would anywhere. The test is that Swarm loses nothing
 * that was written.
 */
const PROGRAM = `
import os, sys, time
print('begun', flush=True)
time.sleep(float(os.environ['SECONDS']))
for _ in range(240):
    try:
        with open(os.path.join(os.environ['SWARM_OUTPUT'], '${MARKER_FILE}'), 'w') as mark: mark.write('done')
        break
    except OSError: time.sleep(0.5)
else: sys.exit('no room for the result')
`
/** With these requirements, a job restarts on another provider if its provider is lost. */
const NEEDS = {
  nodes: 1,
  minNodes: 1,
  cpus: 1,
  memoryMib: 400,
  region: '',
  maxPriceMicroPerGpuHour: 0,
  acceptClaimed: false,
  durationMs: 0,
  termMs: 600_000,
  ray: 'none',
  python: ''
}
/** Timeouts that are long enough for a busy machine. */
const TIMEOUTS = { bidsMs: 50_000, startMs: 110_000 }
const WAIT_MS = 600_000

/** A job that the requester's node accepted. `failure` is undefined if it succeeded. */
export interface SoakJob {
  job: string
  failure: string | undefined
  /** The providers that reported that they could not keep the job's result. */
  unkeptBy: string[]
  /**
   * The wall-clock time at which the program started. `endedAt` is when the test saw it end, and `regions` are those of
   * its providers.
   */
  startedAt: number
  endedAt: number
  regions: string[]
}

export interface LoadOptions {
  /** The requester's API. Its node may be down for a while. */
  client: ApiClient
  /** A folder for the program and its results. */
  dir: string
}

export class Load {
  readonly ended: SoakJob[] = []
  #options: LoadOptions
  #count = 0

  constructor(options: LoadOptions) {
    this.#options = options
    mkdirSync(this.#programDir, { recursive: true })
    writeFileSync(join(this.#programDir, 'main.py'), PROGRAM)
  }

  get #programDir(): string {
    return join(this.#options.dir, 'program')
  }

  /** Submits jobs until `stopSubmitting` aborts. Resolves when all have ended, or rejects if `signal` aborts. */
  async run(stopSubmitting: AbortSignal, signal: AbortSignal): Promise<void> {
    const work = async (): Promise<void> => {
      while (!stopSubmitting.aborted) await this.#runOneJob(signal)
    }
    await Promise.all(Array.from({ length: WORKERS }, work))
  }

  /** Whether a job has started after `at` in a region and succeeded. */
  hasRun(region: string, at: number): boolean {
    return this.ended.some(
      ({ failure, startedAt, regions }) => failure === undefined && startedAt > at && regions.includes(region)
    )
  }

  async #runOneJob(signal: AbortSignal): Promise<void> {
    const output = join(this.#options.dir, 'results', String(this.#count++))
    const job = await this.#submit(output, signal)
    this.ended.push({ job, ...(await this.#waitForOutcome(job, output, signal)), endedAt: Date.now() })
  }

  async #submit(output: string, signal: AbortSignal): Promise<string> {
    const json = {
      name: 'soak',
      needs: NEEDS,
      command: ['python', 'main.py'],
      source: { dir: this.#programDir },
      env: { SECONDS: String(1 + (this.#count % 4)) },
      output,
      waitMs: WAIT_MS,
      dryRun: false,
      confirm: false,
      times: TIMEOUTS
    }
    const { job } = await retryWhileDown(
      async () => await responseJson(this.#options.client.jobs.$post({ json })),
      signal
    )
    return job
  }

  async #waitForOutcome(job: string, output: string, signal: AbortSignal): Promise<Omit<SoakJob, 'job' | 'endedAt'>> {
    const jobApi = this.#options.client.jobs[':job']
    const param = { job }
    const details = { startedAt: 0, regions: [] as string[], unkeptBy: [] as string[] }
    try {
      const wait = async (): Promise<JobView> =>
        (await responseJson(jobApi.wait.$get({ param, query: { until: 'ended' } }, { init: { signal } }))) as JobView
      const { outcome, startedAt = 0, members } = await retryWhileDown(wait, signal)
      Object.assign(details, { startedAt, regions: members.map(({ region }) => region) })
      if (outcome?.cause !== 'succeeded') return { ...details, failure: `${outcome?.cause}: ${outcome?.detail}` }
      const result = await retryWhileDown(
        async () => await responseJson(jobApi.result.$post({ param, json: {} })),
        signal
      )
      if (globSync(`**/${MARKER_FILE}`, { cwd: output }).length > 0) return { ...details, failure: undefined }
      details.unkeptBy = result.providers
        .filter(({ missing, reason }) => missing || reason !== '')
        .map(({ name }) => name)
      const explanation = missingOutputs(result).join('; ') || 'and nothing says so'
      return { ...details, failure: `it succeeded, but its result is missing: ${explanation}` }
    } catch (error) {
      return { ...details, failure: (error as Error).message }
    }
  }
}

/**
 * Retries a request while the node is down.
 * @throws NodeAnswerError if the node rejects the request
 */
async function retryWhileDown<T>(request: () => Promise<T>, signal: AbortSignal): Promise<T> {
  for (;;) {
    try {
      return await request()
    } catch (error) {
      signal.throwIfAborted()
      if (error instanceof NodeAnswerError && error.code !== 'ERR_NODE_STOPPING') throw error
      await sleep(RETRY_MS, undefined, { signal })
    }
  }
}
