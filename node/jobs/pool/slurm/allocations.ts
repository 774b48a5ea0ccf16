/** The Slurm jobs of one data directory. They are identified by user and job name, and their logs share one folder. */
import { createHash } from 'node:crypto'
import { appendFile, open, readdir, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import type { ClusterSlot } from '../../../../protocol/pool/types.ts'
import { DAY_MS } from '../../../core/text/duration.ts'
import { type CallOptions, runSlurmCommand, SlurmError } from './client.ts'
import { errorIn, isPendingForever, lastLine, pendingText } from './reasons.ts'

const KEEP_LOGS_MS = 14 * DAY_MS
const TAIL_BYTES = 16_384
const FAILED_STATES = /^(?:FAILED|NODE_FAIL|BOOT_FAIL|OUT_OF_MEMORY|DEADLINE)$/
const ENDED_STATES = /^(?:COMPLETED|CANCELLED|PREEMPTED|TIMEOUT|REVOKED)$/
const USER = `--user=${process.getuid?.()}`

/** The first and the last line that a provider logs. */
export const PROVIDER_STARTED_LINE = 'starting a provider'
export const PROVIDER_LEFT_LINE = 'the provider has left'

export interface Allocation {
  id: string
  phase: ClusterSlot['phase'] | 'ended'
  /** Whether the Slurm job is running or queued. */
  isActive: boolean
  isSuspended?: true
  /** Its pool slot, if a pool submitted it. */
  slot?: number
  host?: string
  /** In Slurm's notation. */
  timeLeft?: string
  reason?: string
}

export class Allocations {
  readonly folder: string
  readonly #name: string

  /** @param folder a real path that the compute nodes share */
  constructor(folder: string) {
    this.folder = folder
    this.#name = `swarm-${createHash('sha256').update(folder).digest('hex').slice(0, 8)}`
  }

  logFile(id: string): string {
    return join(this.folder, `${id}.log`)
  }

  /** The path of a file that contains the provider's name once the provider accepts jobs. */
  readyFile(id: string): string {
    return join(this.folder, `${id}.ready`)
  }

  sbatchFlags(flags: readonly string[], slot?: number): string[] {
    const log = `--output=${this.folder.replaceAll('%', '%%')}/%j.log`
    // If sbatch times out, its job may exist anyway. `singleton` makes jobs with the same name run one at a time.
    const singletonFlags = slot === undefined ? [] : ['--dependency=singleton']
    return [`--job-name=${this.#nameOf(slot)}`, ...singletonFlags, log, '--open-mode=append', '--parsable', ...flags]
  }

  /** Returns the job's ID. */
  async submit(flags: readonly string[], options: CallOptions, slot?: number): Promise<string> {
    const printed = await runSlurmCommand('sbatch', this.sbatchFlags(flags, slot), options)
    const id = /^(?:Submitted batch job )?(\d+)(?:;.*)?$/m.exec(printed)?.[1]
    if (id === undefined) throw new SlurmError(`sbatch printed no job ID: ${lastLine(printed)}`)
    // Create the log now: Slurm forgets a job minutes after it ends, and a job that cannot start writes no log.
    await appendFile(this.logFile(id), '').catch(() => {})
    return id
  }

  /** All jobs that Slurm still knows, oldest first. Makes one request to the controller. */
  async list(signal?: AbortSignal): Promise<Allocation[]> {
    const args = [USER, '--all', '--states=all', '--noheader', '--sort=i', '--format=%j|%i|%T|%N|%L|%P|%r']
    const rows = new RegExp(`^${this.#name}(?:-pool-(\\d+))?\\|(\\d+)\\|(\\w+)\\|(.*?)\\|(.*?)\\|(.*?)\\|(.*)$`, 'gm')
    const found: Allocation[] = []
    for (const row of (await runSlurmCommand('squeue', args, { signal })).matchAll(rows)) {
      const [, slot, id = '', state = '', host = '', timeLeft = '', partitions = '', reason = ''] = row
      const isActive = !FAILED_STATES.test(state) && !ENDED_STATES.test(state)
      found.push({
        ...(isActive
          ? { id, isActive, timeLeft, ...activePhase(state, partitions, reason) }
          : await this.ended(id, state)),
        ...(slot === undefined ? {} : { slot: Number(slot) }),
        ...(host === '' ? {} : { host })
      })
    }
    return found
  }

  /**
   * Describes an ended job from its log.
   * @param state absent if Slurm has forgotten the job
   */
  async ended(id: string, state?: string): Promise<Allocation> {
    const log = (await tail(this.logFile(id)).catch(() => '')).split(`${PROVIDER_STARTED_LINE}\n`).at(-1) ?? ''
    const isCleanExit = state === undefined ? log.includes(PROVIDER_LEFT_LINE) : ENDED_STATES.test(state)
    const why = state === undefined || state === 'COMPLETED' ? {} : { reason: state }
    if (isCleanExit) return { id, isActive: false, phase: 'ended', ...why }
    const canceled = state === undefined ? 'it was canceled in the queue, or ' : ''
    const noLogReason = `it wrote no log: ${canceled}the compute node cannot write to ${this.folder}`
    const detail = errorIn(log) ?? (lastLine(log) || noLogReason)
    const reason = state === undefined || state === 'FAILED' ? detail : `${state}: ${detail}`
    return { id, isActive: false, phase: 'failed', reason }
  }

  /** The IDs of all logs, with the time since each was written. */
  async logs(): Promise<Array<{ id: string; ageMs: number }>> {
    const logs = []
    for (const name of await readdir(this.folder).catch(() => [])) {
      const id = /^(\d+)\.log$/.exec(name)?.[1]
      const stats = id && (await stat(this.logFile(id)).catch(() => undefined))
      if (id && stats) logs.push({ id, ageMs: Date.now() - stats.mtimeMs })
    }
    return logs
  }

  async removeOldLogs(listed: readonly Allocation[]): Promise<void> {
    for (const { id, ageMs } of await this.logs()) {
      if (ageMs < KEEP_LOGS_MS || listed.some((one) => one.id === id)) continue
      for (const file of [this.readyFile(id), this.logFile(id)]) await rm(file, { force: true })
    }
  }

  /** Slurm sends SIGTERM to all of their processes, and SIGKILL after its KillWait. */
  async cancel(allocations: readonly Allocation[], signal?: AbortSignal): Promise<void> {
    if (allocations.length === 0) return
    await runSlurmCommand('scancel', ['--quiet', ...allocations.map(({ id }) => id)], { signal })
    for (const { id, host, phase, reason } of allocations) {
      const line = phase === 'failed' ? `error: ${reason}` : `canceled in the queue: ${PROVIDER_LEFT_LINE}`
      if (host === undefined) await appendFile(this.logFile(id), `${line}\n`).catch(() => {})
    }
  }

  /** Signals only the providers, which then stop their jobs gracefully. */
  async askToLeave(allocations: readonly Allocation[]): Promise<void> {
    if (allocations.length > 0)
      await runSlurmCommand('scancel', ['--quiet', '--batch', '--signal=TERM', ...allocations.map(({ id }) => id)])
  }

  #nameOf(slot?: number): string {
    return slot === undefined ? this.#name : `${this.#name}-pool-${slot}`
  }
}

function activePhase(
  state: string,
  partitions: string,
  reason: string
): Pick<Allocation, 'phase' | 'reason' | 'isSuspended'> {
  if (/^(?:RUNNING|SIGNALING|RESIZING)$/.test(state)) return { phase: 'running' }
  if (/^(?:COMPLETING|STAGE_OUT)$/.test(state)) return { phase: 'stopping' }
  if (/^(?:SUSPENDED|STOPPED)$/.test(state)) return { phase: 'pending', reason: state, isSuspended: true }
  if (state !== 'PENDING') return { phase: 'pending', reason: state }
  if (reason === 'None') return { phase: 'pending' }
  // With several partitions, the reason applies to only one of them, so the job may still start.
  return {
    phase: isPendingForever(reason) && !partitions.includes(',') ? 'failed' : 'pending',
    reason: pendingText(reason)
  }
}

async function tail(path: string): Promise<string> {
  await using file = await open(path)
  const position = Math.max(0, (await file.stat()).size - TAIL_BYTES)
  const { buffer, bytesRead } = await file.read(Buffer.alloc(TAIL_BYTES), { position })
  return buffer.toString('utf8', 0, bytesRead)
}
