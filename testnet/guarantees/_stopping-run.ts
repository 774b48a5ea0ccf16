/** One row of the stopping table, from its start to what its user is left with. */
import { copyFileSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { responseJson } from '../../node/app/http/client.ts'
import { JobPhase, type JobView } from '../../node/jobs/job.ts'
import { EndCause } from '../../protocol/messages/messages.ts'
import { MAX_UNPAID_MS } from '../../protocol/payment/channel.ts'
import type { Network } from './_network.ts'
import type { Row } from './_stopping-rows.ts'
import { WORKLOADS } from './_workloads.ts'

export interface Stopped {
  /** Its job while the program was at work. */
  view: JobView
  /** Why that attempt ended. */
  cause: unknown
  log: string
  /** Where its user finds its files. */
  folders: string[]
}

/** Longer than a program lives that gets no grace period. */
const SHORT_SAVE_S = 5
/** Longer than the default grace period, and than a provider works unpaid. */
const LONG_SAVE_S = MAX_UNPAID_MS / 1000 + 5
const FIRST_MAX_TIME_S = 40
const LAST_MAX_TIME_S = 320
const POLL_MS = 1000
const TIMEOUT_MS = 420_000

let count = 0

export class StoppingRun {
  readonly row: Row
  readonly #network: Network
  #name = ''
  #view: JobView | undefined
  #maxTimeS = FIRST_MAX_TIME_S

  constructor(network: Network, row: Row) {
    this.#network = network
    this.row = row
  }

  /** Resolves once each of its programs is at work. */
  async start(): Promise<void> {
    await this.#submit()
    const view = await this.#until('its start', async (jobs) => {
      const started = jobs.find(({ startedAt }) => startedAt !== undefined)
      return started?.phase === JobPhase.ended || (started && (await this.#isWorking(started))) ? started : undefined
    })
    this.#view = view
    if (await this.#isWorking(view)) return
    if (view.outcome?.cause !== EndCause.termOver || this.#maxTimeS >= LAST_MAX_TIME_S)
      throw await this.#error('it ended before it was stopped')
    // On this machine, the time was over before the program had anything to save.
    await this.close()
    this.#maxTimeS *= 2
    await this.start()
  }

  async #submit(): Promise<void> {
    const { reason, workload } = this.row
    this.#name = `r${++count}-${workload}`
    const folder = this.#network.folderOf(this.#name)
    const seconds = reason === 'cancel' ? LONG_SAVE_S : SHORT_SAVE_S
    const script = `#!/bin/sh\nSAVE_SECONDS=${seconds} python3 saving_program.py\necho the script went on >&2\n`
    mkdirSync(folder)
    writeFileSync(join(folder, 'train.sh'), script, { mode: 0o755 })
    copyFileSync(join(import.meta.dirname, 'saving_program.py'), join(folder, 'saving_program.py'))
    const fields = { grace: '2m', ...(reason === 'max-time' && { maxTime: `${this.#maxTimeS}s` }) }
    await this.#network.start(this.row, { name: this.#name, command: './train.sh', fields })
  }

  async #isWorking({ job, nodes }: JobView): Promise<boolean> {
    const log = await this.#network.log(job)
    return this.row.workload === 'fine-tuning' ? /step \d+\//.test(log) : processesIn(log).length === nodes
  }

  async cancel(): Promise<void> {
    await this.#network.requester.ok(...WORKLOADS[this.row.workload].stop, this.#name)
  }

  async stopped(): Promise<Stopped> {
    const { reason, workload } = this.row
    const view = this.#view!
    const waitFor = (what: string, holds: (now: JobView) => boolean): Promise<JobView> =>
      this.#until(what, (jobs) => jobs.find((now) => now.job === view.job && holds(now)))
    const next = await waitFor('its stop', ({ phase, attempt }) => phase === JobPhase.ended || attempt > view.attempt)
    // A job that can resume waits for another provider, until its user gives up.
    if (next.phase !== JobPhase.ended) await this.close()
    await waitFor('its end', ({ phase }) => phase === JobPhase.ended)
    const { outcome } = await responseJson(
      this.#network.client().jobs[':job'].result.$post({ param: { job: view.job }, json: {} })
    )
    const { events } = await responseJson(this.#network.client().jobs[':job'].story.$get({ param: { job: view.job } }))
    const cause = events.find(({ event }) => event === 'job:attempt-lost')?.['cause'] ?? outcome.cause
    // A retry gets the same folder, and must not delete what was saved there.
    if (workload === 'step' && ['pause', 'sigterm'].includes(reason))
      await this.#until('its retry', (jobs) => jobs.find(({ submittedAt }) => submittedAt > view.submittedAt))
    return {
      view,
      cause,
      log: await this.#network.log(view.job),
      folders: [view.output, this.#network.folderOf(this.#name)]
    }
  }

  /** Ends retries and replacements. The command may fail if there are none. */
  async close(): Promise<void> {
    await this.cancel().catch(() => {})
  }

  async #until(
    what: string,
    find: (jobs: JobView[]) => Promise<JobView | undefined> | JobView | undefined
  ): Promise<JobView> {
    for (const deadline = performance.now() + TIMEOUT_MS; performance.now() < deadline; await delay(POLL_MS)) {
      const found = await find(await this.#network.jobs(this.#name))
      if (found !== undefined) return found
    }
    throw await this.#error(`timed out waiting for ${what}`)
  }

  async #error(problem: string): Promise<Error> {
    const lines = [`${this.#name}: ${problem}`]
    for (const { job, phase, outcome, funnel } of (await this.#network.jobs(this.#name)).slice(0, 3))
      lines.push(JSON.stringify({ job, phase, outcome, funnel }), (await this.#network.log(job)).slice(-2000))
    return new Error(lines.join('\n'))
  }
}

/** The names that the processes of `saving_program.py` have given themselves. */
export function processesIn(log: string): string[] {
  return log.match(/(?<=working as )\w{32}/g) ?? []
}
