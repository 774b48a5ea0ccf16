/**
 * The event log of a node: one line of NDJSON for each event (protocol/README.md, section 12), recent events in memory,
 * and live subscriptions.
 */
import { EventEmitter, on } from 'node:events'
import type { SwarmEvent } from '../../../protocol/effects.ts'
import type { Clock } from '../clock.ts'
import { EventFile } from './event-file.ts'
import { redacted } from './redact.ts'
import { tryParseJson } from '../text/json.ts'

/**
 * One line of the event log. `t` is the wall clock and `mono` the monotonic clock, both in ms. `node` is the peer ID.
 */
export interface LogEvent extends SwarmEvent {
  t: number
  mono: number
  node: string
}

/** Which events a reader wants. An empty filter matches all. */
export interface EventFilter {
  job?: string
  sinceAt?: number
}

export interface EventLogOptions {
  /**
   * The newest file. Older ones are beside it as `NAME.1` and so on. Without a file, events are only kept in memory.
   */
  file: string | undefined
  node: string
  clock: Clock
  /**
   * The size at which the file is rotated.
   * @default 16 MiB
   */
  maxBytes?: number
  /**
   * Number of files that are kept.
   * @default 4
   */
  keep?: number
  /**
   * Number of events that are kept in memory.
   * @default 4096
   */
  ring?: number
  /** Called once if the files cannot be written. The node keeps running. */
  onFailure?: (message: string) => void
}

/** The maximum number of lines buffered in memory while the disk is full. */
const MAX_BUFFERED_LINES = 2048

function matches(event: LogEvent, filter: EventFilter): boolean {
  return (
    (filter.job === undefined || event.job === filter.job) &&
    (filter.sinceAt === undefined || event.t >= filter.sinceAt)
  )
}

/**
 * Writes are small and synchronous, and the log is flushed before the node sends a message to a peer. So every event
 * that precedes a message is in the file by the time the message arrives.
 */
export class EventLog {
  #options: EventLogOptions
  #file: EventFile | undefined
  #ring: LogEvent[] = []
  #ringSize: number
  #emitter = new EventEmitter().setMaxListeners(0)
  /** Lines that are not in the file yet. */
  #pendingLines: string[] = []
  #isDiskFull = false
  /** The number of lines dropped because the buffer was full. */
  #droppedCount = 0
  #flushing: NodeJS.Immediate | undefined
  #closed = new AbortController()

  constructor(options: EventLogOptions) {
    this.#options = options
    this.#ringSize = options.ring ?? 4096
    if (options.file !== undefined) {
      const { file, maxBytes = 16 << 20, keep = 4, onFailure = () => {} } = options
      this.#file = new EventFile({ file, maxBytes, keep, onFailure })
    }
  }

  /** Adds timestamps and this node's ID to an event, and sends it to the file, the ring buffer and the listeners. */
  emit(event: SwarmEvent): void {
    const line = this.#stamp(event)
    this.#ring.push(line)
    if (this.#ring.length > this.#ringSize * 2) this.#ring.splice(0, this.#ringSize)
    if (this.#file !== undefined) {
      if (this.#isDiskFull && this.#pendingLines.length >= MAX_BUFFERED_LINES) this.#droppedCount++
      else this.#pendingLines.push(stringify(line))
      this.#flushing ??= setImmediate(() => this.flush())
    }
    this.#emitter.emit('event', line)
  }

  #stamp(event: SwarmEvent): LogEvent {
    const { clock, node } = this.#options
    return { t: clock.wallMs(), mono: clock.monoMs(), node, ...event }
  }

  /**
   * Writes buffered events. Called before messages are sent, so that a killed node's log includes everything that its
   * peers saw. If the disk is full, events stay buffered in order, because a log with silent gaps would misrepresent
   * what happened.
   */
  flush(): void {
    clearImmediate(this.#flushing)
    this.#flushing = undefined
    if (this.#pendingLines.length === 0) return
    const lost =
      this.#droppedCount === 0 ? [] : [stringify(this.#stamp({ event: 'events:lost', lines: this.#droppedCount }))]
    this.#isDiskFull = this.#file?.append(`${[...this.#pendingLines, ...lost].join('\n')}\n`) === false
    if (this.#isDiskFull) return
    this.#pendingLines = []
    this.#droppedCount = 0
  }

  /** Events in memory, oldest first. */
  recent(filter: EventFilter = {}): LogEvent[] {
    return this.#ring.filter((event) => matches(event, filter))
  }

  /** Calls `listener` synchronously for every new event. Returns a function that unsubscribes. */
  subscribe(listener: (event: LogEvent) => void): () => void {
    this.#emitter.on('event', listener)
    return () => void this.#emitter.off('event', listener)
  }

  /** All events of a job, oldest first. Reads the files, or the ring buffer if there are none. */
  async history(job: string): Promise<LogEvent[]> {
    return await this.#find('job', job)
  }

  /** Like `history`, for all events with this name. */
  async named(event: string): Promise<LogEvent[]> {
    return await this.#find('event', event)
  }

  async #find(field: 'job' | 'event', value: string): Promise<LogEvent[]> {
    this.flush()
    if (this.#file === undefined) return this.#ring.filter((event) => event[field] === value)
    const events: LogEvent[] = []
    for await (const line of this.#file.lines(`"${field}":${JSON.stringify(value)}`)) {
      const event = tryParseJson(line) as LogEvent | undefined
      if (event?.[field] === value) events.push(event)
    }
    return events
  }

  /** Removes free text from a job's events, in memory and in all files. Throws if a file cannot be written. */
  redact(job: string): void {
    this.#ring = this.#ring.map((event) => (event.job === job ? redacted(event) : event))
    this.#pendingLines = this.#pendingLines.map((line) =>
      line.includes(job) ? stringify(redacted(JSON.parse(line) as LogEvent)) : line
    )
    this.#file?.redact(job)
  }

  /** Events in memory since `sinceAt`, then new ones, until the signal aborts or the log is closed. */
  async *stream(filter: EventFilter = {}, signal?: AbortSignal): AsyncGenerator<LogEvent> {
    const ended = AbortSignal.any([this.#closed.signal, ...(signal === undefined ? [] : [signal])])
    if (ended.aborted) return yield* filter.sinceAt === undefined ? [] : this.recent(filter)
    const liveEvents = on(this.#emitter, 'event', { signal: ended }) as AsyncIterableIterator<[LogEvent]>
    try {
      if (filter.sinceAt !== undefined) yield* this.recent(filter)
      for await (const [event] of liveEvents) if (matches(event, filter)) yield event
    } catch (error) {
      if (!ended.aborted) throw error
    } finally {
      // Close the iterator explicitly: if the consumer stops during the replay, the loop over it never started.
      await liveEvents.return?.()
    }
  }

  close(): void {
    this.flush()
    this.#file?.close()
    // A later event would recreate the file, in a directory that another node may own by then.
    this.#file = undefined
    this.#closed.abort()
  }
}

/** Binary data is not logged: byte arrays are replaced by their length. */
function stringify(event: LogEvent): string {
  return JSON.stringify(event, (_, value: unknown) => (value instanceof Uint8Array ? `<${value.length} bytes>` : value))
}
