/** The setting `end-idle`: warns and then ends the jobs whose idle GPUs another user's queued job needs. */
import type { LeaseKey } from '../../../protocol/effects.ts'
import type { Input } from '../../../protocol/inputs.ts'
import { EndCause, type JobId, type PeerId, ReasonCode } from '../../../protocol/messages/messages.ts'
import { idleInTheWay } from '../../../protocol/provider/reclaim/idle.ts'
import type { LeaseRow, ProviderState } from '../../../protocol/provider/state.ts'
import type { Clock } from '../../core/clock.ts'
import { formatDuration, MINUTE_MS } from '../../core/text/duration.ts'
import { IDLE_NOTE } from '../../files/transfer/log-notes.ts'

const CHECK_INTERVAL_MS = 5000
/** The time from the warning to the end. With a short limit, it is half of that. */
const MAX_NOTICE_MS = 5 * MINUTE_MS

interface WatchedLease {
  usage: { idleMs?: () => number }
  program: { say?: (line: string) => Promise<void> }
}

export interface IdleJobsOptions {
  self: PeerId
  clock: Clock
  config: { readonly endIdleMs?: number | undefined }
  interpreter: { readonly state: { provider: ProviderState }; input: (input: Input) => void }
  hosting: { work: { lease: (job: JobId, attempt: number) => WatchedLease | undefined } }
}

export class IdleJobs {
  readonly #options: IdleJobsOptions
  readonly #timer = setInterval(() => this.check(), CHECK_INTERVAL_MS).unref()
  /** When each warned lease may be ended. One that is no longer in the way gets a new warning next time. */
  #dueMono = new Map<LeaseKey, number>()

  constructor(options: IdleJobsOptions) {
    this.#options = options
  }

  close(): void {
    clearInterval(this.#timer)
  }

  /** Called automatically every five seconds. */
  check(): void {
    const { config, clock } = this.#options
    const limitMs = config.endIdleMs
    if (limitMs === undefined) return this.#dueMono.clear()
    const noticeMs = Math.min(MAX_NOTICE_MS, Math.round(limitMs / 2000) * 1000)
    const monoMs = clock.monoMs()
    const rows = this.#inTheWay(limitMs - noticeMs)
    for (const row of rows) if (!this.#dueMono.has(row.lease)) this.#warn(row, limitMs, noticeMs)
    this.#dueMono = new Map(rows.map(({ lease }) => [lease, this.#dueMono.get(lease) ?? monoMs + noticeMs]))
    // The queued job needs all of them, so none ends while another may still become busy.
    const isDue = [...this.#dueMono.values()].every((dueMono) => dueMono <= monoMs)
    if (isDue && rows.every((row) => this.#idleMs(row) >= limitMs)) for (const row of rows) this.#end(row, limitMs)
  }

  #inTheWay(minIdleMs: number): LeaseRow[] {
    const { self, clock, interpreter } = this.#options
    const state = interpreter.state.provider
    const idle = Object.values(state.table.leases)
      .filter((row) => this.#idleMs(row) >= minIdleMs)
      .sort((a, b) => this.#idleMs(a) - this.#idleMs(b))
    return idleInTheWay({ state, options: { self }, at: { monoMs: clock.monoMs(), wallMs: clock.wallMs() } }, idle)
  }

  #idleMs({ job, attempt }: LeaseRow): number {
    return this.#options.hosting.work.lease(job, attempt)?.usage.idleMs?.() ?? 0
  }

  #warn(row: LeaseRow, limitMs: number, noticeMs: number): void {
    const rule = `this machine ends jobs that leave their GPUs idle for ${formatDuration(limitMs)} while others wait`
    this.#say(row, `${rule}; this job ends in ${formatDuration(noticeMs)} unless it uses a GPU`)
  }

  #end(row: LeaseRow, limitMs: number): void {
    const reason = `this job is being ended, because it used no GPU for ${formatDuration(limitMs)} and another job waits`
    this.#say(row, `${reason}; it has its grace period to save its work`)
    const command = { type: 'endLeases', cause: EndCause.withdrawn, reasonCode: ReasonCode.gpusIdle } as const
    this.#options.interpreter.input({ type: 'command', command: { ...command, job: row.job } })
  }

  /** Requesters of every version show the log. If the disk is full, the job's outcome still has the reason. */
  #say({ job, attempt }: LeaseRow, text: string): void {
    const program = this.#options.hosting.work.lease(job, attempt)?.program
    program?.say?.(IDLE_NOTE + text).catch(() => {})
  }
}
