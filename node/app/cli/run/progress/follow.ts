/** Follows a job to its end: passes on its events and its log as they come. */
import { Readable } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import { answer, type ApiClient, bytes, NodeAnswerError, serverEvents } from '../../../http/client.ts'
import { NodeUnreachableError } from '../../../http/unix-fetch.ts'
import type { LogEvent } from '../../../../core/events/events.ts'
import type { JobView } from '../../../../jobs/job.ts'
import { internalError } from '../../../command/errors.ts'
import type { LogPrinter } from '../../../job-text/labels.ts'
import { isUnreachableError, waitUnlessOverdue } from '../../../connection/unreachable.ts'

export interface FollowOptions {
  client: ApiClient
  job: string
  /** Events from this time on are passed on. The time of the submission gives all of them. */
  sinceAt: number
  signal: AbortSignal
  /** Called with one event after the other. `over` aborts when the job has ended or the user has left. */
  onEvent: (event: LogEvent, view: JobView, over: AbortSignal) => Promise<void> | void
  /** Called with the job's state whenever it was read. */
  onView: (view: JobView) => void
  /** Receives the log. If undefined, the log is not fetched. */
  log: LogPrinter | undefined
  /** Whether the log keeps the marks around stderr. */
  marks?: boolean
  /** Called if the job has been unreachable for too long. Unless it throws, the job is followed further. */
  onOverdue?: (error: Error) => Promise<void>
}

/** The end of the log may arrive shortly after the event that the program ended. The event waits this long for it. */
const LOG_TAIL_MS = 1500

/** How long the last events may come after the job has ended. What is missing then is read from the node's log of events. */
const EVENT_TAIL_MS = 2000

/**
 * How long the log of a running job waits for its earlier steps to be shown. They may never come: the node replays only
 * recent events, and none from before its restart.
 */
const REPLAY_MS = 500

const QUEUED_EVENTS = 1000

/** After a longer time, as for a question, the job is read again for the next event. */
const VIEW_AGE_MS = 100

const pause = (ms: number, signal: AbortSignal): Promise<void> => delay(ms, undefined, { signal }).catch(() => {})

/** Timings, and this node's events as the job's provider. Reading the job again for each would delay its log. */
const NOT_SHOWN = /^(span$|(gang|head|hold|lease|program|work):)/

/** Events that come after the last line of the program's log. */
const AFTER_LOG = new Set(['job:held', 'job:finishing', 'job:result', 'job:ended'])

/**
 * Resolves with the job's final state.
 * @throws CliError if the node stops; the job itself continues at its providers
 */
export async function followJob(options: FollowOptions): Promise<JobView> {
  const { client, job, signal } = options
  const param = { job }
  const over = new AbortController()
  const both = AbortSignal.any([signal, over.signal])
  let shown: LogEvent | undefined
  let logged: Promise<void> | undefined
  let attempt = 1
  const readView = async (): Promise<JobView> => {
    const view = await answer(client.jobs[':job'].$get({ param }))
    attempt = view.attempt
    options.onView(view)
    return view
  }
  const followLog = (): void => {
    logged ??= copyLog(options, both, async () => {
      // No event says where the log of a later attempt begins.
      if (attempt > 1) await readView()
    })
    // If the node stops, the error is reported once, below.
    logged.catch(() => {})
  }
  const handleAll = async (events: AsyncIterable<LogEvent> | Iterable<LogEvent>, stop = both): Promise<void> => {
    const queue = Readable.from(events, { highWaterMark: QUEUED_EVENTS })
    let handled = 0
    // One reading of the job serves all events that had arrived before it.
    let latest: { view: JobView; covers: number; readAt: number } | undefined
    for await (const event of queue as AsyncIterable<LogEvent>) {
      if (stop.aborted) return
      shown = event
      handled++
      if (NOT_SHOWN.test(event.event)) continue
      if (latest === undefined || handled > latest.covers || performance.now() - latest.readAt > VIEW_AGE_MS) {
        const covers = handled + queue.readableLength
        latest = { view: await readView(), covers, readAt: performance.now() }
      }
      const { view } = latest
      if (event.event === 'job:started') followLog()
      if (AFTER_LOG.has(event.event) && logged !== undefined) await Promise.race([logged, pause(LOG_TAIL_MS, both)])
      await options.onEvent(event, view, stop)
      if (event.event === 'job:ended') return
    }
  }
  try {
    const first = await readView()
    const ended = untilEnded(options, both)
    // Prevents an unhandled rejection while events are handled. `await ended` below throws the error.
    ended.catch(() => {})
    if (first.phase === 'ended') await handleAll(await pastEvents(options))
    else {
      const late = new AbortController()
      const live = AbortSignal.any([both, late.signal])
      const handled = handleAll(liveEvents(options, live), live)
      if (first.startedAt !== undefined) delay(REPLAY_MS, undefined, { signal: live }).then(followLog, () => {})
      await Promise.race([handled, ended.then(() => pause(EVENT_TAIL_MS, both))])
      await ended
      late.abort()
      // Its stream may end with an error now.
      await handled.catch(() => {})
      if (shown?.event !== 'job:ended') await handleAll(eventsAfter(shown, await pastEvents(options)))
    }
    const view = await ended
    if (view.startedAt !== undefined) followLog()
    await logged
    return view
  } catch (error) {
    throw signal.aborted ? error : nodeGoneError(error, job)
  } finally {
    over.abort()
  }
}

async function untilEnded({ client, job, onOverdue }: FollowOptions, signal: AbortSignal): Promise<JobView> {
  try {
    return await waitUnlessOverdue(client, job, signal)
  } catch (error) {
    if (!isUnreachableError(error)) throw error
    await onOverdue?.(error)
    const query = { until: 'ended', keepWaiting: 'true' } as const
    return await answer(client.jobs[':job'].wait.$get({ param: { job }, query }, { init: { signal } }))
  }
}

/** Earlier events since `sinceAt`, then new ones as they happen. */
function liveEvents({ client, job, sinceAt }: FollowOptions, signal: AbortSignal): AsyncGenerator<LogEvent> {
  const query = { job, sinceAt: String(sinceAt) }
  return serverEvents<LogEvent>(client.events.$get({ query }, { init: { signal } }))
}

/** Events of a job that has ended. */
async function pastEvents({ client, job, sinceAt }: FollowOptions): Promise<LogEvent[]> {
  const { events } = await answer(client.jobs[':job'].story.$get({ param: { job } }))
  return (events as unknown as LogEvent[]).filter(({ t }) => t >= sinceAt)
}

/** Empty if the last event is not among them: the node's log lacks events if its disk was full. */
function eventsAfter(last: LogEvent | undefined, events: readonly LogEvent[]): LogEvent[] {
  if (last === undefined) return [...events]
  const place = events.findLastIndex(({ event, t, mono }) => event === last.event && t === last.t && mono === last.mono)
  return place < 0 ? [] : events.slice(place + 1)
}

async function copyLog(
  { client, job, log, marks }: FollowOptions,
  signal: AbortSignal,
  beforeWrite: () => Promise<void>
): Promise<void> {
  if (log === undefined) return
  const query = {
    follow: 'true' as const,
    keepWaiting: 'true' as const,
    ...(marks === true ? { marks: 'true' as const } : {})
  }
  try {
    for await (const chunk of bytes(client.jobs[':job'].logs.$get({ param: { job }, query }, { init: { signal } }))) {
      await beforeWrite()
      log.write(chunk)
    }
  } catch (error) {
    // The log of an old job may have made room for newer ones. How the job ended is still known.
    const isGone = error instanceof NodeAnswerError && error.code === 'ERR_LOG_GONE'
    if (!signal.aborted && !isGone) throw error
  } finally {
    log.end()
  }
}

/** An error that tells the user that the node stopped, if that is the reason. Other errors stay as they are. */
function nodeGoneError(error: unknown, job: string): unknown {
  const broken =
    (error as { code?: unknown }).code === 'ECONNRESET' ||
    (error instanceof NodeAnswerError && error.code === 'ERR_NODE_STOPPING')
  if (!broken && !(error instanceof NodeUnreachableError) && !(error instanceof TypeError)) return error
  return internalError(
    'ERR_NODE_GONE',
    `the node on this machine has stopped; job ${job} keeps running on its providers, but a paid job that needs this node ends within a minute`,
    `start the node again with \`swarm start --detach\`, then: swarm job wait ${job}`,
    { cause: error }
  )
}
