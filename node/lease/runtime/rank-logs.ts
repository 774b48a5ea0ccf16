/** With `--per-node` the job's command runs on every member. The logs of all their processes are merged. */
import { appendFile } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { aborted } from 'node:util'
import type { JobId, PeerId } from '../../../protocol/messages/messages.ts'
import type { TransferClient } from '../../files/transfer/client.ts'
import { TransferError, TransferErrorCode } from '../../files/transfer/errors.ts'
import { LiveLog } from '../../files/logs/live-log.ts'
import { markAsStderr, StreamSplitter } from '../../files/logs/log-marks.ts'
import { LineSplitter } from './tail.ts'
import { Queue } from '../../core/queues.ts'
import { gapBytes, MISSING_END_LINE } from '../../core/text/log-gap.ts'
import { keepTrimmed } from './log-trim.ts'

/** A member with its rank, which is its index in the signed member list, and its mesh address. */
export interface RankMember {
  peer: PeerId
  rank: number
  address: string
}

/**
 * The start of each line of a rank in the merged log, such as `(rank 1, ip=100.64.0.2) `. The CLI replaces it by the
 * provider's name.
 */
export function rankPrefix({ rank, address }: Pick<RankMember, 'rank' | 'address'>): string {
  return `(rank ${rank}, ip=${address}) `
}

/** The initial backoff between attempts to reach a member's log. It doubles up to `MAX_RETRY_MS`. */
const RETRY_MS = 50
const MAX_RETRY_MS = 1000
/** How often the last lines of other members are reported, if there are new ones. */
const REPORT_MS = 1000
const LAST_LINES = 20
/**
 * How long to wait for the last lines after all processes were signalled to stop. They have 1.5 s after SIGTERM, and
 * the lines need time to arrive.
 */
const DRAIN_MS = 4000
/** That wait is counted in ticks, so that a stall of this node counts as one tick and not as a member's silence. */
const DRAIN_TICKS = 20
/** A backlog extends that wait up to this limit, while it keeps arriving. */
const MAX_DRAIN_MS = 15_000

export interface RankLogsOptions {
  self: PeerId
  job: JobId
  attempt: number
  members: readonly RankMember[]
  /** Lost members, whose logs are no longer requested. */
  lost?: ReadonlySet<PeerId>
  /** Whether this member's process succeeded by itself. Otherwise a silent rank may just be slow to stop. */
  hasSucceeded: () => boolean
  /** The log of this member's own process. */
  own: LiveLog
  /** The host file for the merged log. It has to exist. */
  file: string
  client: Pick<TransferClient, 'followLog'>
  /** Called with the latest lines of another member. If that member is lost, they are all that remains of its log. */
  onLastLines: (peer: PeerId, lastLines: string[]) => void
}

/** Merges the logs of all members at the lead, line by line, with the prefix of the rank before each line. */
export class RankLogs {
  /** The merged log, which the requester follows. */
  readonly merged: LiveLog
  #options: RankLogsOptions
  #stop = new AbortController()
  /** Aborted once all processes were signalled to stop. An unreachable log is then retried only once. */
  #draining = new AbortController()
  #followers = new Map<PeerId, Promise<void>>()
  #writing = new Queue()
  #stopTrimming: () => void
  #lastLines = new Map<PeerId, { lines: string[]; isReported: boolean }>()
  #timer: NodeJS.Timeout
  #silentTicks = 0
  /** How many followers are waiting for this node's disk, and not for a member. */
  #diskWaits = 0

  constructor(options: RankLogsOptions) {
    this.#options = options
    this.merged = new LiveLog(options.file)
    this.#stopTrimming = keepTrimmed(options.file)
    this.#timer = setInterval(() => this.#reportLastLines(), REPORT_MS).unref()
    this.add(options.members)
  }

  /** Starts following the logs of any new members in the list. */
  add(members: readonly RankMember[]): void {
    for (const member of members.filter(({ peer }) => !this.#followers.has(peer))) {
      const following = this.#follow(member).catch(() => {})
      this.#followers.set(member.peer, following)
    }
  }

  /** Waits until the logs of the other members have ended or cannot be reached, or until the signal aborts. */
  async othersEnded(signal: AbortSignal): Promise<void> {
    const { self, lost } = this.#options
    this.#draining.abort()
    const others = [...this.#followers].filter(([peer]) => peer !== self && lost?.has(peer) !== true)
    await Promise.race([Promise.all(others.map(([, following]) => following)), aborted(signal, this)])
  }

  /** Waits for the last lines of the stopping processes, and completes the merged log. Complete `own` first. */
  async drain(timeoutMs: number = DRAIN_MS, maxMs: number = MAX_DRAIN_MS): Promise<void> {
    const tick = (): void => {
      if (this.#diskWaits === 0 && ++this.#silentTicks >= DRAIN_TICKS) this.#stop.abort()
    }
    using timers = new DisposableStack()
    timers.use(setInterval(tick, timeoutMs / DRAIN_TICKS))
    timers.use(setTimeout(() => this.#stop.abort(MISSING_END_LINE), maxMs))
    this.#draining.abort()
    await Promise.all(this.#followers.values())
    clearInterval(this.#timer)
    this.#stop.abort()
    await this.#writing.idle()
    this.#stopTrimming()
    this.merged.complete()
  }

  async #follow(member: RankMember): Promise<void> {
    const prefix = Buffer.from(rankPrefix(member))
    const stdout = new LineSplitter((lines) => this.#onLines(member.peer, prefix, lines, false))
    const stderr = new LineSplitter((lines) => this.#onLines(member.peer, prefix, lines, true))
    const splitter = new StreamSplitter((bytes, isStderr) => (isStderr ? stderr : stdout).write(bytes))
    let isCutShort = false
    try {
      if (member.peer !== this.#options.self) isCutShort = await this.#followOther(member.peer, splitter)
      else await this.#waitForDisk(this.#followOwn(splitter))
    } finally {
      for (const each of [splitter, stdout, stderr]) each.end()
      if (isCutShort || this.#stop.signal.reason === MISSING_END_LINE)
        stdout.write(Buffer.from(`${MISSING_END_LINE}\n`))
    }
  }

  async #followOwn(splitter: StreamSplitter): Promise<void> {
    let offset = 0
    for await (const chunk of this.#options.own.read(0, this.#stop.signal))
      offset += await this.#merge(chunk, offset, splitter)
  }

  /**
   * Streams another member's log. Retries until the log exists, and resumes at the same offset after a disconnect.
   * Returns whether a log broke off although its member is not lost.
   */
  async #followOther(peer: PeerId, splitter: StreamSplitter): Promise<boolean> {
    const { client, job, attempt } = this.#options
    const { signal } = this.#stop
    let offset = 0
    let wasCut = false
    let hasNoLog = false
    for (let tries = 0; !signal.aborted && this.#options.lost?.has(peer) !== true; tries++) {
      const isLastTry = this.#draining.signal.aborted
      const startOffset = offset
      try {
        for await (const chunk of client.followLog(peer, job, attempt, offset, signal)) {
          offset += await this.#merge(chunk, offset, splitter)
          tries = 0
        }
        return false
      } catch (error) {
        const code = error instanceof TransferError ? error.code : undefined
        wasCut ||= code === TransferErrorCode.cut
        hasNoLog = code === TransferErrorCode.gone || code === TransferErrorCode.refused
        if (isLastTry && offset === startOffset) break
        await this.#pause(Math.min(MAX_RETRY_MS, RETRY_MS * 2 ** Math.min(tries, 6)))
      }
    }
    if (this.#options.lost?.has(peer) === true) return false
    if (!this.#options.hasSucceeded()) return offset > 0 && !signal.aborted
    // Only a member's own response shows that its process never started.
    return offset > 0 || wasCut || !hasNoLog
  }

  /** Returns by how much the chunk advances its log. Waits for the disk, so that a flood does not pile up in memory. */
  async #merge(chunk: Buffer, offset: number, splitter: StreamSplitter): Promise<number> {
    const gap = gapBytes(chunk, offset)
    if (gap !== undefined) splitter.reset()
    splitter.write(chunk)
    await this.#waitForDisk(this.#writing.run(async () => {}))
    this.#silentTicks = 0
    return gap ?? chunk.length
  }

  async #waitForDisk(work: Promise<void>): Promise<void> {
    this.#diskWaits++
    await work.finally(() => this.#diskWaits--)
  }

  async #pause(ms: number): Promise<void> {
    await delay(ms, undefined, { signal: this.#draining.signal }).catch(() => {})
  }

  #onLines(peer: PeerId, prefix: Buffer, lines: Buffer[], isStderr: boolean): void {
    const { self, file } = this.#options
    if (peer !== self) this.#keepLastLines(peer, lines)
    const prefixed = Buffer.concat(lines.flatMap((line) => [prefix, line, NEW_LINE]))
    const text = isStderr ? markAsStderr(prefixed) : prefixed
    // Readers watch the file, which batches the lines of many ranks. The directory may be gone if the lease has ended.
    void this.#writing.run(async () => await appendFile(file, text)).catch(() => {})
  }

  #keepLastLines(peer: PeerId, lines: Buffer[]): void {
    const previous = this.#lastLines.get(peer)?.lines ?? []
    const newest = lines.slice(-LAST_LINES).map((line) => line.toString('utf8'))
    this.#lastLines.set(peer, { lines: [...previous, ...newest].slice(-LAST_LINES), isReported: false })
  }

  #reportLastLines(): void {
    for (const [peer, last] of this.#lastLines) {
      if (last.isReported) continue
      last.isReported = true
      this.#options.onLastLines(peer, last.lines)
    }
  }
}

const NEW_LINE = Buffer.from('\n')
