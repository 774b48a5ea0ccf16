/** Submits small jobs all the time, and finds out which of them were lost. */
import { globSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { missingOutputs } from '../../node/app/job-text/summary.ts'
import { answer, type ApiClient, NodeAnswerError } from '../../node/app/http/client.ts'
import type { JobView } from '../../node/jobs/job.ts'

/** Jobs at the same time. */
const WORKERS = 2
const RETRY_MS = 250
const MARK = 'done.txt'
/** On a full disk its own writes fail, as on any machine. What is tested here is that Swarm loses nothing of what was written. */
const PROGRAM = `
import os, sys, time
print('begun', flush=True)
time.sleep(float(os.environ['SECONDS']))
for _ in range(240):
    try:
        with open(os.path.join(os.environ['SWARM_OUTPUT'], '${MARK}'), 'w') as mark: mark.write('done')
        break
    except OSError: time.sleep(0.5)
else: sys.exit('no room for the result')
`
/** If its provider is lost, a job of this kind begins again on another one. */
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
/** Long enough for a busy machine. */
const TIMES = { bidsMs: 50_000, startMs: 110_000 }
const WAIT_MS = 600_000

/** A job that was taken by the requester's node. `failure` is undefined if it ended well. */
export interface SoakJob {
  job: string
  failure: string | undefined
  /** The providers that say that they could not keep its result. */
  unkeptBy: string[]
  /** When its program started and when its end was known here, by the wall clock, and the regions of its providers. */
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
    mkdirSync(this.#program, { recursive: true })
    writeFileSync(join(this.#program, 'main.py'), PROGRAM)
  }

  get #program(): string {
    return join(this.#options.dir, 'program')
  }

  /** Submits one job after the other until `ending` aborts. Resolves when all have ended, or rejects with `signal`. */
  async run(ending: AbortSignal, signal: AbortSignal): Promise<void> {
    const work = async (): Promise<void> => {
      while (!ending.aborted) await this.#one(signal)
    }
    await Promise.all(Array.from({ length: WORKERS }, work))
  }

  /** Whether a job has begun after `at` in a region, and has ended well. */
  hasRun(region: string, at: number): boolean {
    return this.ended.some(
      ({ failure, startedAt, regions }) => failure === undefined && startedAt > at && regions.includes(region)
    )
  }

  async #one(signal: AbortSignal): Promise<void> {
    const output = join(this.#options.dir, 'results', String(this.#count++))
    const job = await this.#submit(output, signal)
    this.ended.push({ job, ...(await this.#endOf(job, output, signal)), endedAt: Date.now() })
  }

  async #submit(output: string, signal: AbortSignal): Promise<string> {
    const json = {
      name: 'soak',
      needs: NEEDS,
      command: ['python', 'main.py'],
      source: { dir: this.#program },
      env: { SECONDS: String(1 + (this.#count % 4)) },
      output,
      waitMs: WAIT_MS,
      dryRun: false,
      confirm: false,
      times: TIMES
    }
    const { job } = await untilAnswered(async () => await answer(this.#options.client.jobs.$post({ json })), signal)
    return job
  }

  async #endOf(job: string, output: string, signal: AbortSignal): Promise<Omit<SoakJob, 'job' | 'endedAt'>> {
    const call = this.#options.client.jobs[':job']
    const param = { job }
    const end = { startedAt: 0, regions: [] as string[], unkeptBy: [] as string[] }
    try {
      const wait = async (): Promise<JobView> =>
        (await answer(call.wait.$get({ param, query: { until: 'ended' } }, { init: { signal } }))) as JobView
      const { outcome, startedAt = 0, members } = await untilAnswered(wait, signal)
      Object.assign(end, { startedAt, regions: members.map(({ region }) => region) })
      if (outcome?.cause !== 'succeeded') return { ...end, failure: `${outcome?.cause}: ${outcome?.detail}` }
      const result = await untilAnswered(async () => await answer(call.result.$post({ param, json: {} })), signal)
      if (globSync(`**/${MARK}`, { cwd: output }).length > 0) return { ...end, failure: undefined }
      end.unkeptBy = result.providers.filter(({ missing, reason }) => missing || reason !== '').map(({ name }) => name)
      const said = missingOutputs(result).join('; ') || 'and nothing says so'
      return { ...end, failure: `it succeeded, but its result is missing: ${said}` }
    } catch (error) {
      return { ...end, failure: (error as Error).message }
    }
  }
}

/** Asks again while the node is down. @throws NodeAnswerError if it refuses */
async function untilAnswered<T>(ask: () => Promise<T>, signal: AbortSignal): Promise<T> {
  for (;;) {
    try {
      return await ask()
    } catch (error) {
      signal.throwIfAborted()
      if (error instanceof NodeAnswerError && error.code !== 'ERR_NODE_STOPPING') throw error
      await sleep(RETRY_MS, undefined, { signal })
    }
  }
}
