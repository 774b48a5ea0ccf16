/**
 * When this machine takes jobs: not during a pause, which outlives a restart of the node, and only in its hours. Jobs that run
 * already are no concern of this file.
 */
import { readFileSync, rmSync } from 'node:fs'
import { dirname } from 'node:path'
import { NodeError, NodeErrorCode } from '../errors.ts'
import { replaceFileSync } from '../disk/replace-file.ts'
import { type HourRange, hoursAt, parseHours } from './hours.ts'
import { momentText } from './moment.ts'
import { syncToDiskSync } from '../disk/sync.ts'

/** Why the machine takes no jobs for now, as its owner wants it. Without `untilAt` this ends when the owner says so. */
export interface Closed {
  by: 'pause' | 'hours'
  untilAt?: number
}

export interface OfferTimesOptions {
  /** Keeps a pause. */
  file: string
  /** As the setting has them. Empty: always. */
  hours: string
  /** How long jobs may go on after the end of the hours. */
  overtimeMs: number
  /** When jobs have to be over because the node exits. Overtime does not extend it. */
  lastAt?: number | undefined
}

export class OfferTimes {
  #options: OfferTimesOptions
  #ranges: readonly HourRange[]
  #pause: { untilAt?: number } | undefined

  constructor(options: OfferTimesOptions) {
    this.#options = options
    this.#ranges = parseHours(options.hours) ?? []
    this.#pause = readPause(options.file)
  }

  /** As the setting has them. Empty: always. */
  get hours(): string {
    return this.#options.hours
  }

  /** Changes the hours. The text has been checked. */
  setHours(hours: string): void {
    this.#options = { ...this.#options, hours }
    this.#ranges = parseHours(hours) ?? []
  }

  /** @throws NodeError if it holds only until the node ends, because it cannot be written */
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

  /** Undefined if jobs are taken now. */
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

  /** When the last job has to be over. Undefined if neither the hours nor the node have an end. */
  jobsEndAt(nowAt: number): number | undefined {
    const { isOpen, untilAt } = hoursAt(this.#ranges, nowAt)
    const { overtimeMs, lastAt } = this.#options
    if (!isOpen) return undefined
    return untilAt === undefined ? lastAt : Math.min(untilAt + overtimeMs, lastAt ?? Infinity)
  }

  /** `closed` in words, with what ends it. */
  reason({ by, untilAt }: Closed, nowAt: number): string {
    const until = untilAt === undefined ? '' : momentText(untilAt, nowAt)
    if (by === 'hours') return `outside its scheduled hours (${this.#options.hours}); it is offered again at ${until}`
    return until === ''
      ? 'paused; resume with: swarm provider resume'
      : `paused until ${until}; resume now with: swarm provider resume`
  }
}

/** A file that cannot be read counts as a pause without an end, because the owner did ask for one. */
function readPause(file: string): { untilAt?: number } | undefined {
  try {
    const { untilAt } = JSON.parse(readFileSync(file, 'utf8')) as { untilAt?: unknown }
    return typeof untilAt === 'number' ? { untilAt } : {}
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'ENOENT' ? undefined : {}
  }
}
