/**
 * The event log of a node: one line of NDJSON for each event (protocol/README.md, section 12), recent events in memory,
 * and live subscriptions.
 */
import { EventEmitter, on } from 'node:events'
import type { SwarmEvent } from '../../../protocol/effects.ts'
import type { Clock } from '../clock.ts'
import { EventFile } from './event-file.ts'
import { redacted } from './redact.ts'
import { valueIn } from '../text/json.ts'

/** A line of the event log. `t` is wall clock and `mono` monotonic clock in ms, `node` the peer id. */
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
   * A new file is begun at this size.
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
  /** Called once if the files cannot be written. The node goes on. */
  onFailure?: (message: string) => void
}

/** So many lines wait in memory while the disk is full. */
const MAX_WAITING_LINES = 2048

function matches(event: LogEvent, filter: EventFilter): boolean {
  return (
    (filter.job === undefined || event.job === filter.job) &&
    (filter.sinceAt === undefined || event.t >= filter.sinceAt)
  )
}

/**
 * Writing is synchronous and small. What happened before a message was sent is therefore in the file when the message
 * arrives.
 */
export class EventLog {
  #options: EventLogOptions
  #file: EventFile | undefined
  #ring: LogEvent[] = []
  #ringSize: number
  #emitter = new EventEmitter().setMaxListeners(0)
  /** Lines that are not in the file yet. */
  #lines: string[] = []
  #isFull = false
  /** How many more lines there were than could wait. */
  #lost = 0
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

  /** Adds time stamps and this node's id to an event, and passes it to the file, the memory and the listeners. */
  emit(event: SwarmEvent): void {
    const line = this.#stamp(event)
    this.#ring.push(line)
    if (this.#ring.length > this.#ringSize * 2) this.#ring.splice(0, this.#ringSize)
    if (this.#file !== undefined) {
      if (this.#isFull && this.#lines.length >= MAX_WAITING_LINES) this.#lost++
      else this.#lines.push(stringify(line))
      this.#flushing ??= setImmediate(() => this.flush())
    }
    this.#emitter.emit('event', line)
  }

  #stamp(event: SwarmEvent): LogEvent {
    const { clock, node } = this.#options
    return { t: clock.wallMs(), mono: clock.monoMs(), node, ...event }
  }

  /**
   * Writes buffered events. Called before messages are sent, so that the log of a killed node has everything that
   * others saw of it. What a full disk does not take waits in its order: a log that goes on without some of its lines
   * would tell of things that never happened.
   */
  flush(): void {
    clearImmediate(this.#flushing)
    this.#flushing = undefined
    if (this.#lines.length === 0) return
    const lost = this.#lost === 0 ? [] : [stringify(this.#stamp({ event: 'events:lost', lines: this.#lost }))]
    this.#isFull = this.#file?.append(`${[...this.#lines, ...lost].join('\n')}\n`) === false
    if (this.#isFull) return
    this.#lines = []
    this.#lost = 0
  }

  /** Events in memory, oldest first. */
  recent(filter: EventFilter = {}): LogEvent[] {
    return this.#ring.filter((event) => matches(event, filter))
  }

  /** Calls `listener` for every new event, at once. Returns a function that ends the subscription. */
  subscribe(listener: (event: LogEvent) => void): () => void {
    this.#emitter.on('event', listener)
    return () => void this.#emitter.off('event', listener)
  }

  /** All events about a job that the files (or the memory) have, oldest first. */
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
      const event = valueIn(line) as LogEvent | undefined
      if (event?.[field] === value) events.push(event)
    }
    return events
  }

  /** Removes the text from a job's events, in memory and in all files. Throws if a file cannot be written. */
  redact(job: string): void {
    this.#ring = this.#ring.map((event) => (event.job === job ? redacted(event) : event))
    this.#lines = this.#lines.map((line) =>
      line.includes(job) ? stringify(redacted(JSON.parse(line) as LogEvent)) : line
    )
    this.#file?.redact(job)
  }

  /** Events in memory since `sinceAt`, then new ones, until the signal aborts or the log is closed. */
  async *stream(filter: EventFilter = {}, signal?: AbortSignal): AsyncGenerator<LogEvent> {
    const ended = AbortSignal.any([this.#closed.signal, ...(signal === undefined ? [] : [signal])])
    if (ended.aborted) return yield* filter.sinceAt === undefined ? [] : this.recent(filter)
    const coming = on(this.#emitter, 'event', { signal: ended }) as AsyncIterableIterator<[LogEvent]>
    try {
      if (filter.sinceAt !== undefined) yield* this.recent(filter)
      for await (const [event] of coming) if (matches(event, filter)) yield event
    } catch (error) {
      if (!ended.aborted) throw error
    } finally {
      // Whoever leaves during the recent events has not begun to read the others.
      await coming.return?.()
    }
  }

  close(): void {
    this.flush()
    this.#file?.close()
    // A later event would create the file again, in a folder that may have another owner by now.
    this.#file = undefined
    this.#closed.abort()
  }
}

/** Bytes do not belong into the log, so an array is replaced by its length. */
function stringify(event: LogEvent): string {
  return JSON.stringify(event, (_, value: unknown) => (value instanceof Uint8Array ? `<${value.length} bytes>` : value))
}
