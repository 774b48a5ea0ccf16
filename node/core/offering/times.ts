/**
 * Decides when this machine accepts new jobs: within its scheduled hours, and not during a pause. A pause persists
 * across restarts. Running jobs are not handled here.
 */
import { rmSync } from 'node:fs'
import { dirname } from 'node:path'
import { NodeError, NodeErrorCode } from '../errors.ts'
import { replaceFileSync } from '../disk/replace-file.ts'
import { type HourRange, hoursAt, parseHours } from './hours.ts'
import { momentText } from '../text/moment.ts'
import { syncToDiskSync } from '../disk/sync.ts'
import { readState } from '../state/state-files.ts'
import type { OfferWindow } from '../../../protocol/provider-settings.ts'
import { omitUndefined } from '../given.ts'

const HORIZON_MS = 8 * 86_400_000

/** Why the machine currently accepts no jobs. Without `untilAt`, that lasts until the owner resumes it. */
export interface Closed {
  by: 'pause' | 'hours'
  untilAt?: number
}

export interface OfferTimesOptions {
  /** The file that persists a pause. */
  file: string
  /** The value of the `hours` setting. Empty means always. */
  hours: string
  /** How long jobs may keep running after the scheduled hours end. */
  overtimeMs: number
  /** When jobs must end because the node exits. Overtime does not extend it. */
  lastAt?: number | undefined
}

export class OfferTimes {
  #options: OfferTimesOptions
  #ranges: readonly HourRange[]
  #pause: { untilAt?: number } | undefined

  constructor(options: OfferTimesOptions) {
    this.#options = options
    this.#ranges = parseHours(options.hours) ?? []
    this.#pause = readState(options.file, 'pause.json')
  }

  /** The value of the `hours` setting. Empty means always. */
  get hours(): string {
    return this.#options.hours
  }

  /** Changes the schedule. The caller has already validated it. */
  setHours(hours: string): void {
    this.#options = { ...this.#options, hours }
    this.#ranges = parseHours(hours) ?? []
  }

  /** @throws NodeError if the pause cannot be saved. It then still applies until the node stops. */
  pause(untilAt: number | undefined): void {
    const { file } = this.#options
    this.#pause = untilAt === undefined ? {} : { untilAt }
    try {
      replaceFileSync(file, `${JSON.stringify(this.#pause)}\n`)
    } catch (cause) {
      const message = `paused, but the pause will not survive a node restart: ${file} cannot be written (${(cause as Error).message}); free some space there, then repeat the command`
      throw new NodeError(NodeErrorCode.diskFull, message, { cause })
    }
  }

  resume(): void {
    if (this.#pause === undefined) return
    const { file } = this.#options
    this.#pause = undefined
    rmSync(file, { force: true })
    syncToDiskSync(dirname(file))
  }

  /** Returns undefined if jobs are accepted now. */
  closed(nowAt: number): Closed | undefined {
    const { untilAt } = this.#pause ?? {}
    if (this.#pause !== undefined && (untilAt === undefined || nowAt < untilAt)) return { by: 'pause', ...this.#pause }
    const hours = hoursAt(this.#ranges, nowAt)
    return hours.isOpen
      ? undefined
      : { by: 'hours', ...(hours.untilAt === undefined ? {} : { untilAt: hours.untilAt }) }
  }

  isWithinHours(nowAt: number): boolean {
    return hoursAt(this.#ranges, nowAt).isOpen
  }

  /**
   * When all jobs must have ended. Undefined outside the scheduled hours, or if neither the schedule nor the node's
   * lifetime has an end.
   */
  jobsEndAt(nowAt: number): number | undefined {
    const { isOpen, untilAt } = hoursAt(this.#ranges, nowAt)
    const { overtimeMs, lastAt } = this.#options
    if (!isOpen) return undefined
    return untilAt === undefined ? lastAt : Math.min(untilAt + overtimeMs, lastAt ?? Infinity)
  }

  /** The periods in which jobs may run, for eight days from the end of a pause, or else from now. */
  windows(nowAt: number): OfferWindow[] {
    const fromAt = Math.max(nowAt, this.#pause?.untilAt ?? 0)
    const windows: OfferWindow[] = []
    for (let opensAt = fromAt; opensAt <= fromAt + HORIZON_MS; ) {
      const { isOpen, untilAt = Infinity } = hoursAt(this.#ranges, opensAt)
      if (isOpen) windows.push({ opensAt, ...omitUndefined({ endsAt: this.jobsEndAt(opensAt) }) })
      opensAt = untilAt
    }
    return windows
  }

  /** Describes a `Closed` state, and when or how it ends. */
  reason({ by, untilAt }: Closed, nowAt: number): string {
    const until = untilAt === undefined ? '' : momentText(untilAt, nowAt)
    if (by === 'hours') return `outside its scheduled hours (${this.#options.hours}); it is offered again at ${until}`
    return until === ''
      ? 'paused; resume with: swarm provider resume'
      : `paused until ${until}; resume now with: swarm provider resume`
  }
}
